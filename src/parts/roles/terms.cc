// SPDX-License-Identifier: Apache-2.0

#include "src/parts/roles/terms.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/runbooks.h"
#include "src/internal/wait.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/home.h"
#include "src/parts/roles/open_role.h"
#include "src/parts/roles/resignation.h"
#include "src/parts/roles/resource_probe.h"
#include "src/parts/roles/role_format.h"
#include "src/parts/roles/role_kind.h"
#include "src/parts/roles/role_log.h"
#include "src/parts/roles/siblings.h"
#include "src/txn/status/describe_pending.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/sum_counters.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Nothing notifies a role that its log's files were deleted, so the role
// checks the files at this interval.
constexpr absl::Duration kFileCheckInterval = absl::Seconds(1);
// A wait that must end when the lease is lost sleeps in steps of this length,
// and checks the lease after each step.
constexpr absl::Duration kShortPause = absl::Milliseconds(50);

bool IsElected(const HeldLock* lease) {
  return lease == nullptr || !lease->StopRequested();
}

}  // namespace

Terms::Terms(RoleNetwork network, std::string name, Election* election,
             std::unique_ptr<RoleKind> kind)
    : network_(std::move(network)),
      name_(std::move(name)),
      election_(*election),
      kind_(std::move(kind)),
      tenure_(election->options().lease_ttl) {}

// --- A term ------------------------------------------------------------------

absl::Status Terms::Run(const OpenedLog& log, const HeldLock* lease) {
  if (absl::Status cut_off = CheckCertificate(); !cut_off.ok()) return cut_off;
  const absl::StatusOr<std::string> place = log.place();
  if (!place.ok()) return place.status();
  const absl::StatusOr<Home> here = kind_->Locate(*place);
  if (!here.ok()) return here.status();
  auto home = HomeLog::Check(election_.log(), name_, *here,
                             election_.options().moved_to);
  if (!home.ok()) return home.status();
  const auto role = kind_->Open(log.store.get());
  if (absl::IsDataLoss(role.status()) && !here->log.empty()) {
    return absl::DataLossError(WithRunbookLast(absl::StrCat(
        role.status().message(), " (the log is in '", here->log,
        here->data.empty() ? "" : "', the data in '", here->data, "')")));
  }
  const absl::Status status =
      role.ok() ? home->Settle(election_.append_wait()) : role.status();
  return status.ok() ? Serve(role->get(), log, lease) : status;
}

absl::Status Terms::Serve(OpenRole* role, const OpenedLog& log,
                          const HeldLock* lease) {
  absl::Status deposed = absl::UnavailableError("it could not renew its lease");
  // The lease is checked after the log was claimed. If the lease is still
  // held, the next holder will claim the log later than this process did, and
  // therefore gets a higher epoch.
  if (!IsElected(lease)) return deposed;
  Publish(role);
  receiving_ = std::make_shared<CallGate>();
  std::weak_ptr<const void> route = Route(role);
  election_.SetServing(true);
  const absl::Status fault = Watch(role, log, lease, std::move(route));
  election_.SetServing(false);
  const bool is_drained = Drain(role, lease);
  const bool is_stopping = !election_.Sleep(absl::ZeroDuration());
  const bool is_final = is_stopping || absl::IsDataLoss(role->Health());
  is_drained_ = is_drained || !is_final;
  network_.route(name_, nullptr);
  receiving_->Close();
  Publish(nullptr);
  absl::Status end = role->Health();
  end.Update(fault);
  end.Update(deposed);
  election_.LogEndOfTerm(end);
  return end;
}

// Lets With use `role`, once the users of the previous role have returned.
void Terms::Publish(OpenRole* role) {
  const MutexLock lock(&role_mu_);
  admits_users_ = false;
  role_mu_.Await(
      [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(role_mu_) { return users_ == 0; });
  if (role_ != nullptr) earlier_ = Sum(earlier_, role_->Counters());
  role_ = role;
  admits_users_ = role != nullptr;
}

// Gives the transport a receiver, which is a function that passes incoming
// messages to `role`. When the transport drops that receiver, the returned
// pointer expires, and the alarm rings.
std::weak_ptr<const void> Terms::Route(OpenRole* role) {
  const std::shared_ptr<OpenRole> target(
      role,
      [alarm = election_.alarm()](OpenRole* /*unowned*/) { alarm->Ring(); });
  network_.route(name_, [target, gate = receiving_](Envelope envelope) {
    const CallGate::Scope entered(gate.get());
    if (!entered) return;
    target->Receive(std::move(envelope));
  });
  return target;
}

// Returns when the term must end. The result is an error if the resource, the
// log or the network is the cause.
absl::Status Terms::Watch(OpenRole* role, const OpenedLog& log,
                          const HeldLock* lease,
                          std::weak_ptr<const void> route) {
  const auto ring = [alarm = election_.alarm()] { alarm->Ring(); };
  role->OnStop(ring);
  if (lease != nullptr) lease->OnStop(ring);
  ResourceProbe probe(kind_->resource(), election_.options().lease_ttl, Now(),
                      ring);
  const PendingResult<absl::Status> claim_error;
  const auto goes_on_after = [&](absl::Duration pause) {
    return election_.Sleep(pause) && IsElected(lease) && role->Health().ok();
  };
  tenure_.BeginTerm(Now());
  while (goes_on_after(absl::ZeroDuration())) {
    const RoleReport report = role->Report();
    const absl::Status log_fault =
        claim_error.Wait(absl::ZeroDuration())
            .value_or(election_.log().CheckFilesRemain(name_));
    absl::Status reason = ReviewFaults(*role, report, log_fault, &probe);
    if (!reason.ok()) return reason;
    // An operator's `trivet txn` command may claim the log, in order to
    // finish a stuck transaction. A role that is only waiting for that
    // transaction writes nothing to the log, and would not notice that it is
    // deposed. So after a long wait, the role asks the log whether another
    // process has claimed it.
    if (log.probe != nullptr && HasWaitedLong(report.status)) {
      log.probe([ring, fail = claim_error.Callback()](
                    const absl::StatusOr<LogIndex>& index) {
        if (index.ok()) return;
        fail(index.status());
        ring();
      });
    }
    // If `route` has expired, the transport no longer delivers this role's
    // messages here. Another candidate on the same transport has registered
    // or unregistered under the role's name, so one of the two candidates
    // must be deposed. Pause before registering again, so that the deposed
    // candidate has time to end its term.
    if (route.expired()) {
      if (!goes_on_after(kShortPause)) break;
      route = Route(role);
    }
    election_.alarm()->Wait(std::min(probe.NextPoll() - Now(),
                                     election_.log().is_shared()
                                         ? election_.options().lease_ttl / 3
                                         : kFileCheckInterval));
  }
  return absl::OkStatus();
}

// Returns whether the role has finished its transactions in time.
bool Terms::Drain(OpenRole* role, const HeldLock* lease) {
  const PendingResult<bool> drained;
  role->Drain([done = drained.Callback()] { done(true); });
  const MonotonicTime end = Now() + election_.options().drain_timeout;
  do {
    // Poll HasDrained as well as the callback's result. The callback runs on
    // the executor, and never runs if the executor's event loop has ended.
    if (drained.Wait(std::min(kShortPause, end - Now())).has_value() ||
        role->HasDrained())
      return role->Health().ok();
  } while (!skips_drain_ && Now() < end &&
           (lease == nullptr || lease->CheckHeld().ok()));
  return false;
}

// --- Faults ------------------------------------------------------------------

// Collects the leader's faults, and passes them on to the election's health and
// to `tenure_`. Returns the reason to resign, or OK if the term goes on.
absl::Status Terms::ReviewFaults(const OpenRole& role, const RoleReport& report,
                                 const absl::Status& log_fault,
                                 ResourceProbe* probe) {
  LeaderFaults faults;
  faults.log = log_fault;
  faults.certificate = CheckCertificate();
  faults.resource = probe->Poll(Now());
  faults.resource_answered = probe->answered();
  faults.apart = Sibling::CheckCoordinatorIsHere(network_.transport);
  faults.obstacle = report.status.obstacle;
  faults.links = CheckLinks(role);
  election_.SetTrouble(faults.resource);
  const Resignation resignation = DecideResignation(tenure_, faults, Now());
  tenure_ = resignation.tenure;
  if (resignation.reason.ok()) return absl::OkStatus();
  for (const Problem& problem : report.problems) {
    if (problem.name == kResourceFailing) election_.GiveWay(faults.obstacle);
  }
  return resignation.reason;
}

absl::Status Terms::Check() {
  if (network_.connect_all != nullptr) network_.connect_all();
  absl::Status status = kind_->CheckState();
  status.Update(CheckNotExpired(network_.transport->Diagnose()));
  return status;
}

// Fails if this process's TLS certificate has expired and the transport
// cannot connect to some peer. The expiry alone is not an error, because
// connections that are already open keep working.
absl::Status Terms::CheckCertificate() const {
  const TransportStatus network = network_.transport->Diagnose();
  for (const TransportStatus::Link& link : network.links) {
    if (link.role != name_ && IsCutOff(network, link.role))
      return CheckNotExpired(network);
  }
  return absl::OkStatus();
}

absl::Status Terms::CheckLinks(const OpenRole& role) const {
  if (network_.connect_all != nullptr) network_.connect_all();
  const TransportStatus network = network_.transport->Diagnose();
  absl::Status status = CheckReachesAPeer(network, name_);
  status.Update(kind_->CheckNeededLinks(role, network));
  return status;
}

bool Terms::HasWaitedLong(const RoleStatus& status) const {
  return std::any_of(status.unfinished.begin(), status.unfinished.end(),
                     [this](const UnfinishedBranch& branch) {
                       return branch.age >= election_.options().lease_ttl / 3;
                     });
}

// --- For other threads -------------------------------------------------------

bool Terms::With(absl::FunctionRef<void(OpenRole&)> use) const {
  OpenRole* role = nullptr;
  {
    const MutexLock lock(&role_mu_);
    if (!admits_users_) return false;
    role = role_;
    ++users_;
  }
  const absl::Cleanup leave = [this] {
    const MutexLock lock(&role_mu_);
    --users_;
  };
  use(*role);
  return true;
}

TxnCounters Terms::Counters() const {
  const MutexLock lock(&role_mu_);
  return role_ == nullptr ? earlier_ : Sum(earlier_, role_->Counters());
}

RoleStatus Terms::Status() const {
  RoleStatus status;
  if (!With([&](OpenRole& role) { status = role.Status(); }))
    return DescribeStandby().status;
  return status;
}

RoleReport Terms::DescribeStandby() const {
  const TransportStatus network = network_.transport->Diagnose();
  RoleReport report;
  report.status.certificate_expiry = network.certificate_expiry;
  if (const absl::Status links = CheckReachesAPeer(network, name_);
      !links.ok()) {
    report.Warn({"standby_cut_off",
                 absl::StrCat("it could not take over: ", links.message()), "",
                 election_.options().lease_ttl / 3});
  }
  return report;
}

std::optional<std::vector<Problem>> Terms::Problems() const {
  std::optional<std::vector<Problem>> problems;
  With([&](OpenRole& role) {
    if (role.Health().ok()) problems = role.Report().TakeProblems();
  });
  return problems;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
