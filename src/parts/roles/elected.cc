// SPDX-License-Identifier: Apache-2.0
//
// ElectedCoordinator and ElectedParticipant.
//
// Each term opens a new Coordinator or Participant on the role's log.

#include "trivet/parts/roles/elected.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/call_gate.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/reservation.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/parts/roles/call_intake.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/open_role.h"
#include "src/parts/roles/own_role_log.h"
#include "src/parts/roles/role_format.h"
#include "src/parts/roles/role_kind.h"
#include "src/parts/roles/role_log.h"
#include "src/parts/roles/siblings.h"
#include "src/parts/roles/terms.h"
#include "src/txn/calls/call_desk.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/outcome.h"
#include "src/txn/participant/participant_opening.h"
#include "src/txn/requests/request_endings.h"
#include "src/txn/requests/requests.h"
#include "src/txn/requests/results.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/parts/locks/locks.h"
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

constexpr absl::Duration kWaitOnLoop = absl::Seconds(10);

absl::StatusOr<internal::RoleStore> FindNoStore(const ElectedOptions& options) {
  if (options.open_log != nullptr && options.store.empty())
    return internal::RoleStore();
  return absl::InvalidArgumentError(
      "StartOnOwnLog needs ElectedOptions.open_log, and opens no "
      "ElectedOptions.store; elect with ElectedOptions.lock_client, or call "
      "Start");
}

// Returns a text for an error message. The text names each participant of
// `branches` that does not serve, with the reason. It covers only the
// participants that have a candidate in this process.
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

std::string StoppedReply() {
  return internal::EncodeReply({internal::RemoteReply::kNotServing,
                                absl::UnavailableError("it was stopped")});
}

}  // namespace

class ElectedRole::Impl : public internal::ForkGuard {
 public:
  static absl::StatusOr<std::shared_ptr<Impl>> Create(StoreFinder find,
                                                      RoleNetwork network,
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
    if (options.locks != nullptr && options.lock_client != nullptr) {
      status.Update(absl::InvalidArgumentError(
          "ElectedOptions has both locks and lock_client; set only one"));
    }
    if (absl::EndsWith(name, internal::kHomeSuffix)) {
      status.Update(absl::InvalidArgumentError(
          absl::StrCat("name is ", internal::Quoted(name),
                       "; it must not end in ", internal::kHomeSuffix)));
    }
    if (status.ok()) status = network.check(name);
    if (!status.ok()) return status;
    absl::StatusOr<internal::RoleStore> store = find(options);
    if (!store.ok()) return store.status();
    if (store->log == nullptr)
      store->log = std::make_unique<internal::OwnRoleLog>(options.open_log);
    return internal::MakeForkSafe<Impl>(std::move(network), std::move(name),
                                        std::move(options), *std::move(store),
                                        events);
  }

  Impl(RoleNetwork network, std::string name, ElectedOptions options,
       internal::RoleStore store, const EventLog* events)
      : network_(std::move(network)),
        name_(std::move(name)),
        election_(name_, std::move(options), std::move(store), events,
                  network_.executor) {}

  // Starts to compete for the role.
  absl::Status Start(std::unique_ptr<internal::RoleKind> kind) {
    terms_ = std::make_unique<internal::Terms>(network_, name_, &election_,
                                               std::move(kind));
    // A standby reserves the name too, because it may be elected at any time.
    const absl::Status taken = reservation_.TakeName(
        network_.transport, name_, internal::Reservation::NameUser::kRole,
        [this] { return election_.HasStopped(); });
    if (!taken.ok()) return Named(taken);
    const absl::Status started = election_.Start(
        [this](const internal::OpenedLog& log, const HeldLock* lease) {
          return terms_->Run(log, lease);
        },
        [this] { return terms_->Check(); },
        [this] { return terms_->kind().CheckFence(); });
    const bool is_coordinator = terms_->kind().resource() == nullptr;
    if (started.ok() && network_.is_in_process)
      sibling_.emplace(network_.transport, name_, is_coordinator, &election_);
    if (started.ok())
      election_.events().StartPolling([this] { return FindProblems(); });
    return Named(started);
  }

  // REQUIRES: Start has got the RoleKind of `Role`.
  template <typename Role>
  bool With(absl::FunctionRef<void(Role&)> use) const {
    return !IsForked() && terms_->With([use](const internal::OpenRole& open) {
      use(internal::OpenRoleOf<Role>::Get(open));
    });
  }

  RoleStatus Status() const {
    return IsForked() ? RoleStatus() : terms_->Status();
  }

  TxnCounters Counters() const {
    return IsForked() ? TxnCounters() : endings_.AddedTo(terms_->Counters());
  }

  // Runs `call`. The destructor of ElectedRole waits for `call` to return.
  template <typename Call>
  auto Guarded(Call call) -> decltype(call()) {
    if (IsForked()) return Named(CheckNotForked());
    const internal::CallGate::Scope entered(&calls_);
    if (!entered) return Named(absl::CancelledError("it was stopped"));
    return call();
  }

  absl::Status AwaitServing(absl::Duration timeout) {
    return Guarded([&] {
      // On a thread of the executor, the wait is limited, because opening the
      // role may need this same thread.
      if (timeout > kWaitOnLoop && !network_.executor->MayBlock())
        timeout = kWaitOnLoop;
      return Named(election_.AwaitServing(timeout));
    });
  }

  // Creates `requests_`, which runs a coordinator's Commit and LookUp calls.
  // Call this method only for a coordinator, and before Start.
  void TakeRequests(const CoordinatorOptions& options);
  internal::Requests& requests() { return *requests_; }

  // These methods let a coordinator answer the calls of CoordinatorClients.
  // RouteCalls makes the transport deliver those calls to ServeCall, and must
  // be called after Start. OpenDesk must be called at the start of each term.
  // It creates a CallDesk, which passes the clients' calls to that term's
  // Coordinator.
  void RouteCalls();
  void OpenDesk(const Coordinator& role);
  void ServeCall(const std::string& caller, std::string_view call,
                 RoleNetwork::CallDone done);

  absl::StatusOr<internal::Outcome> Request(const internal::RunOptions& options,
                                            std::vector<Branch> branches,
                                            absl::Duration timeout) {
    return Guarded([&] {
      return requests_->Await(options, std::move(branches), timeout);
    });
  }

  // Stops the role. On a thread of the executor, this method gives up after
  // `patience`. Waiting longer could deadlock: the caller may be inside one of
  // the term's callbacks, and the term cannot end until that callback returns.
  bool Stop(absl::Duration patience) {
    if (IsForked()) return false;
    if (!election_.HasStopped() && !network_.executor->MayBlock()) {
      terms_->SkipDrain();
      if (!internal::BlockUpTo<bool>(patience, [this](const auto& done) {
             election_.StopAsync([done] { done(true); });
           }).has_value())
        return false;
    }
    election_.Stop();
    calls_.Close();
    return terms_->is_drained();
  }

  void StopAsync(absl::AnyInvocable<void(bool) &&> done) {
    if (IsForked()) return std::move(done)(false);
    election_.StopAsync([this, reply = std::move(done),
                         keeps_running =
                             network_.executor->KeepRunning()]() mutable {
      network_.executor->Post([tell = std::move(reply), keeps_running,
                               is_drained = terms_->is_drained()]() mutable {
        std::move(tell)(is_drained);
      });
    });
  }

  void Close() {
    Stop(absl::InfiniteDuration());
    if (requests_ != nullptr) requests_->Close();
    if (IsForked()) return;
    // Closing `routed_` makes the handler from RouteCalls refuse further calls.
    // Do not unregister that handler from the transport: a later candidate may
    // have registered its own handler under the same name, and would lose it.
    routed_->Close();
  }

  const RoleNetwork& network() const { return network_; }
  const std::string& name() const { return name_; }
  const internal::Election& election() const { return election_; }

 private:
  std::optional<std::vector<internal::Problem>> FindProblems();
  absl::Status Named(const absl::Status& status) const {
    return status.ok()
               ? status
               : internal::WithContext("role " + internal::Quoted(name_),
                                       internal::Unmarked(status));
  }

  const RoleNetwork network_;
  const std::string name_;
  internal::CallGate calls_;
  // Counts how requests end, over all terms.
  internal::RequestEndings endings_;
  std::unique_ptr<internal::Requests> requests_;  // Null for a participant.
  std::unique_ptr<internal::Terms> terms_;
  internal::Election election_;
  internal::CallIntake intake_{name_, &election_};
  // The transport may deliver a CoordinatorClient's call after this object is
  // destroyed. So the handler that RouteCalls registers uses this object only
  // while `routed_` is open. Close closes `routed_`, and waits for the running
  // handlers.
  const std::shared_ptr<internal::CallGate> routed_ =
      std::make_shared<internal::CallGate>();
  std::optional<internal::Sibling> sibling_;
  internal::Reservation reservation_;  // Reserves `name_` on the transport.
  // The problems of the latest term, for FindProblems.
  std::vector<internal::Problem> problems_of_term_;
};

// Returns the problems to log, or nullopt once this candidate has stopped for
// good. The problems of a term that has ended are still reported, until this
// candidate begins a new term or another process takes the role over.
std::optional<std::vector<internal::Problem>>
ElectedRole::Impl::FindProblems() {
  if (auto current = terms_->Problems()) {
    problems_of_term_ = *std::move(current);
  } else if (election_.IsStandby()) {
    problems_of_term_ = terms_->DescribeStandby().problems;
  }
  std::vector<internal::Problem> problems = problems_of_term_;
  election_.AddProblem(&problems);
  endings_.AddProblem(network_.executor->Now(), &problems);
  if (!election_.Sleep(absl::ZeroDuration())) return std::nullopt;
  return problems;
}

void ElectedRole::Impl::TakeRequests(const CoordinatorOptions& options) {
  internal::Requests::Ports ports = {
      network_.executor,
      network_.transport,
      name_,
      options,
      &endings_,
      [this](absl::FunctionRef<void(Coordinator&)> use) { return With(use); }};
  ports.explain = [this](const std::vector<Branch>& branches,
                         const std::string& cause) {
    const absl::Status health = election_.Health();
    if (!health.ok())
      return internal::JoinCauses(std::string(health.message()), cause);
    return internal::WithRunbookLast(
        cause + SiblingsThatDoNotServe(network_.transport, branches));
  };
  if (election_.options().standby_refuses) {
    ports.check_standby = [this](auto done) {
      election_.RefuseAsStandby(std::move(done));
    };
    ports.standby_poll = election_.options().pause;
  }
  requests_ = std::make_unique<internal::Requests>(std::move(ports));
  election_.Inform(requests_.get());
}

void ElectedRole::Impl::RouteCalls() {
  if (network_.route_calls == nullptr) return;
  network_.route_calls(
      name_,
      [this, gate = routed_](const std::string& caller, const std::string& call,
                             RoleNetwork::CallDone done) {
        const internal::CallGate::Scope entered(gate.get());
        if (!entered) return std::move(done)(StoppedReply());
        ServeCall(caller, call, std::move(done));
      });
}

void ElectedRole::Impl::OpenDesk(const Coordinator& role) {
  intake_.BeginTerm(std::make_shared<internal::CallDesk>(
      role, network_.executor,
      [this](absl::FunctionRef<void(Coordinator&)> use) { With(use); }));
}

void ElectedRole::Impl::ServeCall(const std::string& caller,
                                  std::string_view call,
                                  RoleNetwork::CallDone done) {
  if (IsForked()) return std::move(done)(StoppedReply());
  intake_.Serve(
      caller, call,
      [send = std::move(done)](const internal::RemoteReply& reply) mutable {
        std::move(send)(internal::EncodeReply(reply));
      });
}

// --- ElectedRole -------------------------------------------------------------

ElectedRole::ElectedRole(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
ElectedRole::~ElectedRole() { impl_->Close(); }
bool ElectedRole::Stop() { return impl_->Stop(kWaitOnLoop); }

void ElectedRole::StopAsync(absl::AnyInvocable<void(bool) &&> done) {
  impl_->StopAsync(std::move(done));
}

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

absl::StatusOr<std::unique_ptr<ElectedCoordinator>>
ElectedCoordinator::StartOnOwnLog(RoleNetwork network, std::string name,
                                  ElectedOptions elected,
                                  CoordinatorOptions options) {
  return StartWith(FindNoStore, std::move(network), std::move(name),
                   std::move(elected), std::move(options));
}

absl::StatusOr<std::unique_ptr<ElectedCoordinator>>
ElectedCoordinator::StartWith(StoreFinder find, RoleNetwork network,
                              std::string name, ElectedOptions elected,
                              CoordinatorOptions options) {
  absl::Status status = options.Validate();
  if (options.epoch.has_value()) {
    status.Update(absl::InvalidArgumentError(
        "CoordinatorOptions.epoch is set; leave it unset, since each term "
        "claims the next one"));
  }
  if (!status.ok()) return status;
  auto created = Impl::Create(find, std::move(network), std::move(name),
                              std::move(elected),
                              internal::WithDefaultLog(options).event_log);
  if (!created.ok()) return created.status();
  Impl* const impl = created->get();
  options.event_log = impl->election().events().log_for_terms();
  impl->TakeRequests(options);
  const auto open = [impl, options](LogStore* log) {
    const RoleNetwork& net = impl->network();
    auto role = Coordinator::Open(net.executor, net.transport, log,
                                  impl->name(), options);
    if (role.ok()) impl->OpenDesk(**role);
    return role;
  };
  status = impl->Start(
      internal::NewCoordinatorKind(impl->name(), &impl->election(), open));
  if (!status.ok()) return status;
  impl->RouteCalls();
  return std::unique_ptr<ElectedCoordinator>(
      new ElectedCoordinator(*std::move(created)));
}

CommitResult ElectedCoordinator::Commit(std::string key,
                                        std::vector<Branch> branches,
                                        absl::Duration timeout,
                                        CommitOptions options) {
  return internal::ResultsOf(impl_->Request(
      internal::RunOptions::ForCommit(std::move(key), std::move(options)),
      std::move(branches), timeout));
}

void ElectedCoordinator::CommitAsync(std::string key,
                                     std::vector<Branch> branches,
                                     absl::Duration timeout, CommitDone done,
                                     CommitOptions options) {
  impl_->requests().Run(
      internal::RunOptions::ForCommit(std::move(key), std::move(options)),
      std::move(branches), timeout, internal::PassResultsTo(std::move(done)));
}

absl::StatusOr<std::optional<std::string>> ElectedCoordinator::LookUp(
    const std::string& key, const std::string& participant,
    absl::Duration timeout) {
  return internal::LookUpResultOf(impl_->Request(
      internal::RunOptions::ForLookUp(key), {{participant, ""}}, timeout));
}

void ElectedCoordinator::LookUpAsync(const std::string& key,
                                     const std::string& participant,
                                     absl::Duration timeout, LookUpDone done) {
  impl_->requests().Run(
      internal::RunOptions::ForLookUp(key), {{participant, ""}}, timeout,
      [reply =
           std::move(done)](absl::StatusOr<internal::Outcome> outcome) mutable {
        std::move(reply)(internal::LookUpResultOf(std::move(outcome)));
      });
}

void ElectedCoordinator::ServeCall(const std::string& caller,
                                   std::string_view call,
                                   RoleNetwork::CallDone done) {
  impl_->ServeCall(caller, call, std::move(done));
}

bool ElectedCoordinator::With(absl::FunctionRef<void(Coordinator&)> use) const {
  return impl_->With(use);
}

// --- ElectedParticipant ------------------------------------------------------

absl::StatusOr<std::unique_ptr<ElectedParticipant>>
ElectedParticipant::StartOnOwnLog(RoleNetwork network, std::string name,
                                  Resource* resource, ElectedOptions elected,
                                  ParticipantOptions options) {
  return StartWith(FindNoStore, std::move(network), std::move(name), resource,
                   std::move(elected), options);
}

absl::StatusOr<std::unique_ptr<ElectedParticipant>>
ElectedParticipant::StartWith(StoreFinder find, RoleNetwork network,
                              std::string name, Resource* resource,
                              ElectedOptions elected,
                              ParticipantOptions options) {
  if (resource == nullptr)
    return absl::InvalidArgumentError("resource is null");
  absl::Status status = options.Validate();
  if (!status.ok()) return status;
  auto created = Impl::Create(find, std::move(network), std::move(name),
                              std::move(elected),
                              internal::WithDefaultLog(options).event_log);
  if (!created.ok()) return created.status();
  Impl* const impl = created->get();
  options.event_log = impl->election().events().log_for_terms();
  const auto open = [impl, resource, options](LogStore* log) {
    const RoleNetwork& net = impl->network();
    return internal::ParticipantOpening(net.executor, net.transport, log,
                                        resource, impl->name(), options)
        .Await(impl->election().append_wait());
  };
  status = impl->Start(internal::NewParticipantKind(
      impl->name(), &impl->election(), resource, open));
  if (!status.ok()) return status;
  return std::unique_ptr<ElectedParticipant>(
      new ElectedParticipant(*std::move(created)));
}

bool ElectedParticipant::With(absl::FunctionRef<void(Participant&)> use) const {
  return impl_->With(use);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
