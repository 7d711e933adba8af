// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/elected/elected.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/facades/elected/admission.h"
#include "src/facades/elected/election.h"
#include "src/facades/elected/role_log.h"
#include "src/facades/elected/siblings.h"
#include "src/facades/elected/terms.h"
#include "src/internal/argument_checks.h"
#include "src/internal/backoff.h"
#include "src/internal/call_gate.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/txn/describe_pending.h"
#include "src/txn/results.h"
#include "src/txn/vote_cause.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

// Whether trying again would give the same answer.
bool IsFinal(const absl::StatusOr<Outcome>& outcome) {
  if (outcome.ok())
    return outcome->decision == Decision::kCommit || outcome->is_refusal;
  return absl::IsInvalidArgument(outcome.status()) ||
         absl::IsNotFound(outcome.status());
}

std::string CauseOf(const absl::StatusOr<Outcome>& outcome) {
  if (!outcome.ok()) return std::string(outcome.status().message());
  if (outcome->no_voter.empty()) return outcome->reason;
  return absl::StrCat("participant ", internal::Quoted(outcome->no_voter), ": ",
                      outcome->reason);
}

internal::Admission::Ending EndingOf(const absl::StatusOr<Outcome>& outcome,
                                     bool is_late) {
  using internal::Admission;
  if (outcome.ok() ? outcome->obstacle == Vote::kOverload
                   : absl::IsResourceExhausted(outcome.status()))
    return Admission::kTurnedAway;
  if (outcome.ok() && IsFinal(outcome)) return Admission::kAnswered;
  return is_late ? Admission::kTimedOut : Admission::kFailed;
}

// Only the participants in this process can be asked why they do not vote.
std::string SiblingsThatDoNotServe(const Transport* transport,
                                   const std::vector<Branch>& branches) {
  std::string causes;
  for (const Branch& branch : branches) {
    const absl::Status health =
        internal::Sibling::HealthOf(transport, branch.participant);
    if (health.ok()) continue;
    absl::StrAppend(&causes, "; participant ",
                    internal::Quoted(branch.participant),
                    " does not serve: ", health.message());
  }
  return causes;
}

// A row that another program holds will not be free soon.
absl::Duration PauseAfter(const absl::StatusOr<Outcome>& outcome,
                          uint32_t attempt) {
  const bool is_held = outcome.ok() && outcome->obstacle == Vote::kHeldRow;
  return internal::BackoffDelay(absl::Milliseconds(is_held ? 100 : 2),
                                absl::Milliseconds(is_held ? 2000 : 250),
                                attempt, internal::RandomSeed());
}

}  // namespace

class ElectedRole::Impl : public internal::ForkGuard {
 public:
  static absl::StatusOr<std::shared_ptr<Impl>> Create(RoleNetwork network,
                                                      std::string name,
                                                      ElectedOptions options,
                                                      const EventLog* events) {
    absl::Status status = internal::CheckSize("name", name, 1, 200);
    status.Update(internal::CheckFields(
        "ElectedOptions",
        {internal::CheckDuration("pause", options.pause, absl::Milliseconds(1),
                                 absl::Hours(1)),
         internal::CheckPositive("lease_ttl", options.lease_ttl),
         internal::CheckDuration("drain_timeout", options.drain_timeout,
                                 absl::ZeroDuration(),
                                 absl::InfiniteDuration())}));
    if (status.ok()) status = network.check(name);
    if (!status.ok()) return status;
    auto log = internal::RoleLog::At(options.store, name);
    if (!log.ok()) return log.status();
    return internal::MakeForkSafe<Impl>(std::move(network), std::move(name),
                                        std::move(options), *std::move(log),
                                        events);
  }

  Impl(RoleNetwork network, std::string name, ElectedOptions options,
       internal::RoleLog log, const EventLog* events)
      : network_(std::move(network)),
        name_(std::move(name)),
        election_(name_, std::move(options), std::move(log), events,
                  network_.executor) {}

  // `open` makes the role from the log. A coordinator has no `resource`.
  template <typename Role>
  absl::Status Start(Resource* resource,
                     typename internal::TermsOf<Role>::Open open) {
    terms_ = std::make_unique<internal::TermsOf<Role>>(
        network_, name_, &election_, resource, std::move(open));
    const absl::Status started = election_.Start(
        [this](const internal::OpenedLog& log, const HeldLock* lease) {
          return terms_->Run(log, lease);
        },
        [this] { return terms_->Check(); });
    if (started.ok() && network_.is_in_process)
      sibling_.emplace(network_.transport, name_, resource == nullptr,
                       &election_);
    if (started.ok())
      election_.events().StartPolling([this] { return FindProblems(); });
    return Named(started);
  }

  // REQUIRES: Start had this Role.
  template <typename Role>
  bool With(absl::FunctionRef<void(Role&)> use) const {
    return !IsForked() &&
           static_cast<const internal::TermsOf<Role>&>(*terms_).With(use);
  }

  RoleStatus Status() const {
    return IsForked() ? RoleStatus() : terms_->Status();
  }

  TxnCounters Counters() const {
    return IsForked() ? TxnCounters() : terms_->Counters();
  }

  // Runs a call for whose end the destructor waits.
  template <typename Call>
  auto Guarded(Call call) -> decltype(call()) {
    if (IsForked()) return Named(CheckNotForked());
    if (!calls_.Enter()) return Named(absl::CancelledError("it was stopped"));
    const absl::Cleanup leave = [this] { calls_.Leave(); };
    return call();
  }

  absl::Status AwaitServing(absl::Duration timeout) {
    return Guarded([&] { return Named(election_.AwaitServing(timeout)); });
  }

  absl::StatusOr<Outcome> Request(const RunOptions& options,
                                  const std::vector<Branch>& branches,
                                  absl::Duration timeout);

  bool Stop() {
    if (IsForked()) return false;
    election_.Stop();
    calls_.Close();
    return terms_->is_drained();
  }

  const RoleNetwork& network() const { return network_; }
  const std::string& name() const { return name_; }
  const internal::Election& election() const { return election_; }

  absl::Duration prepare_timeout;  // A coordinator's. Set before Start.

 private:
  absl::StatusOr<Outcome> Repeat(RunOptions options,
                                 const std::vector<Branch>& branches,
                                 absl::Duration timeout);
  std::optional<absl::StatusOr<Outcome>> Try(
      const RunOptions& options, const std::vector<Branch>& branches,
      absl::Duration left) const;
  std::optional<std::string> WhyCutOff(const std::string& key,
                                       const std::vector<Branch>& branches,
                                       absl::Duration timeout) const;
  absl::Status RefuseAsStandby(MonotonicTime end) const;
  std::optional<std::vector<internal::Problem>> FindProblems();
  MonotonicTime Now() const { return network_.executor->Now(); }
  absl::Status Named(const absl::Status& status) const {
    return status.ok()
               ? status
               : internal::WithContext("role " + internal::Quoted(name_),
                                       internal::Unmarked(status));
  }

  const RoleNetwork network_;
  const std::string name_;
  internal::CallGate calls_;
  internal::Admission admission_;
  std::unique_ptr<internal::Terms> terms_;
  internal::Election election_;
  std::optional<internal::Sibling> sibling_;
  std::vector<internal::Problem> problems_of_term_;  // For FindProblems.
};

// The problems of a term last until another term or another process takes over.
std::optional<std::vector<internal::Problem>>
ElectedRole::Impl::FindProblems() {
  if (auto current = terms_->Problems()) {
    problems_of_term_ = *std::move(current);
  } else if (election_.IsStandby()) {
    problems_of_term_.clear();
  }
  std::vector<internal::Problem> problems = problems_of_term_;
  election_.AddProblem(&problems);
  if (!election_.Sleep(absl::ZeroDuration())) return std::nullopt;
  return problems;
}

absl::StatusOr<Outcome> ElectedRole::Impl::Request(
    const RunOptions& options, const std::vector<Branch>& branches,
    absl::Duration timeout) {
  absl::Status valid =
      internal::CheckSize("key", options.key, 1, RunOptions::kKeyBytesMax);
  valid.Update(internal::CheckSize("trace", options.trace, 0,
                                   RunOptions::kTraceBytesMax));
  valid.Update(internal::CheckPositive(
      "prepare_timeout", options.prepare_timeout.value_or(prepare_timeout)));
  if (!valid.ok()) return valid;
  for (const Branch& branch : branches) {
    if (branch.participant != name_) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("a branch is for ", internal::Quoted(name_),
                     ", which is the coordinator; name a participant"));
  }
  return Guarded([&] {
    TRIVET_INVARIANT(network_.executor->MayBlock(),
                     "RunOnce on a thread that must not block");
    return Repeat(options, branches, timeout);
  });
}

// Returns OK once this candidate serves, or has stopped, or at `end`.
absl::Status ElectedRole::Impl::RefuseAsStandby(MonotonicTime end) const {
  constexpr absl::Duration kInspectTimeout = absl::Seconds(1);
  const ElectedOptions& options = election_.options();
  while (options.standby_refuses && Now() < end) {
    if (const auto leader =
            election_.OtherLeader(std::min(kInspectTimeout, end - Now())))
      return absl::UnavailableError("it stands by; send the request to " +
                                    *leader);
    if (election_.AwaitServing(std::min(options.pause, end - Now())).ok() ||
        !election_.Sleep(absl::ZeroDuration()))
      break;
  }
  return absl::OkStatus();
}

// Returns nullopt if the term has ended, or if no outcome came in time.
std::optional<absl::StatusOr<Outcome>> ElectedRole::Impl::Try(
    const RunOptions& options, const std::vector<Branch>& branches,
    absl::Duration left) const {
  // Lets the coordinator's own time-out arrive, which names the missing voters.
  constexpr absl::Duration kGrace = absl::Milliseconds(100);
  const internal::PendingResult<absl::StatusOr<Outcome>> pending;
  if (left <= absl::ZeroDuration() ||
      !With<Coordinator>([&](Coordinator& role) {
        role.RunAsync(branches, options, pending.Callback());
      }))
    return std::nullopt;
  return pending.Wait(left + kGrace);
}

// A try would lock rows at the other participants until its time-out. A look-up
// locks none, and also makes the transport connect again.
std::optional<std::string> ElectedRole::Impl::WhyCutOff(
    const std::string& key, const std::vector<Branch>& branches,
    absl::Duration timeout) const {
  if (branches.size() < 2) return std::nullopt;
  const TransportStatus network = network_.transport->Diagnose();
  for (const Branch& branch : branches) {
    if (!internal::IsCutOff(network, branch.participant)) continue;
    const auto answer = Try({timeout, key, /*is_look_up=*/true},
                            {{branch.participant, ""}}, timeout);
    if (!answer.has_value()) return "";
    if (!IsFinal(*answer)) return CauseOf(*answer);
  }
  return std::nullopt;
}

absl::StatusOr<Outcome> ElectedRole::Impl::Repeat(
    RunOptions options, const std::vector<Branch>& branches,
    absl::Duration timeout) {
  constexpr absl::Duration kFirstLookUp = absl::Milliseconds(250);
  const MonotonicTime end = Now() + timeout;
  const absl::Duration per_try =
      options.prepare_timeout.value_or(prepare_timeout);
  internal::Admission::Caller caller(&admission_, branches);
  std::string cause;
  // Later tries may only meet the branches that such a try has left running.
  std::string timed_out;
  for (uint32_t attempt = 0; Now() < end; ++attempt) {
    if (const absl::Status refusal = RefuseAsStandby(end); !refusal.ok())
      return Named(refusal);
    const absl::Status health = election_.AwaitServing(end - Now());
    if (!election_.Sleep(absl::ZeroDuration()))
      return Named(election_.Health());
    const absl::Duration patience =
        std::min({per_try, end - Now(), kFirstLookUp * (attempt + 1)});
    if (const auto why = health.ok()
                             ? WhyCutOff(options.key, branches, patience)
                             : std::nullopt) {
      if (!why->empty()) cause = *why;
      election_.Sleep(std::min(end - Now(), kFirstLookUp / 10));
      continue;
    }
    const absl::Status turn = health.ok() ? caller.Enter(end - Now()) : health;
    if (health.ok() && absl::IsResourceExhausted(turn)) {
      return Named(absl::ResourceExhaustedError(
          absl::StrCat("request ", internal::Quoted(options.key),
                       " was turned away; repeat it later with the same key; ",
                       turn.message())));
    }
    if (!turn.ok()) {
      cause = std::string(turn.message());
      break;
    }
    const MonotonicTime begin = Now();
    // A try that outlived this call could commit after the next call's refusal.
    const absl::Duration allowed = std::min(per_try, end - begin);
    options.prepare_timeout = allowed;
    std::optional<absl::StatusOr<Outcome>> outcome =
        Try(options, branches, end - begin);
    caller.Leave(outcome ? EndingOf(*outcome, Now() - begin >= allowed)
                         : internal::Admission::kFailed,
                 begin, Now(), allowed, outcome ? CauseOf(*outcome) : "");
    if (!outcome.has_value()) continue;
    if (IsFinal(*outcome)) return *std::move(outcome);
    if (Now() - begin >= per_try) {
      timed_out = absl::StrCat(CauseOf(*outcome), " (prepare_timeout is ",
                               absl::FormatDuration(per_try), ")");
      cause.clear();
    } else if (Now() < end || (cause.empty() && timed_out.empty())) {
      cause = CauseOf(*outcome);  // A try that was cut short says less.
    }
    election_.Sleep(std::min(end - Now(), PauseAfter(*outcome, attempt)));
  }
  if (!cause.empty() && !timed_out.empty()) cause += "; before that: ";
  cause += timed_out;
  return Named(absl::DeadlineExceededError(absl::StrCat(
      "request ", internal::Quoted(options.key), " has no outcome after ",
      absl::FormatDuration(timeout), "; repeat it with the same key",
      cause.empty() ? "" : "; last cause: ", cause,
      election_.Health().ok()
          ? SiblingsThatDoNotServe(network_.transport, branches)
          : "")));
}

// --- ElectedRole -------------------------------------------------------------

ElectedRole::ElectedRole(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
ElectedRole::~ElectedRole() { impl_->Stop(); }
bool ElectedRole::Stop() { return impl_->Stop(); }

absl::Status ElectedRole::Health() const {
  return impl_->AwaitServing(absl::ZeroDuration());
}

absl::Status ElectedRole::AwaitServing(absl::Duration timeout) const {
  return impl_->AwaitServing(timeout);
}

bool ElectedRole::IsStandby() const {
  return !impl_->IsForked() && impl_->election().IsStandby();
}

TxnCounters ElectedRole::Counters() const { return impl_->Counters(); }

RoleStatus ElectedRole::Status() const {
  RoleStatus status = impl_->Status();
  status.health = Health();
  return status;
}

// --- ElectedCoordinator ------------------------------------------------------

absl::StatusOr<std::unique_ptr<ElectedCoordinator>> ElectedCoordinator::Start(
    RoleNetwork network, std::string name, ElectedOptions elected,
    CoordinatorOptions options, std::function<void(const TxnId&)> on_untold) {
  absl::Status status = options.Validate();
  if (options.epoch.has_value()) {
    status.Update(absl::InvalidArgumentError(
        "CoordinatorOptions.epoch is set; leave it unset, since each term "
        "claims the next one"));
  }
  if (!status.ok()) return status;
  auto created =
      Impl::Create(std::move(network), std::move(name), std::move(elected),
                   internal::WithDefaultLog(options).event_log);
  if (!created.ok()) return created.status();
  Impl* const impl = created->get();
  options.event_log = impl->election().events().log_for_terms();
  impl->prepare_timeout = options.prepare_timeout;
  status = impl->Start<Coordinator>(
      nullptr, [impl, options, tell = std::move(on_untold)](LogStore* log) {
        const RoleNetwork& net = impl->network();
        auto role = Coordinator::Open(net.executor, net.transport, log,
                                      impl->name(), options);
        for (const TxnId& id :
             role.ok() ? (*role)->Untold() : std::vector<TxnId>()) {
          if (tell != nullptr) tell(id);
          (*role)->Forget(id);
        }
        return role;
      });
  if (!status.ok()) return status;
  return std::unique_ptr<ElectedCoordinator>(
      new ElectedCoordinator(*std::move(created)));
}

absl::StatusOr<Outcome> ElectedCoordinator::RunOnce(
    const std::string& key, const std::vector<Branch>& branches,
    absl::Duration timeout) {
  return impl_->Request({std::nullopt, key}, branches, timeout);
}

absl::StatusOr<std::optional<std::string>> ElectedCoordinator::LookUp(
    const std::string& key, const std::string& participant,
    absl::Duration timeout) {
  absl::StatusOr<Outcome> outcome = impl_->Request(
      {std::nullopt, key, /*is_look_up=*/true}, {{participant, ""}}, timeout);
  if (!outcome.ok()) return outcome.status();
  if (!outcome->is_refusal) return std::move(outcome->results.front());
  if (internal::VoteCauseOf(outcome->reason) ==
      internal::VoteCause::kKeyNotFound)
    return std::nullopt;
  return absl::UnimplementedError(CauseOf(outcome));
}

absl::StatusOr<std::vector<std::string>> ElectedCoordinator::RunOnceOrError(
    const std::string& key, const std::vector<Branch>& branches,
    absl::Duration timeout) {
  return internal::ResultsOf(RunOnce(key, branches, timeout));
}

absl::StatusOr<Outcome> ElectedCoordinator::RunOnceWith(
    const RunOptions& options, const std::vector<Branch>& branches,
    absl::Duration timeout) {
  return impl_->Request(options, branches, timeout);
}

absl::StatusOr<std::vector<std::string>> ElectedCoordinator::RunOnceWithOrError(
    const RunOptions& options, const std::vector<Branch>& branches,
    absl::Duration timeout) {
  return internal::ResultsOf(RunOnceWith(options, branches, timeout));
}

bool ElectedCoordinator::With(absl::FunctionRef<void(Coordinator&)> use) const {
  return impl_->With(use);
}

// --- ElectedParticipant ------------------------------------------------------

absl::StatusOr<std::unique_ptr<ElectedParticipant>> ElectedParticipant::Start(
    RoleNetwork network, std::string name, Resource* resource,
    ElectedOptions elected, ParticipantOptions options) {
  if (resource == nullptr)
    return absl::InvalidArgumentError("resource is null");
  absl::Status status = options.Validate();
  if (!status.ok()) return status;
  auto created =
      Impl::Create(std::move(network), std::move(name), std::move(elected),
                   internal::WithDefaultLog(options).event_log);
  if (!created.ok()) return created.status();
  Impl* const impl = created->get();
  options.event_log = impl->election().events().log_for_terms();
  // No epoch is below 0, so this changes nothing.
  if (impl->election().log().is_shared() &&
      absl::IsUnimplemented(resource->Fence(impl->name(), 0))) {
    return absl::FailedPreconditionError(
        "with a log in PostgreSQL or etcd, the resource must implement "
        "Resource::Fence; a deposed process could otherwise roll back its "
        "successor's branches");
  }
  status = impl->Start<Participant>(
      resource, [impl, resource, options](LogStore* log) {
        const RoleNetwork& net = impl->network();
        return Participant::Open(net.executor, net.transport, log, resource,
                                 impl->name(), options);
      });
  if (!status.ok()) return status;
  return std::unique_ptr<ElectedParticipant>(
      new ElectedParticipant(*std::move(created)));
}

bool ElectedParticipant::With(absl::FunctionRef<void(Participant&)> use) const {
  return impl_->With(use);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
