// SPDX-License-Identifier: Apache-2.0
//
// Histories of requests to one participant, from two candidates of a
// coordinator that depose each other. A request *misses* if it runs without a
// commit that was reported before it began. Half of those are refused, as for
// lack of funds.
//
//   Refused  A caller gets such a refusal.
//   Stored   Such a refusal is stored, so that each repeat would get it.
//   Missed   Such a request commits, although no Apply was slow.
//   Stuck    Once faults have stopped, nothing commits.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/txn/outcome.h"
#include "src/txn/status/role_problems.h"
#include "tests/sim/history.h"
#include "tests/sim/marked_resource.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource_wrapper.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

namespace order_world {
namespace {

using testing::SimHost;
template <typename T>
using Done = absl::AnyInvocable<void(T) &&>;

constexpr absl::Duration kStep = absl::Milliseconds(20);
constexpr uint64_t kSteps = 200;
constexpr std::array<const char*, 2> kCandidates = {"bank-a", "bank-b"};

struct Request {
  size_t reported_before = 0;
  bool needs_funds = false;
  bool has_missed = false;  // In its last run.
};

struct Books {
  testing::Violations violations;
  MarkedResource east{&violations};
  std::vector<std::string> reported;  // The keys, which are also the work.
  std::map<std::string, Request> requests;
  bool has_slow_applies = false;
};

// A decision takes effect only after a while, and branches overtake it.
class LateResource final : public ResourceWrapper {
 public:
  LateResource(SimHost* host, Books* books)
      : ResourceWrapper(&books->east),
        host_(host),
        books_(*books),
        data_(books->east) {}

  void PrepareOnce(const TxnId& id, KeyedWork keyed, Done<Vote> done) override {
    Request& request = books_.requests.at(keyed.key);
    request.has_missed = false;
    for (size_t i = 0; i < request.reported_before; ++i)
      request.has_missed |= data_.data.effects.count(books_.reported[i]) == 0;
    if (!request.has_missed || !request.needs_funds)
      return Prepare(id, std::move(keyed.work), std::move(done));
    if (!keyed.stores_refusal)
      return std::move(done)(Vote::Refusal("no funds"));
    books_.violations.Add("Stored", keyed.key +
                                        " is refused for good, for lack of "
                                        "funds that were reported before");
    std::move(done)(Vote::StoredRefusal("no funds"));
  }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             Done<absl::Status> done) override {
    const bool is_slow =
        books_.has_slow_applies && host_->Strikes("slow apply", 0.05);
    // Some slow ones outlast the time for which a request waits for them.
    const absl::Duration delay =
        absl::Milliseconds(host_->Draw("apply") % (is_slow ? 4000 : 40));
    Executor* const executor = host_->executor();
    executor->PostAt(
        executor->Now() + delay,
        [data = &data_, id, decision, reply = std::move(done)]() mutable {
          data->Apply(id, decision, "", std::move(reply));
        });
  }

 private:
  SimHost* const host_;
  Books& books_;
  MarkedResource& data_;
};

testing::FaultOptions FaultsOf(uint64_t seed) {
  testing::FaultOptions faults;
  faults.delay_max = faults.sync_max = absl::Milliseconds(20);
  faults.restart_max = absl::Milliseconds(200);
  faults.delay_tail_max = absl::Seconds(1);
  faults.envelope_loss = (seed & 1U) != 0 ? 0.2 : 0;
  faults.envelope_duplication = faults.delay_tail = (seed & 2U) != 0 ? 0.2 : 0;
  faults.crash = (seed & 4U) != 0 ? 0.002 : 0;
  faults.power_loss = 0.5;
  return faults;
}

class World {
 public:
  explicit World(const HistoryOptions& options)
      : sim_(options, FaultsOf(options.seed)) {
    books_.has_slow_applies = (options.seed & 8U) != 0;
    books_.east.offers_markers = (options.seed & 16U) != 0;
  }

  History Run() {
    for (const char* const name : kCandidates)
      sim_.AddHost(name,
                   [this](SimHost& host) { return StartCandidate(&host); });
    sim_.AddHost("east",
                 [this](SimHost& host) { return StartParticipant(&host); });
    for (uint64_t step = 0; step < kSteps; ++step) {
      if (sim_.Draw("fail-over", step) % 20 == 0)
        Restart(kCandidates[sim_.Draw("to", step) % 2]);
      if (sim_.Draw("restart", step) % 80 == 0) Restart("east");
      for (const std::string name : kCandidates) {
        if (sim_.Draw(name, step) % 3 == 0) Begin(name);
      }
      sim_.RunFor(kStep);
    }
    sim_.Calm();
    sim_.RunFor(absl::Seconds(3));
    sim_.FindHost(kCandidates[1])->Lose();  // It would take the votes.
    Restart("east");
    Restart(kCandidates[0]);
    sim_.RunFor(absl::Seconds(3));
    const size_t commits = books_.reported.size();
    Begin(kCandidates[0]);
    sim_.RunFor(absl::Seconds(1));
    if (books_.reported.size() == commits)
      books_.violations.Add("Stuck", "nothing commits");
    History history = sim_.Report(books_.violations, books_.has_slow_applies
                                                         ? "slow applies"
                                                         : "prompt applies");
    history.counters = {{"begun", books_.requests.size()},
                        {"ended well", books_.reported.size()}};
    return history;
  }

 private:
  struct ParticipantProcess {
    std::unique_ptr<LateResource> resource;
    std::unique_ptr<Participant> role;
  };

  void Restart(const char* host) {
    sim_.FindHost(host)->Crash();
    sim_.FindHost(host)->Restart();
  }

  std::shared_ptr<void> StartCandidate(SimHost* host) {
    CoordinatorOptions options;
    options.resend_max = absl::Milliseconds(400);
    auto opened = Coordinator::Open(host->executor(), host->transport(),
                                    host->shared_log("bank"), "bank", options);
    if (!opened.ok()) return nullptr;
    std::shared_ptr<Coordinator> role = *std::move(opened);
    host->OnReceive(
        "bank", [to = role.get()](Envelope e) { to->Receive(std::move(e)); });
    candidates_[std::string(host->name())] = role;
    return role;
  }

  std::shared_ptr<void> StartParticipant(SimHost* host) {
    auto process = std::make_shared<ParticipantProcess>();
    process->resource = std::make_unique<LateResource>(host, &books_);
    auto role = Participant::Open(host->executor(), host->transport(),
                                  host->log("east"), process->resource.get(),
                                  "east", {});
    if (!role.ok()) return nullptr;
    process->role = *std::move(role);
    host->OnReceive("east", [to = process->role.get()](Envelope e) {
      to->Receive(std::move(e));
    });
    return process;
  }

  void Begin(const std::string& candidate) {
    const std::shared_ptr<Coordinator> bank = candidates_[candidate].lock();
    if (bank == nullptr) return;
    const size_t number = books_.requests.size();
    const std::string key = absl::StrCat("request-", number);
    books_.requests[key] = {books_.reported.size(), number % 2 == 0};
    internal::RoleAccess::Try(
        *bank, {{"east", key}}, {absl::Milliseconds(800), key},
        [this, key](const absl::StatusOr<internal::Outcome>& outcome) {
          if (outcome.ok()) Judge(key, *outcome);
        });
  }

  void Judge(const std::string& key, const internal::Outcome& outcome) {
    if (outcome.is_refusal)
      books_.violations.Add("Refused",
                            key + " lacks funds that were reported before");
    if (outcome.decision != Decision::kCommit) return;
    books_.reported.push_back(key);
    if (books_.requests[key].has_missed && !books_.has_slow_applies)
      books_.violations.Add("Missed", key + " has overtaken a reported commit");
  }

  Books books_;
  std::map<std::string, std::weak_ptr<Coordinator>> candidates_;
  testing::Simulation sim_;  // Last: its processes use all of the above.
};

}  // namespace
}  // namespace order_world

History RunOrderHistory(const HistoryOptions& options) {
  return order_world::World(options).Run();
}

}  // namespace sim
}  // namespace trivet
