// SPDX-License-Identifier: Apache-2.0
//
// KeyedWorld: a DriverWorld with the participants "east" and "west", whose
// resources store idempotency keys and refusals.

#ifndef TRIVET_TESTS_TXN_KEYED_WORLD_H_
#define TRIVET_TESTS_TXN_KEYED_WORLD_H_

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "tests/support/memory_log_store.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Follows the contract of Resource::PrepareOnce. The result of any work is
// "did " and that work. `hold` does not hold back a vote.
class KeyedResource : public TestResource {
 public:
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    std::move(done)(RunWork(id, work));
  }

  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override {
    if (std::optional<Vote> known = VoteOnKnownKey(id, request))
      return std::move(done)(*std::move(known));
    Vote vote = RunWork(id, request.work);
    if (vote.is_refusal && request.stores_refusal && stores_refusals)
      vote = Vote::StoredRefusal(vote.reason, vote.refusal_code);
    uses_[request.key] = {id, std::move(request.work), vote};
    std::move(done)(std::move(vote));
  }

  absl::Status refusal;         // Unless it is OK, it refuses all new work.
  bool stores_refusals = true;  // If false, the resource breaks its contract.

 private:
  // The latest transaction that has run work under a key.
  struct Use {
    TxnId id;
    std::string work;
    Vote vote;
  };

  Vote RunWork(const TxnId& id, const std::string& work) {
    if (!refusal.ok())
      return Vote::Refusal(std::string(refusal.message()), refusal.code());
    prepared[id] = work;
    return Vote::Yes("did " + work);
  }

  std::optional<Vote> VoteOnKnownKey(const TxnId& id,
                                     const KeyedWork& request) const {
    const auto found = uses_.find(request.key);
    if (found == uses_.end()) return std::nullopt;
    const Use& use = found->second;
    if (use.id != id && prepared.count(use.id) > 0)
      return Vote::KeyInProgress();
    const bool has_committed =
        std::count(committed.begin(), committed.end(), use.id) > 0;
    if (!has_committed && use.vote.cause != Vote::kStoredRefusal)
      return std::nullopt;
    if (use.work != request.work) return Vote::OtherWork();
    if (has_committed) return Vote::ReadOnly(use.vote.result);
    return Vote::RepeatedRefusal(use.vote.reason, use.vote.refusal_code);
  }

  std::map<std::string, Use> uses_;
};

// Counts the appends that may wait for the sync of a later append.
struct PatientLog : MemoryLogStore {
  void AppendWithNextSync(Epoch epoch, std::vector<std::string> records,
                          AppendDone done) override {
    ++patient_appends;
    Append(epoch, std::move(records), Durability::kForced, std::move(done));
  }

  int patient_appends = 0;
};

struct KeyedShard {
  KeyedShard(DriverWorld* world, const std::string& name) {
    ParticipantOptions options;
    options.max_work_bytes = 100;
    role = Participant::Open(&world->executor, &world->net, &log, &data, name,
                             options)
               .value();
    world->net.Connect(name,
                       [this](Envelope e) { role->Receive(std::move(e)); });
    world->executor.RunUntilIdle();
  }

  PatientLog log;
  KeyedResource data;
  std::unique_ptr<Participant> role;
};

struct KeyedWorld {
  // Lets all happen that takes no time, and returns what `reply` then holds.
  CommitResult Settled(const CommitReply& reply) {
    world.executor.RunUntilIdle();
    return reply.result();
  }

  const std::vector<Branch> transfer = {{"east", "debit"}, {"west", "credit"}};
  DriverWorld world{{}};
  KeyedShard east{&world, "east"};
  KeyedShard west{&world, "west"};
};

}  // namespace trivet

#endif  // TRIVET_TESTS_TXN_KEYED_WORLD_H_
