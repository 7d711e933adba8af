// SPDX-License-Identifier: Apache-2.0

#include "src/txn/requests/requests.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/crc32c.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/pump.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/txn/outcome.h"
#include "src/txn/request_checks.h"
#include "src/txn/requests/request_endings.h"
#include "src/txn/requests/request_machine.h"
#include "src/txn/requests/results.h"
#include "src/txn/status/describe_pending.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

RequestEndings::Ending CounterFor(const absl::StatusOr<Outcome>& result) {
  switch (result.status().code()) {
    case absl::StatusCode::kOk:
      return result->is_refusal ? &TxnCounters::requests_refused
                                : &TxnCounters::requests_committed;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kUnimplemented:
      return &TxnCounters::requests_refused;
    case absl::StatusCode::kResourceExhausted:
      return &TxnCounters::requests_overloaded;
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kAborted:
      return &TxnCounters::requests_unanswered;
    default:
      return &TxnCounters::requests_not_served;
  }
}

}  // namespace

class Requests::Impl final : public Pump<RequestMachine> {
 public:
  using Pump::executor;

  struct Call {
    RunOptions options;
    std::vector<Branch> branches;
    absl::Duration timeout;
    RunDone done;
    bool is_direct = false;
    Route route = nullptr;
    std::shared_ptr<void> keeps_running = nullptr;
    // RQ-10: a commit is answered once the machine has reported it, and the
    // wait for its acks has ended. Either can happen first.
    std::optional<Outcome> commit = std::nullopt;
    uint64_t last_try = 0;
    bool awaits_acks = false;
  };

  // A role keeps this object after it has stopped, so the pump must not keep
  // the executor's loop running. Each pending Call does that instead.
  explicit Impl(Ports ports)
      : Pump(ports.executor,
             RequestMachine(Crc32c(ports.name), ports.standby_poll),
             /*keeps_running=*/false),
        ports_(std::move(ports)) {}

  void Submit(Call call);
  void Reroute();
  void Shutdown();
  absl::Status NoOutcome(const std::string& key, absl::Duration timeout,
                         const std::string& cause) const;

 private:
  using Calls = std::map<uint64_t, Call>;

  static RequestMachine::Participants RouteOf(Call* call);
  absl::Status Validate(const Call& call) const;
  void Perform(Effects& effects) override;
  void Report(RequestMachine::Finished finished);
  void EndWait(uint64_t number, uint64_t serial);
  void Complete(Call call, absl::StatusOr<Outcome> result);
  void Start(const RequestMachine::Try& attempt);
  void CheckLinks();
  absl::Status Named(const absl::Status& error) const {
    return WithContext("role " + Quoted(ports_.name), Unmarked(error));
  }
  absl::Status Stopped() const {
    return Named(absl::CancelledError("it was stopped"));
  }

  const Ports ports_;
  Mutex calls_mu_;
  Calls calls_ ABSL_GUARDED_BY(calls_mu_);
  uint64_t last_call_ ABSL_GUARDED_BY(calls_mu_) = 0;
};

// RQ-9: an invalid request fails before it waits for anything.
absl::Status Requests::Impl::Validate(const Call& call) const {
  // A route can change the branches between tries, so the coordinator checks
  // them for each try instead.
  if (call.route != nullptr) return CheckRequestOptions(call.options);
  return CheckRequest(
      ports_.name, call.options, call.branches,
      {ports_.options.max_branches, ports_.options.max_work_bytes});
}

void Requests::Impl::Submit(Call call) {
  if (IsForked()) return std::move(call.done)(Named(CheckNotForked()));
  bool is_taken = false;
  WhileOpen([&] {
    // Shutdown waits for this block, so it cannot miss the new call.
    is_taken = true;
    if (absl::Status valid = Validate(call); !valid.ok())
      return Complete(std::move(call), std::move(valid));
    RequestMachine::Submitted event;
    event.deadline = executor()->Now() + call.timeout;
    call.options.answer_by = event.deadline;
    event.line = call.options.line;
    event.per_try =
        call.options.prepare_timeout.value_or(ports_.options.prepare_timeout);
    call.keeps_running = executor()->KeepRunning();
    RequestMachine::Participants routed;
    {
      const MutexLock lock(&calls_mu_);
      event.call = ++last_call_;
      routed =
          RouteOf(&calls_.emplace(event.call, std::move(call)).first->second);
    }
    if (!routed.ok())
      return Report(
          {event.call, RequestMachine::Finished::kNotServed, routed.status()});
    event.participants = *std::move(routed);
    Enqueue(std::move(event));
  });
  if (!is_taken) std::move(call.done)(Stopped());
}

RequestMachine::Participants Requests::Impl::RouteOf(Call* call) {
  if (call->route != nullptr) {
    absl::StatusOr<std::vector<Branch>> branches = call->route();
    if (!branches.ok()) return branches.status();
    call->branches = *std::move(branches);
  }
  std::vector<std::string> names;
  names.reserve(call->branches.size());
  for (const Branch& branch : call->branches)
    names.push_back(branch.participant);
  return names;
}

void Requests::Impl::Reroute() {
  std::vector<Event> events;
  {
    const MutexLock lock(&calls_mu_);
    for (auto& [number, call] : calls_) {
      if (call.route != nullptr)
        events.emplace_back(RequestMachine::Rerouted{number, RouteOf(&call)});
    }
  }
  EnqueueAll(std::move(events));
}

void Requests::Impl::Shutdown() {
  if (IsForked()) return;
  Pump::Close();
  Calls calls;
  {
    const MutexLock lock(&calls_mu_);
    calls.swap(calls_);
  }
  for (auto& [number, call] : calls) {
    if (std::optional<Outcome>& commit = call.commit) {
      std::move(call.done)(*std::move(commit));
    } else {
      std::move(call.done)(Stopped());
    }
  }
}

absl::Status Requests::Impl::NoOutcome(const std::string& key,
                                       absl::Duration timeout,
                                       const std::string& cause) const {
  return Named(absl::DeadlineExceededError(
      absl::StrCat("request ", Quoted(key), " has no outcome after ",
                   absl::FormatDuration(timeout),
                   key == kKeyOfRead ? "" : "; repeat it with the same key",
                   cause.empty() ? "" : "; last cause: ", cause)));
}

void Requests::Impl::Perform(Effects& effects) {
  for (RequestMachine::Finished& finished : effects.finished)
    Report(std::move(finished));
  for (const RequestMachine::Try& attempt : effects.tries) {
    if (IsOpen()) Start(attempt);
  }
  if (effects.check_links && IsOpen()) CheckLinks();
  if (!effects.check_standby || !IsOpen()) return;
  ports_.check_standby([weak = weak_from_this()](absl::Status refusal) {
    if (const auto self = weak.lock())
      self->Enqueue(RequestMachine::StandbyChecked{std::move(refusal)});
  });
}

void Requests::Impl::Report(RequestMachine::Finished finished) {
  absl::StatusOr<Outcome>& result = finished.result;
  Calls::node_type taken;
  {
    const MutexLock lock(&calls_mu_);
    const auto found = calls_.find(finished.call);
    // The call is gone if a callback on this thread has run Shutdown.
    if (found == calls_.end()) return;
    if (found->second.awaits_acks && result.ok() &&
        result->decision == Decision::kCommit) {
      found->second.commit = *std::move(result);
      return;
    }
    taken = calls_.extract(found);
  }
  Call& call = taken.mapped();
  const std::string cause(result.status().message());
  switch (finished.kind) {
    case RequestMachine::Finished::kAnswer:
      if (result.ok() && result->IsMistake()) result = result->ToStatus();
      break;
    case RequestMachine::Finished::kNotServed:
      result = Named(result.status());
      break;
    case RequestMachine::Finished::kOverloaded:
      result = Named(absl::ResourceExhaustedError(
          absl::StrCat("request ", Quoted(call.options.key),
                       " was rejected because of overload; repeat it later "
                       "with the same key; ",
                       cause)));
      break;
    case RequestMachine::Finished::kDoubted:
      result = Named(absl::AbortedError(absl::StrCat(
          "request ", Quoted(call.options.key),
          " has no final answer; repeat it with the same key once the cause "
          "is repaired; ",
          cause)));
      break;
    case RequestMachine::Finished::kExpired:
      result = NoOutcome(
          call.options.key, call.timeout,
          ports_.explain ? ports_.explain(call.branches, cause) : cause);
      break;
  }
  Complete(std::move(call), std::move(result));
}

void Requests::Impl::EndWait(uint64_t number, uint64_t serial) {
  WhileOpen([&] {
    Calls::node_type taken;
    std::optional<Outcome> commit;
    {
      const MutexLock lock(&calls_mu_);
      const auto found = calls_.find(number);
      if (found == calls_.end() || found->second.last_try != serial) return;
      found->second.awaits_acks = false;
      commit.swap(found->second.commit);
      if (!commit.has_value()) return;
      taken = calls_.extract(found);
    }
    Complete(std::move(taken.mapped()), *std::move(commit));
  });
}

void Requests::Impl::Complete(Call call, absl::StatusOr<Outcome> result) {
  if (!call.options.is_look_up)
    ports_.endings->Count(CounterFor(result), executor()->Now());
  if (call.is_direct) return std::move(call.done)(std::move(result));
  CallBack([ended = std::move(call), answer = std::move(result)]() mutable {
    std::move(ended.done)(std::move(answer));
  });
}

void Requests::Impl::Start(const RequestMachine::Try& attempt) {
  RunOptions options;
  std::vector<Branch> branches;
  if (attempt.probe.has_value()) {
    options = RunOptions::ForLookUp("trivet probe");
    branches.push_back({*attempt.probe, ""});
  } else {
    const MutexLock lock(&calls_mu_);
    const auto found = calls_.find(attempt.call);
    // The request may have finished in the same batch of effects.
    if (found == calls_.end()) return;
    options = found->second.options;
    branches = found->second.branches;
    if (ports_.run_try != nullptr) options.await_apply = false;
    found->second.awaits_acks = options.await_apply;
    found->second.last_try = attempt.serial;
  }
  options.prepare_timeout = attempt.timeout;
  const auto answer = [weak = weak_from_this(), call = attempt.call,
                       serial =
                           attempt.serial](absl::StatusOr<Outcome> outcome) {
    if (const auto self = weak.lock())
      self->Enqueue(RequestMachine::Answered{call, serial, std::move(outcome)});
  };
  if (ports_.run_try != nullptr)
    return ports_.run_try(std::move(branches), std::move(options), answer);
  Callback released;
  if (options.await_apply) {
    released = [weak = weak_from_this(), call = attempt.call,
                serial = attempt.serial] {
      if (const auto self = weak.lock())
        static_cast<Impl&>(*self).EndWait(call, serial);
    };
  }
  const bool has_begun = ports_.with([&](Coordinator& role) {
    RoleAccess::Try(role, std::move(branches), std::move(options), answer,
                    std::move(released));
  });
  if (!has_begun) answer(absl::UnavailableError("the coordinator is not open"));
}

void Requests::Impl::CheckLinks() {
  const TransportStatus network = ports_.transport->Diagnose();
  RequestMachine::LinksChecked checked;
  for (const TransportStatus::Link& link : network.links) {
    if (!link.error.ok() && IsCutOff(network, link.role))
      checked.cut_off.insert(link.role);
  }
  Enqueue(std::move(checked));
}

// --- Requests ---------------------------------------------------------------

Requests::Requests(Ports ports) : impl_(MakeForkSafe<Impl>(std::move(ports))) {}

void Requests::Run(RunOptions options, std::vector<Branch> branches,
                   absl::Duration timeout, RunDone done) {
  const std::shared_ptr<Impl> alive = impl_;  // `done` may destroy this object.
  alive->Submit(
      {std::move(options), std::move(branches), timeout, std::move(done)});
}

void Requests::RunDirectly(RunOptions options, std::vector<Branch> branches,
                           absl::Duration timeout, RunDone done, Route route) {
  const std::shared_ptr<Impl> alive = impl_;
  alive->Submit({std::move(options), std::move(branches), timeout,
                 std::move(done), /*is_direct=*/true, std::move(route)});
}

void Requests::Reroute() { impl_->Reroute(); }

absl::StatusOr<Outcome> Requests::Await(const RunOptions& options,
                                        std::vector<Branch> branches,
                                        absl::Duration timeout) {
  constexpr absl::Duration kLateExecutor = absl::Seconds(2);
  if (!impl_->executor()->MayBlock()) return WouldBlock();
  std::optional<absl::StatusOr<Outcome>> result =
      BlockUpTo<absl::StatusOr<Outcome>>(
          timeout + kLateExecutor, [&](auto done) {
            RunDirectly(options, std::move(branches), timeout, std::move(done));
          });
  if (result.has_value()) return *std::move(result);
  return impl_->NoOutcome(
      options.key, timeout,
      "the executor runs no tasks; check that its loop runs");
}

void Requests::SetHealth(absl::Status health) {
  impl_->Enqueue(RequestMachine::HealthChanged{std::move(health)});
}

void Requests::End(absl::Status why) {
  impl_->Enqueue(RequestMachine::Closed{std::move(why)});
}

void Requests::Close() { impl_->Shutdown(); }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
