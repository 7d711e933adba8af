// SPDX-License-Identifier: Apache-2.0
//
// Auditor: when a participant with markers audits one coordinator.
//
//   due --> asked for a statement --> running in the resource --> idle
//            (again, with backoff)
//                 ^
//                 '--> checking the last commit, if no statement comes
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_AUDITOR_H_
#define TRIVET_SRC_TXN_AUDITOR_H_

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Auditor {
  enum class Phase { kIdle, kAsked, kRunning, kWaiving, kChecking };

  // After as many, the coordinator counts as silent.
  static constexpr uint32_t kAsksWithoutAnswer = 5;

  bool IsInResource() const {
    return phase != Phase::kIdle && phase != Phase::kAsked;
  }

  // Schedules an audit whose statement is requested from now on.
  void Want(MonotonicTime when) {
    MonotonicTime& at = phase == Phase::kIdle ? due : due_afterwards;
    at = std::min(at, when);
  }

  Phase phase = Phase::kIdle;
  // Idle: when to ask. Asked: when to ask again.
  MonotonicTime due = MonotonicTime::InfiniteFuture();
  MonotonicTime due_afterwards = MonotonicTime::InfiniteFuture();
  MonotonicTime asked_at = MonotonicTime::InfinitePast();
  uint32_t asks = 0;   // Since the last statement.
  uint32_t tries = 0;  // Since the last conclusive audit.

  bool has_passed = false;   // In this term, since the last unrecorded branch.
  bool is_outrun = false;    // Such a branch appeared during this audit.
  bool may_advance = false;  // A scan has come since the last audit.
  TxnNumber seen;            // See AuditResult.
  std::optional<TxnNumber> stated_next;  // Of the running audit's statement.
  absl::Status error;                    // Of the last call of the resource.

  // The commit that was applied last. It stands in for a missing count.
  std::optional<TxnNumber> last_commit;

  std::optional<TxnNumber> waiver;  // Verdicts below it wait for their waiver.
  TxnNumber waived;                 // The last one that the resource was given.

  // They wait until an audit has passed.
  absl::btree_map<TxnNumber, PrepareRequest> requests;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDITOR_H_
