// SPDX-License-Identifier: Apache-2.0
//
// AuditRound: after a restart, holds back the coordinator's presumed aborts for
// transactions of earlier epochs, until the participants have audited the log
// (CO-37). If the log has lost a commit, a participant that has applied that
// commit stops the coordinator (CO-35), before the coordinator aborts the
// commit's other branches.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_AUDIT_AUDIT_ROUND_H_
#define TRIVET_SRC_TXN_AUDIT_AUDIT_ROUND_H_

#include <set>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/txn/assumptions.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class AuditRound {
 public:
  using Inquiries = std::set<std::pair<PeerId, TxnNumber>>;

  // `participants` are those with a commit in the recovered log.
  explicit AuditRound(const std::vector<PeerId>& participants)
      : awaited_(participants.begin(), participants.end()) {}

  // Holds an inquiry back if an audit is still awaited, and returns whether it
  // did. The first inquiry that is held begins the round.
  bool Hold(PeerId from, TxnNumber number, MonotonicTime now) {
    if (awaited_.empty()) return false;
    if (held_.empty()) due_ = began_ = now;
    held_.emplace(from, number);
    return true;
  }

  // The participant has asked for a statement, so it is about to audit.
  void NoteAuditBegun(PeerId participant) {
    if (!held_.empty()) auditing_.insert(participant);
  }
  void NoteAuditPassed(PeerId participant) { awaited_.erase(participant); }

  // Returns the participants that must be asked for an audit now. Stops waiting
  // for participants whose time is up.
  std::set<PeerId> Advance(MonotonicTime now) {
    if (held_.empty() || now < due_) return {};
    due_ = now + kSilentAuditWait / 4;
    std::set<PeerId> left;
    for (const PeerId participant : awaited_) {
      const bool is_alive = auditing_.count(participant) > 0;
      if (now - began_ < (is_alive ? kAuditWaitMax : kSilentAuditWait))
        left.insert(participant);
    }
    return awaited_ = std::move(left);
  }

  // Returns the held inquiries once the round is over.
  Inquiries TakeIfOver() {
    return awaited_.empty() ? std::exchange(held_, {}) : Inquiries();
  }

  bool is_running() const { return !held_.empty(); }
  MonotonicTime next_wakeup() const {
    return is_running() ? due_ : MonotonicTime::InfiniteFuture();
  }

 private:
  std::set<PeerId> awaited_;
  std::set<PeerId> auditing_;
  Inquiries held_;
  MonotonicTime began_;
  MonotonicTime due_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_AUDIT_ROUND_H_
