// SPDX-License-Identifier: Apache-2.0
//
// Histories of LeaderElection. A leader calls CheckLeading before each step of
// its work, and each step lasts for the whole margin that the election
// promises. The steps of two leaders must never overlap.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/sim/history.h"
#include "tests/sim/modes_world.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace sim {
namespace {

// Notes when the requests were sent that the store has granted.
class GrantTimes final : public LockBackendWrapper {
 public:
  using Grant = std::optional<LeaseGrant>;

  GrantTimes(Executor* executor, LockBackend* backend)
      : LockBackendWrapper(backend), executor_(executor) {}

  // Returns when the earliest request that got `token` was sent.
  MonotonicTime SentAt(FencingToken token) const {
    return sent_at_->at(token.value);
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<Grant> done) override {
    LockBackendWrapper::Acquire(
        key, ttl, deadline,
        [times = sent_at_, sent = executor_->Now(),
         reply = std::move(done)](const absl::StatusOr<Grant>& answer) mutable {
          if (const Grant grant = answer.value_or(std::nullopt)) {
            MonotonicTime& earliest =
                times->try_emplace(grant->token.value, sent).first->second;
            earliest = std::min(earliest, sent);
          }
          std::move(reply)(answer);
        });
  }

 private:
  using Times = std::map<uint64_t, MonotonicTime>;

  Executor* const executor_;
  // A reply may arrive after this object has been destroyed.
  const std::shared_ptr<Times> sent_at_ = std::make_shared<Times>();
};

class LeaderWorld final : public ModesWorld {
 public:
  explicit LeaderWorld(const HistoryOptions& options) : ModesWorld(options) {}

 private:
  class Candidate;

  // The latest step of a leader's work. `end` is on that leader's clock.
  struct Step {
    const Executor* clock = nullptr;
    MonotonicTime end;
    FencingToken term;
  };

  void Contend(Process* process) override;

  void BeginStep(const std::string& leader, const Step& step) {
    for (const auto& [other, running] : steps_) {
      const absl::Duration left = running.end - running.clock->Now();
      if (running.term == step.term || left <= absl::ZeroDuration()) continue;
      violations().Add(
          "Margin",
          absl::StrCat(leader, " leads, but the last step of ", other,
                       " needs another ", absl::FormatDuration(left)));
    }
    steps_[leader] = step;
  }

  std::map<std::string, Step> steps_;  // By the name of the leader's host.
};

class LeaderWorld::Candidate final : public LeaderEvents {
 public:
  Candidate(LeaderWorld* world, Process* process)
      : world_(*world),
        process_(*process),
        executor_(*process->host->executor()),
        name_(process->host->name()),
        backend_(&executor_, process->backend.get()),
        client_(LockClient::Create(&executor_, &backend_, name_,
                                   {world->plan().lease})
                    .value()) {}
  ~Candidate() override { world_.steps_.erase(name_); }

  void Campaign() {
    if (election_ == nullptr)
      election_ = std::make_unique<LeaderElection>(client_.get(), "role", this);
    election_->Campaign();
  }

 private:
  void OnElected(FencingToken term) override {
    world_.sim().Note(name_ + " is elected with the token " + ToString(term));
    if (term_.has_value())
      world_.violations().Add("Told", name_ + " is elected twice in a row");
    term_ = term;
    margin_ = PromisedMargin(term);
    world_.HadTurn(process_);
    Work(term, executor_.Now() + world_.UpTo(3 * world_.plan().lease.ttl));
  }

  // Whatever a deposed leader does, its last step must be able to finish.
  void OnDeposed(absl::Status why) override {
    world_.sim().Note(name_ + " is deposed: " + why.ToString());
    if (!std::exchange(term_, std::nullopt) || election_->CheckLeading().ok())
      world_.violations().Add("Told", name_ + " is deposed for no reason");
    switch (world_.Draw("deposed", 4)) {
      case 0:
        return Resign();
      case 1:
        election_ = nullptr;
        return Campaign();
      default:  // It remains a candidate.
        return;
    }
  }

  void OnCampaignFailed(absl::Status why) override {
    world_.violations().Add("Answer", why.ToString());
  }

  // The margin is a third of the ttl, or less if the grant has arrived late.
  absl::Duration PromisedMargin(FencingToken term) const {
    const LeaseOptions& lease = world_.plan().lease;
    const MonotonicTime valid_until = backend_.SentAt(term) +
                                      lease.ttl / lease.clock_rate_bound -
                                      lease.margin;
    return std::min(lease.ttl / 3, (valid_until - executor_.Now()) / 2);
  }

  void Work(FencingToken term, MonotonicTime until) {
    if (term_ != term) return;
    if (!election_->CheckLeading().ok()) return ExpectDeposed(term);
    const MonotonicTime now = executor_.Now();
    world_.BeginStep(name_, {&executor_, now + margin_, term});
    if (now < until) {
      return process_.After(world_.UpTo(world_.plan().lease.ttl / 8),
                            [this, term, until] { Work(term, until); });
    }
    process_.After(margin_, [this, term] {
      if (term_ == term) Resign();
    });
  }

  // OnDeposed is due as soon as CheckLeading fails.
  void ExpectDeposed(FencingToken term) {
    process_.After(world_.plan().TimerLatenessMax(), [this, term] {
      executor_.Post([this, term] {
        if (term_ == term)
          world_.violations().Add("Told", name_ + " is not deposed in time");
      });
    });
  }

  void Resign() {
    term_ = std::nullopt;
    election_->ResignAsync([](const absl::Status&) {});
    world_.Rest(&process_);
  }

  LeaderWorld& world_;
  Process& process_;
  Executor& executor_;
  const std::string name_;
  GrantTimes backend_;
  const std::unique_ptr<LockClient> client_;
  std::unique_ptr<LeaderElection> election_;
  std::optional<FencingToken> term_;  // Set from OnElected until it ends.
  absl::Duration margin_;
};

void LeaderWorld::Contend(Process* process) {
  if (process->state == nullptr)
    process->state = std::make_shared<Candidate>(this, process);
  std::static_pointer_cast<Candidate>(process->state)->Campaign();
}

}  // namespace

History RunLeaderHistory(const HistoryOptions& options) {
  return LeaderWorld(options).Run();
}

}  // namespace sim
}  // namespace trivet
