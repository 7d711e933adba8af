// SPDX-License-Identifier: Apache-2.0
//
// Terms: runs the terms of one candidate. When the candidate is elected, Terms
// opens the role, and serves until something ends the term. The elected
// candidate is the *leader*.
//
// Opening the role claims its log, which deposes the earlier leaders.
//
// Thread safety: Run and Check must not overlap; the other methods are
// thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_TERMS_H_
#define TRIVET_SRC_PARTS_ROLES_TERMS_H_

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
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
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/parts/roles/alarm.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/home.h"
#include "src/parts/roles/log_memory.h"
#include "src/parts/roles/resignation.h"
#include "src/parts/roles/resource_probe.h"
#include "src/parts/roles/role_log.h"
#include "src/parts/roles/siblings.h"
#include "src/txn/participant/participant_opening.h"
#include "src/txn/status/describe_pending.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/sum_counters.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The interface through which ElectedRole uses a coordinator or a participant.
class Terms {
 public:
  virtual ~Terms() = default;

  // Runs one term, and returns the reason for its end; see Election::Term.
  virtual absl::Status Run(const OpenedLog& log, const HeldLock* lease) = 0;

  // Returns OK if this candidate could serve. It is called between terms; see
  // Election::Check.
  virtual absl::Status Check() = 0;

  // Fails if the role's resource does not implement Resource::Fence.
  virtual absl::Status CheckFence() const = 0;

  // Makes the term end without waiting for its transactions to finish. If
  // ElectedRole::Stop runs on a thread of the executor, it calls this method,
  // because finishing the transactions would need that thread.
  virtual void SkipDrain() = 0;

  // Returns the counters, summed over all terms.
  virtual TxnCounters Counters() const = 0;

  // Returns the role's status. Between terms, the status comes from
  // DescribeStandby.
  virtual RoleStatus Status() const = 0;

  // Returns the report of a candidate that has no term. The report has
  // `certificate_expiry`, and a warning if this process reaches no peer.
  // Reaching no peer does not fail Check, because the peers may not have
  // started yet.
  virtual RoleReport DescribeStandby() const = 0;

  // Returns the serving role's current problems, for the event log. Returns
  // nullopt between terms.
  virtual std::optional<std::vector<Problem>> Problems() const = 0;

  // Returns false if the candidate has stopped for good, and its last term has
  // left transactions unfinished.
  virtual bool is_drained() const = 0;
};

template <typename Role>
class TermsOf final : public Terms {
 public:
  using Open = std::function<absl::StatusOr<std::unique_ptr<Role>>(LogStore*)>;

  // `resource` is null for a coordinator.
  TermsOf(RoleNetwork network, std::string name, Election* election,
          Resource* resource, Open open)
      : network_(std::move(network)),
        name_(std::move(name)),
        election_(*election),
        resource_(resource),
        open_(std::move(open)),
        tenure_(election->options().lease_ttl) {}

  absl::Status Run(const OpenedLog& log, const HeldLock* lease) override {
    if (absl::Status cut_off = CheckNetwork(); !cut_off.ok()) return cut_off;
    const absl::StatusOr<Home> here = Locate(log);
    if (!here.ok()) return here.status();
    auto home = HomeLog::Check(election_.log(), name_, *here,
                               election_.options().moved_to);
    if (!home.ok()) return home.status();
    const std::unique_ptr<LogStore> watched =
        resource_ == nullptr
            ? memory_->Watch(log.store.get(), election_.append_wait())
            : nullptr;
    is_log_verified_ = watched == nullptr || !watched->IsShared();
    const auto role =
        open_(watched == nullptr ? log.store.get() : watched.get());
    if (absl::IsDataLoss(role.status()) && !here->log.empty()) {
      return absl::DataLossError(WithRunbookLast(absl::StrCat(
          role.status().message(), " (the log is in '", here->log,
          here->data.empty() ? "" : "', the data in '", here->data, "')")));
    }
    const absl::Status status =
        role.ok() ? home->Settle(election_.append_wait()) : role.status();
    return status.ok() ? Serve(role->get(), log, lease) : status;
  }

  absl::Status Check() override {
    if (network_.connect_all != nullptr) network_.connect_all();
    absl::Status status = resource_ == nullptr ? CheckLog() : CheckData();
    status.Update(CheckNotExpired(network_.transport->Diagnose()));
    return status;
  }

  absl::Status CheckFence() const override {
    return resource_ == nullptr ? absl::OkStatus()
                                : CheckHasFence(resource_, name_);
  }

  void SkipDrain() override { skips_drain_ = true; }

  TxnCounters Counters() const override {
    const MutexLock lock(&role_mu_);
    return role_ == nullptr ? earlier_ : Sum(earlier_, role_->Counters());
  }

  RoleStatus Status() const override {
    RoleStatus status;
    if (!With([&](Role& role) { status = role.Status(); }))
      return DescribeStandby().status;
    return status;
  }

  RoleReport DescribeStandby() const override {
    const TransportStatus network = network_.transport->Diagnose();
    RoleReport report;
    report.status.certificate_expiry = network.certificate_expiry;
    if (const absl::Status links = CheckReachesAPeer(network, name_);
        !links.ok()) {
      report.Warn({"standby_cut_off",
                   absl::StrCat("it could not take over: ", links.message()),
                   "", election_.options().lease_ttl / 3});
    }
    return report;
  }

  std::optional<std::vector<Problem>> Problems() const override {
    std::optional<std::vector<Problem>> problems;
    With([&](Role& role) {
      if (role.Health().ok()) problems = RoleAccess::Of(role).TakeProblems();
    });
    return problems;
  }

  bool is_drained() const override { return is_drained_; }

  // Calls `use` with the current term's role. Returns false if no role is
  // available. Several threads may use the role at once, and `use` may call
  // With again.
  bool With(absl::FunctionRef<void(Role&)> use) const {
    Role* role = nullptr;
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

 private:
  // Nothing notifies a role that its log's files were deleted, so the role
  // checks the files at this interval.
  static constexpr absl::Duration kFileCheckInterval = absl::Seconds(1);
  // A wait that must end when the lease is lost sleeps in steps of this length,
  // and checks the lease after each step.
  static constexpr absl::Duration kShortPause = absl::Milliseconds(50);

  // After its term, a coordinator checks that the log still has the last record
  // that the coordinator wrote. If the record is missing, the log has been
  // reverted, and this method marks the log as outdated. Only this process can
  // notice the loss, because the next leader does not know where the log should
  // end.
  absl::Status CheckLog() {
    if (is_log_verified_) return absl::OkStatus();
    const RoleLog& role_log = election_.log();
    absl::Status status = memory_->Verify(
        [&](LogStore::Visitor visit) { return role_log.Read(name_, visit); });
    if (absl::IsDataLoss(status)) {
      const absl::StatusOr<OpenedLog> log =
          role_log.Open(name_, /*create=*/false);
      if (!log.ok()) return log.status();
      const auto skip = [](LogIndex, std::string_view) {
        return absl::OkStatus();
      };
      status = memory_->Watch(log->store.get(), election_.append_wait())
                   ->Claim(0, skip)
                   .status();
    }
    is_log_verified_ = status.ok();
    return status;
  }

  // Checks that a standby's resource has the data that the leader uses. The
  // leader records the id and the location of that data; see home.h. A mismatch
  // may be temporary, because the leader may be about to record a new location.
  // So kDataLoss, which would stop this candidate for good, becomes
  // kFailedPrecondition.
  absl::Status CheckData() const {
    const absl::StatusOr<Resource::Identity> data = resource_->Identify(name_);
    if (absl::IsUnimplemented(data.status())) return absl::OkStatus();
    const absl::Status status =
        data.ok() ? HomeLog::CheckData(election_.log(), name_, *data,
                                       election_.options().moved_to)
                  : WithContext("its resource", data.status());
    return absl::IsDataLoss(status)
               ? absl::FailedPreconditionError(status.message())
               : status;
  }

  // Fails if this process's TLS certificate has expired and the transport
  // cannot connect to some peer. The expiry alone is not an error, because
  // connections that are already open keep working.
  absl::Status CheckNetwork() const {
    const TransportStatus network = network_.transport->Diagnose();
    for (const TransportStatus::Link& link : network.links) {
      if (link.role != name_ && IsCutOff(network, link.role))
        return CheckNotExpired(network);
    }
    return absl::OkStatus();
  }

  absl::Status CheckLinks([[maybe_unused]] const Role& role) const {
    if (network_.connect_all != nullptr) network_.connect_all();
    TransportStatus network = network_.transport->Diagnose();
    absl::Status status = CheckReachesAPeer(network, name_);
    if constexpr (std::is_same_v<Role, Participant>) {
      // A participant needs a connection to a coordinator, and a connection to
      // another participant does not help it. So check again, with only the
      // links to the coordinators that this participant has worked with.
      const auto is_unused = [known =
                                  RoleAccess::KnownTo(role)](const auto& link) {
        return known.count(link.role) == 0;
      };
      auto& links = network.links;
      links.erase(std::remove_if(links.begin(), links.end(), is_unused),
                  links.end());
      status.Update(CheckReachesAPeer(network, name_));
    }
    return status;
  }

  bool HasWaitedLong(const RoleStatus& status) const {
    return std::any_of(status.unfinished.begin(), status.unfinished.end(),
                       [this](const UnfinishedBranch& branch) {
                         return branch.age >= election_.options().lease_ttl / 3;
                       });
  }

  absl::StatusOr<Home> Locate(const OpenedLog& log) const {
    const absl::StatusOr<std::string> place = log.place();
    if (!place.ok()) return place.status();
    if (resource_ == nullptr) return Home{*place};
    const absl::StatusOr<Resource::Identity> data = resource_->Identify(name_);
    if (data.ok()) return Home{*place, data->id, data->place};
    if (absl::IsUnimplemented(data.status())) return Home{*place};
    return WithContext("its resource", data.status());
  }

  static bool IsElected(const HeldLock* lease) {
    return lease == nullptr || !lease->StopRequested();
  }

  absl::Status Serve(Role* role, const OpenedLog& log, const HeldLock* lease) {
    absl::Status deposed =
        absl::UnavailableError("it could not renew its lease");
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
    const bool is_final = !election_.Sleep(absl::ZeroDuration()) ||
                          absl::IsDataLoss(role->Health());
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

  // Returns when the term must end. The result is an error if the resource, the
  // log or the network is the cause.
  absl::Status Watch(Role* role, const OpenedLog& log, const HeldLock* lease,
                     std::weak_ptr<const void> route) {
    const auto ring = [alarm = election_.alarm()] { alarm->Ring(); };
    role->OnStop(ring);
    if (lease != nullptr) lease->OnStop(ring);
    ResourceProbe probe(resource_, election_.options().lease_ttl, Now(), ring);
    const PendingResult<absl::Status> claim_error;
    const auto goes_on_after = [&](absl::Duration pause) {
      return election_.Sleep(pause) && IsElected(lease) && role->Health().ok();
    };
    tenure_.BeginTerm(Now());
    while (goes_on_after(absl::ZeroDuration())) {
      const RoleReport report = RoleAccess::Of(*role);
      LeaderFaults faults;
      faults.log = claim_error.Wait(absl::ZeroDuration())
                       .value_or(election_.log().CheckFilesRemain(name_));
      faults.certificate = CheckNetwork();
      faults.resource = probe.Poll(Now());
      faults.resource_answered = probe.answered();
      faults.apart = Sibling::CheckCoordinatorIsHere(network_.transport);
      faults.obstacle = report.status.obstacle;
      faults.links = CheckLinks(*role);
      election_.SetTrouble(faults.resource);
      const Resignation resignation = DecideResignation(tenure_, faults, Now());
      tenure_ = resignation.tenure;
      if (!resignation.reason.ok()) {
        for (const Problem& problem : report.problems) {
          if (problem.name == kResourceFailing)
            election_.GiveWay(faults.obstacle);
        }
        return resignation.reason;
      }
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

  // Gives the transport a receiver, which is a function that passes incoming
  // messages to `role`. When the transport drops that receiver, the returned
  // pointer expires, and the alarm rings.
  std::weak_ptr<const void> Route(Role* role) {
    const std::shared_ptr<Role> target(
        role,
        [alarm = election_.alarm()](Role* /*unowned*/) { alarm->Ring(); });
    network_.route(name_, [target, gate = receiving_](Envelope envelope) {
      const CallGate::Scope entered(gate.get());
      if (!entered) return;
      target->Receive(std::move(envelope));
    });
    return target;
  }

  bool Drain(Role* role, const HeldLock* lease) {
    const PendingResult<bool> drained;
    role->Drain([done = drained.Callback()] { done(true); });
    const MonotonicTime end = Now() + election_.options().drain_timeout;
    do {
      // Poll HasDrained as well as the callback's result. The callback runs on
      // the executor, and never runs if the executor's event loop has ended.
      if (drained.Wait(std::min(kShortPause, end - Now())).has_value() ||
          RoleAccess::HasDrained(*role))
        return role->Health().ok();
    } while (!skips_drain_ && Now() < end &&
             (lease == nullptr || lease->CheckHeld().ok()));
    return false;
  }

  void Publish(Role* role) {
    const MutexLock lock(&role_mu_);
    admits_users_ = false;
    role_mu_.Await([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(role_mu_) {
      return users_ == 0;
    });
    if (role_ != nullptr) earlier_ = Sum(earlier_, role_->Counters());
    role_ = role;
    admits_users_ = role != nullptr;
  }

  MonotonicTime Now() const { return network_.executor->Now(); }

  const RoleNetwork network_;
  const std::string name_;
  Election& election_;
  Resource* const resource_;
  const Open open_;
  Tenure tenure_;
  std::atomic<bool> is_drained_{true};
  std::atomic<bool> skips_drain_{false};
  // An incoming message reaches the role only while this gate is open. Each
  // term has a new gate, and closes it before the role is destroyed.
  std::shared_ptr<CallGate> receiving_;
  // Only a coordinator uses `memory_` and `is_log_verified_`.
  const std::shared_ptr<LogMemory> memory_ = std::make_shared<LogMemory>();
  // Whether CheckLog has nothing left to check. It becomes false when a term
  // starts on a shared log, which is a log that several processes can open at
  // once. It becomes true when CheckLog has verified the log after that term.
  bool is_log_verified_ = true;

  mutable Mutex role_mu_;
  Role* role_ ABSL_GUARDED_BY(role_mu_) = nullptr;
  bool admits_users_ ABSL_GUARDED_BY(role_mu_) = false;
  // The number of calls of the method With that are using `role_` right now.
  mutable int users_ ABSL_GUARDED_BY(role_mu_) = 0;
  // The counters, summed over the terms that have ended.
  TxnCounters earlier_ ABSL_GUARDED_BY(role_mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_TERMS_H_
