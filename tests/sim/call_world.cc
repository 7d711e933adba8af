// SPDX-License-Identifier: Apache-2.0
//
// Histories of a front end. Its calls and their replies are lost, repeated and
// late, while the coordinator's terms move between two candidates.
// Some requests also run late through a second front end, whose stamps are new.
// sim_accounts.h describes how refusals are kept.
//
//   RF, Lost, Stuck  See sim_accounts.h.
//   Invalid  See invalid_calls.h.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/txn/calls/call_desk.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/calls/call_machine.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/results.h"
#include "tests/sim/history.h"
#include "tests/sim/invalid_calls.h"
#include "tests/sim/sim_accounts.h"
#include "tests/support/invalid_requests.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"

namespace trivet {
namespace sim {

namespace call_world {
namespace {

using internal::CallMachine;
using internal::RemoteReply;
using testing::SimHost;

constexpr absl::Duration kStep = absl::Milliseconds(20);
constexpr uint64_t kSteps = 500;

// Both candidates. They share a log, so one process can stand for them.
class Candidates {
 public:
  explicit Candidates(SimHost* host) : host_(host) {
    host->OnReceive("bank", [this](Envelope envelope) {
      if (role_ != nullptr) role_->Receive(std::move(envelope));
    });
  }
  ~Candidates() { EndTerm(); }

  void EndTerm() { std::exchange(role_, nullptr).reset(); }

  void Elect(size_t candidate) {
    if (role_ != nullptr) return;
    CoordinatorOptions options = InvalidCalls::Limits();
    options.resend_max = absl::Milliseconds(200);
    auto opened = Coordinator::Open(host_->executor(), host_->transport(),
                                    host_->log("bank"), "bank", options);
    if (!opened.ok()) return;
    role_ = *std::move(opened);
    leader_ = candidate;
    desk_ = std::make_shared<internal::CallDesk>(
        *role_, host_->executor(),
        [this](absl::FunctionRef<void(Coordinator&)> use) {
          if (role_ != nullptr) use(*role_);
        });
  }

  void Serve(size_t candidate, const std::string& bytes,
             internal::CallDesk::Done done) {
    std::optional<internal::RemoteCall> call = internal::DecodeCall(bytes);
    if (call.has_value() && desk_ != nullptr && candidate == leader_)
      return desk_->Serve(*std::move(call), std::move(done));
    std::move(done)(
        {RemoteReply::kNotServing, absl::UnavailableError("it stands by")});
  }

  std::optional<size_t> leader() const {
    if (role_ == nullptr || !role_->Health().ok()) return std::nullopt;
    return leader_;
  }
  Executor* executor() const { return host_->executor(); }

 private:
  SimHost* const host_;
  size_t leader_ = 0;
  std::shared_ptr<internal::CallDesk> desk_;
  std::unique_ptr<Coordinator> role_;
};

testing::FaultOptions FaultsOf(uint64_t seed) {
  testing::FaultOptions faults;
  faults.delay_max = faults.sync_max = absl::Milliseconds(10);
  faults.restart_max = absl::Milliseconds(200);
  faults.envelope_loss = (seed & 1U) != 0 ? 0.1 : 0;
  faults.crash = (seed & 2U) != 0 ? 0.002 : 0;
  faults.power_loss = 0.5;
  return faults;
}

class World {
 public:
  explicit World(const HistoryOptions& options)
      : sim_(options, FaultsOf(options.seed)) {}

  History Run() {
    sim_.AddHost("bank", [this](SimHost& host) {
      auto bank = std::make_shared<Candidates>(&host);
      bank_ = bank;
      return bank;
    });
    accounts_.AddHosts(&sim_);
    while (step_ < kSteps) {
      Disturb();
      TakeStep();
    }
    sim_.Calm();
    is_calm_ = true;
    accounts_.Set(/*is_empty=*/false, /*is_overloaded=*/false);
    while (step_ < 10 * kSteps &&
           (!calls_.empty() || !copies_.empty() || !in_flight_.empty())) {
      if (const auto bank = bank_.lock()) bank->Elect(0);
      TakeStep();
    }
    sim_.RunFor(absl::Minutes(2));
    invalid_.Audit();
    accounts_.Audit(keys_, keys_);
    History history =
        sim_.Report(violations_, "a front end, " + accounts_.Describe());
    history.counters = {{"begun", keys_.size()},
                        {"ended well", accounts_.answered()},
                        {"refused", accounts_.refused()},
                        {"invalid", invalid_.sent()}};
    return history;
  }

 private:
  using Calls = std::map<std::string, std::shared_ptr<CallMachine>>;  // By key.

  uint64_t Pick(uint64_t count) {
    return sim_.Draw("choice", draws_++) % count;
  }
  bool Happens(uint64_t one_in) { return !is_calm_ && Pick(one_in) == 0; }
  MonotonicTime Now() const { return MonotonicTime() + sim_.Elapsed(); }

  void Disturb() {
    if (Happens(4)) accounts_.Set(Happens(2), /*is_overloaded=*/false);
    if (const auto bank = bank_.lock()) {
      if (Happens(3)) bank->Elect(Pick(2));
      if (Happens(60)) bank->EndTerm();
    }
    if (Happens(20)) Begin(absl::StrCat("request-", step_));
    if (sim_.Draw("invalid request", step_) % 10 == 0) CallInvalidly();
  }

  void Begin(const std::string& key) {
    keys_.insert(key);
    calls_[key] = NewCall(key, &known_);
    if (!accounts_.AllowsCopies() || !Happens(2)) return;
    in_flight_.emplace(step_ + 1 + Pick(100), [this, key] {
      copies_[key] = NewCall(key, &known_to_second_);
    });
  }

  // A front end in another language checks nothing. This one reaches the leader
  // at once, and uses the key of a running call if there is one.
  void CallInvalidly() {
    const std::shared_ptr<Candidates> bank = bank_.lock();
    const std::optional<size_t> leader =
        bank != nullptr ? bank->leader() : std::nullopt;
    if (!leader.has_value()) return;
    const InvalidRequest request =
        InvalidCalls::Draw(calls_.empty() ? "request" : calls_.begin()->first,
                           sim_.Draw("flaw", step_));
    // The call's format has no value for an invalid prepare_timeout.
    if (request.options.prepare_timeout.has_value()) return;
    internal::RemoteCall call = {
        "bank", internal::RunOptions::ForCommit(request.key, request.options),
        request.branches, InvalidCalls::kTimeout};
    call.options.is_look_up = sim_.Draw("look-up", step_) % 4 == 0;
    const auto done = invalid_.Expect(request, bank->executor());
    SendWithStamp(bank.get(), *leader, std::move(call), done);
  }

  // Follows steps 1 and 2 of coordinator.proto.
  static void SendWithStamp(
      Candidates* bank, size_t leader, internal::RemoteCall call,
      const std::function<void(const absl::StatusOr<internal::Outcome>&)>&
          done) {
    const auto tell = [done](const RemoteReply& reply) { done(reply.result); };
    const std::string first = EncodeCall(call);
    bank->Serve(leader, first,
                [bank, leader, tell,
                 again = std::move(call)](const RemoteReply& reply) mutable {
                  if (reply.kind != RemoteReply::kNewStamp) return tell(reply);
                  again.stamp = reply.stamp;
                  bank->Serve(leader, EncodeCall(again), tell);
                });
  }

  void TakeStep() {
    while (!in_flight_.empty() && in_flight_.begin()->first <= step_)
      in_flight_.extract(in_flight_.begin()).mapped()();
    // The caller never repeats its key after an outcome.
    for (const std::string& key : Advance(&calls_))
      calls_[key] = NewCall(key, &known_);
    Advance(&copies_);
    sim_.RunFor(kStep);
    ++step_;
  }

  // Removes the calls that have ended, and returns the keys of those that have
  // ended without an outcome.
  std::vector<std::string> Advance(Calls* calls) {
    std::vector<std::string> failed;
    for (const auto& [key, call] : std::exchange(*calls, {})) {
      while (auto copy = call->Advance(Now())) Send(*copy, call);
      const auto& result = call->result();
      if (!result.has_value()) {
        (*calls)[key] = call;
        continue;
      }
      const absl::Status status = internal::ResultsOf(*result).status();
      sim_.Note(key + ": " + status.ToString());
      if (!accounts_.Told(key, status)) failed.push_back(key);
    }
    return failed;
  }

  std::shared_ptr<CallMachine> NewCall(const std::string& key,
                                       internal::KnownCandidates* known) {
    // Compilers evaluate two arguments in different orders.
    const uint64_t seed = Pick(1000);
    return std::make_shared<CallMachine>(
        internal::RemoteCall{"bank",
                             {std::nullopt, key},
                             {{"east", key}, {"west", key}},
                             absl::Milliseconds(300 << Pick(5))},
        known, Now(), seed);
  }

  // --- The front end's network -----------------------------------------------

  void Later(std::function<void()> deliver) {
    in_flight_.emplace(step_ + 1 + (Happens(3) ? Pick(60) : 0),
                       std::move(deliver));
  }

  // The sender hears one reply or one error, as from
  // CoordinatorClient::Carrier.
  void Send(const CallMachine::Copy& copy,
            const std::shared_ptr<CallMachine>& call) {
    const auto tell = [call, from = copy.candidate,
                       has_told = std::make_shared<bool>(false)](
                          const absl::StatusOr<std::string>& reply) {
      if (!std::exchange(*has_told, true)) call->OnReply(from, reply);
    };
    if (Happens(4)) Later([tell] { tell(absl::UnavailableError("broken")); });
    const auto arrive = [this, copy, tell] {
      const auto bank = bank_.lock();
      if (bank == nullptr) return;
      bank->Serve(copy.candidate, copy.bytes,
                  [this, tell](const RemoteReply& reply) {
                    Later([tell, bytes = EncodeReply(reply)] { tell(bytes); });
                  });
    };
    if (!Happens(10)) Later(arrive);
    if (Happens(4)) Later(arrive);
  }

  testing::Violations violations_;
  SimAccounts accounts_{&violations_};
  InvalidCalls invalid_{&violations_};
  uint64_t step_ = 0;
  uint64_t draws_ = 0;
  bool is_calm_ = false;
  internal::KnownCandidates known_ = {{{"first"}, {"second"}}};
  internal::KnownCandidates known_to_second_ = known_;
  std::set<std::string> keys_;
  Calls calls_;
  Calls copies_;  // The calls of the second front end. None is repeated.
  std::multimap<uint64_t, std::function<void()>> in_flight_;  // By step.
  std::weak_ptr<Candidates> bank_;
  testing::Simulation sim_;  // Last: its processes use all of the above.
};

}  // namespace
}  // namespace call_world

History RunCallHistory(const HistoryOptions& options) {
  return call_world::World(options).Run();
}

}  // namespace sim
}  // namespace trivet
