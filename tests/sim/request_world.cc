// SPDX-License-Identifier: Apache-2.0
//
// Histories of CommitAsync: callers whose requests outlast the terms of their
// coordinator, and conflict at two participants. The standby holds delayed
// copies of requests, and runs them once it leads. Half of the histories await
// the acks of each commit. sim_accounts.h describes how refusals are kept.
//
//   Answer   A caller gets an outcome that is not final, or gives up too early.
//   Late     A call has no answer soon after its time-out.
//   Unseen   An awaited commit is reported early, although it is not applied.
//   Invalid  See invalid_calls.h.
//   RF, Lost, Stuck  See sim_accounts.h.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/txn/assumptions.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/request_endings.h"
#include "src/txn/requests/requests.h"
#include "src/txn/requests/results.h"
#include "src/txn/status/role_problems.h"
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
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

namespace request_world {
namespace {

using testing::SimHost;

constexpr absl::Duration kStep = absl::Milliseconds(50);
constexpr uint64_t kSteps = 150;
constexpr absl::Duration kPerTry = absl::Seconds(2);
constexpr absl::Duration kResend = absl::Milliseconds(200);

CoordinatorOptions BankOptions() {
  CoordinatorOptions options = InvalidCalls::Limits();
  options.prepare_timeout = kPerTry;
  options.resend_max = kResend;
  return options;
}

// Both candidates of an elected coordinator. They share a log, so one process
// can stand for them.
class Bank {
 public:
  explicit Bank(SimHost* host)
      : host_(host), candidates_{NewCandidate(0), NewCandidate(1)} {
    host->OnReceive("bank", [this](Envelope envelope) {
      if (role_ != nullptr) role_->Receive(std::move(envelope));
    });
    standby().SetHealth(absl::UnavailableError("it stands by"));
    EndTerm();
  }

  void EndTerm() {
    ++ended_terms_;
    leader().SetHealth(absl::UnavailableError("between terms"));
    role_ = nullptr;
  }

  void Elect(size_t candidate) {
    if (role_ != nullptr) return;
    auto opened = Coordinator::Open(host_->executor(), host_->transport(),
                                    host_->log("bank"), "bank", BankOptions());
    if (!opened.ok()) return;
    role_ = *std::move(opened);
    leader_ = candidate;
    leader().SetHealth(absl::OkStatus());
  }

  // Between terms, the leader is the candidate that has led last.
  internal::Requests& leader() { return *candidates_[leader_]; }
  internal::Requests& standby() { return *candidates_[1 - leader_]; }
  Coordinator* role() { return role_.get(); }  // Null between terms.
  Executor* executor() const { return host_->executor(); }
  uint64_t ended_terms() const { return ended_terms_; }

 private:
  std::unique_ptr<internal::Requests> NewCandidate(size_t candidate) {
    const auto with = [this,
                       candidate](absl::FunctionRef<void(Coordinator&)> use) {
      const bool leads = role_ != nullptr && leader_ == candidate;
      if (leads) use(*role_);
      return leads;
    };
    return std::make_unique<internal::Requests>(
        internal::Requests::Ports{host_->executor(), host_->transport(), "bank",
                                  BankOptions(), &endings_, with});
  }

  SimHost* const host_;
  size_t leader_ = 0;
  uint64_t ended_terms_ = 0;
  std::unique_ptr<Coordinator> role_;
  internal::RequestEndings endings_;
  const std::array<std::unique_ptr<internal::Requests>, 2> candidates_;
};

testing::FaultOptions FaultsOf(uint64_t seed) {
  testing::FaultOptions faults;
  faults.delay_max = faults.sync_max = absl::Milliseconds(10);
  faults.restart_max = absl::Milliseconds(200);
  faults.delay_tail_max = absl::Seconds(1);
  faults.envelope_loss = (seed & 1U) != 0 ? 0.3 : 0;
  faults.envelope_duplication = faults.delay_tail = (seed & 2U) != 0 ? 0.2 : 0;
  faults.crash = (seed & 4U) != 0 ? 0.002 : 0;
  faults.power_loss = 0.5;
  return faults;
}

class World {
 public:
  explicit World(const HistoryOptions& options)
      : sim_(options, FaultsOf(options.seed)) {}

  History Run() {
    sim_.AddHost("bank", [this](SimHost& host) {
      auto bank = std::make_shared<Bank>(&host);
      bank_ = bank;
      return bank;
    });
    accounts_.AddHosts(&sim_);
    awaits_apply_ = sim_.Draw("await apply", 0) % 2 == 0;
    if (awaits_apply_) accounts_.DelayApplies(absl::Milliseconds(20));
    for (uint64_t step = 0; step < kSteps; ++step) TakeStep(step);
    sim_.Calm();
    accounts_.Set(/*is_empty=*/false, /*is_overloaded=*/false);
    sim_.RunFor(absl::Seconds(1));
    bank_.lock()->Elect(0);
    const std::set<std::string> last = std::exchange(to_repeat_, {});
    for (const std::string& key : last) Call(key, absl::Minutes(2));
    sim_.RunFor(absl::Minutes(3));
    if (unanswered_ != 0) violations_.Add("Late", "a call has no answer");
    invalid_.Audit();
    accounts_.Audit(keys_, last);
    History history = sim_.Report(
        violations_, absl::StrCat("requests, ", accounts_.Describe(),
                                  awaits_apply_ ? ", awaited" : ""));
    history.counters = {{"begun", keys_.size()},
                        {"ended well", accounts_.answered()},
                        {"refused", accounts_.refused()},
                        {"seen applied", seen_applied_},
                        {"invalid", invalid_.sent()}};
    return history;
  }

 private:
  struct Sent {
    std::string key;
    MonotonicTime began;
    absl::Duration timeout;
    std::weak_ptr<Bank> bank;
    uint64_t ended_terms;
    bool is_copy;  // Its caller has given up, and repeats it elsewhere.
  };

  void TakeStep(uint64_t step) {
    const auto happens = [&](const char* what, uint64_t one_in) {
      return sim_.Draw(what, step) % one_in == 0;
    };
    accounts_.Set(happens("empty", 4), happens("overload", 8));
    if (const auto bank = bank_.lock()) {
      const bool changes_leader = accounts_.AllowsCopies();
      if (happens("new term", 3))
        bank->Elect(changes_leader && happens("candidate", 2) ? 1 : 0);
      if (happens("end of term", 40)) bank->EndTerm();
    }
    if (happens("new key", 10)) {
      const std::string key = absl::StrCat("request-", step);
      keys_.insert(key);
      to_repeat_.insert(key);
      if (accounts_.AllowsCopies() && happens("copy", 2)) CallStandby(key);
    }
    for (const std::string& key : std::exchange(to_repeat_, {}))
      Call(key, absl::Milliseconds(10 << (sim_.Draw(key, step) % 9)));
    if (happens("invalid request", 5)) CallInvalidly(step);
    sim_.RunFor(kStep);
  }

  // Sends an invalid request through one of the entry points.
  void CallInvalidly(uint64_t step) {
    const std::shared_ptr<Bank> bank = bank_.lock();
    if (bank == nullptr) return;
    const InvalidRequest request = InvalidCalls::Draw(
        keys_.empty() ? "request" : *keys_.rbegin(), sim_.Draw("flaw", step));
    auto options =
        internal::RunOptions::ForCommit(request.key, request.options);
    options.is_look_up = sim_.Draw("look-up", step) % 4 == 0;
    const auto done = invalid_.Expect(request, bank->executor());
    const uint64_t entry = sim_.Draw("entry point", step) % 3;
    Coordinator* const role = bank->role();
    if (entry == 0 || role == nullptr || !role->Health().ok()) {
      // This is the path of an ElectedCoordinator and of an embed::Host.
      bank->leader().Run(options, request.branches, InvalidCalls::kTimeout,
                         done);
    } else if (entry == 1 || request.kind == InvalidRequest::kOnlyWithKey) {
      internal::RoleAccess::Request(*role, options, request.branches,
                                    InvalidCalls::kTimeout, done);
    } else {
      internal::RoleAccess::Try(*role, request.branches, options, done);
    }
  }

  // The caller repeats its key after each error, and never after an outcome.
  void Call(const std::string& key, absl::Duration timeout) {
    const std::shared_ptr<Bank> bank = bank_.lock();
    if (bank == nullptr) {
      to_repeat_.insert(key);
      return;
    }
    Send(bank, key, timeout, /*is_copy=*/false);
  }

  void CallStandby(const std::string& key) {
    if (const std::shared_ptr<Bank> bank = bank_.lock())
      Send(bank, key, absl::Seconds(10), /*is_copy=*/true);
  }

  void Send(const std::shared_ptr<Bank>& bank, const std::string& key,
            absl::Duration timeout, bool is_copy) {
    ++unanswered_;
    const Executor* const clock = bank->executor();
    const Sent sent = {key,  clock->Now(),        timeout,
                       bank, bank->ended_terms(), is_copy};
    CommitOptions options;
    options.await_apply = awaits_apply_;
    if (sim_.Draw("in a line", 0) % 2 == 0) options.line = "the row";
    (is_copy ? bank->standby() : bank->leader())
        .Run(internal::RunOptions::ForCommit(key, std::move(options)),
             {{"east", key}, {"west", key}}, timeout,
             internal::PassResultsTo(
                 [this, sent, clock](const CommitResult& result) {
                   --unanswered_;
                   Judge(sent, result.status(), clock->Now() - sent.began);
                 }));
  }

  void Judge(const Sent& sent, const absl::Status& status,
             absl::Duration took) {
    const bool is_outcome = accounts_.Told(sent.key, status);
    if (!is_outcome && !sent.is_copy) to_repeat_.insert(sent.key);
    const std::shared_ptr<Bank> bank = sent.bank.lock();
    if (bank == nullptr) return;  // The process has crashed.
    const std::string text = sent.key + ": " + status.ToString();
    sim_.Note(text);
    if (took > sent.timeout + absl::Milliseconds(200))
      violations_.Add("Late", text);
    const bool has_expired =
        absl::IsDeadlineExceeded(status) && took >= sent.timeout;
    if (!is_outcome && !has_expired && !absl::IsResourceExhausted(status) &&
        !accounts_.Explains(sent.key, status))
      violations_.Add("Answer", text);

    // The bound, the time-out and the end of a term all end the wait for acks.
    const bool has_all_acks =
        status.ok() && awaits_apply_ &&
        bank->ended_terms() == sent.ended_terms &&
        took < std::min(sent.timeout, internal::kAckWaitMax);
    if (!has_all_acks) return;
    ++seen_applied_;
    if (!accounts_.HaveApplied(sent.key)) violations_.Add("Unseen", text);
  }

  testing::Violations violations_;
  SimAccounts accounts_{&violations_};
  InvalidCalls invalid_{&violations_};
  std::set<std::string> keys_;
  std::set<std::string> to_repeat_;
  bool awaits_apply_ = false;
  uint64_t seen_applied_ = 0;
  int unanswered_ = 0;
  std::weak_ptr<Bank> bank_;
  testing::Simulation sim_;  // Last: its processes use all of the above.
};

}  // namespace
}  // namespace request_world

History RunRequestHistory(const HistoryOptions& options) {
  return request_world::World(options).Run();
}

}  // namespace sim
}  // namespace trivet
