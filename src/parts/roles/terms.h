// SPDX-License-Identifier: Apache-2.0
//
// Terms: runs the terms of one candidate. When the candidate is elected, Terms
// opens the role, and serves until something ends the term. The elected
// candidate is the *leader*.
//
// Opening the role claims its log, which deposes the earlier leaders. All that
// differs between a coordinator and a participant is in RoleKind.
//
// Thread safety: Run and Check must not overlap; the other methods are
// thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_TERMS_H_
#define TRIVET_SRC_PARTS_ROLES_TERMS_H_

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/open_role.h"
#include "src/parts/roles/resignation.h"
#include "src/parts/roles/resource_probe.h"
#include "src/parts/roles/role_kind.h"
#include "src/parts/roles/role_log.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Terms {
 public:
  // `election` must outlive this object.
  Terms(RoleNetwork network, std::string name, Election* election,
        std::unique_ptr<RoleKind> kind);

  // Runs one term, and returns the reason for its end; see Election::Term.
  absl::Status Run(const OpenedLog& log, const HeldLock* lease);

  // Returns OK if this candidate could serve. It is called between terms; see
  // Election::Check.
  absl::Status Check();

  // Makes the term end without waiting for its transactions to finish. If
  // ElectedRole::Stop runs on a thread of the executor, it calls this method,
  // because finishing the transactions would need that thread.
  void SkipDrain() { skips_drain_ = true; }

  // Returns the counters, summed over all terms.
  TxnCounters Counters() const;

  // Returns the role's status. Between terms, the status comes from
  // DescribeStandby.
  RoleStatus Status() const;

  // Returns the report of a candidate that has no term. The report has
  // `certificate_expiry`, and a warning if this process reaches no peer.
  // Reaching no peer does not fail Check, because the peers may not have
  // started yet.
  RoleReport DescribeStandby() const;

  // Returns the serving role's current problems, for the event log. Returns
  // nullopt between terms.
  std::optional<std::vector<Problem>> Problems() const;

  // Returns false if the candidate's final stop has ended a term, and has left
  // transactions unfinished. What a lost term leaves is the successor's work.
  bool is_drained() const { return is_drained_; }

  const RoleKind& kind() const { return *kind_; }

  // Calls `use` with the current term's role. Returns false if no role is
  // available. Several threads may use the role at once, and `use` may call
  // With again.
  bool With(absl::FunctionRef<void(OpenRole&)> use) const;

 private:
  // These are the steps of a term. Serve takes the other steps in turn.
  absl::Status Serve(OpenRole* role, const OpenedLog& log,
                     const HeldLock* lease);
  void Publish(OpenRole* role);
  std::weak_ptr<const void> Route(OpenRole* role);
  absl::Status Watch(OpenRole* role, const OpenedLog& log,
                     const HeldLock* lease, std::weak_ptr<const void> route);
  bool Drain(OpenRole* role, const HeldLock* lease);

  absl::Status ReviewFaults(const OpenRole& role, const RoleReport& report,
                            const absl::Status& log_fault,
                            ResourceProbe* probe);
  absl::Status CheckCertificate() const;
  absl::Status CheckLinks(const OpenRole& role) const;
  bool HasWaitedLong(const RoleStatus& status) const;
  MonotonicTime Now() const { return network_.executor->Now(); }

  const RoleNetwork network_;
  const std::string name_;
  Election& election_;
  const std::unique_ptr<RoleKind> kind_;
  Tenure tenure_;
  std::atomic<bool> is_drained_{true};
  std::atomic<bool> skips_drain_{false};
  // An incoming message reaches the role only while this gate is open. Each
  // term has a new gate, and closes it before the role is destroyed.
  std::shared_ptr<CallGate> receiving_;

  mutable Mutex role_mu_;
  OpenRole* role_ ABSL_GUARDED_BY(role_mu_) = nullptr;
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
