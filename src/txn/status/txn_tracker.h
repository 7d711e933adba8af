// SPDX-License-Identifier: Apache-2.0
//
// TxnTracker: reports the steps of a role's transactions to its TxnObserver,
// and to its log at the level "debug".
//
// Thread safety: thread-compatible. The role calls it from its callbacks, which
// run one at a time.

#ifndef TRIVET_SRC_TXN_STATUS_TXN_TRACKER_H_
#define TRIVET_SRC_TXN_STATUS_TXN_TRACKER_H_

#include <map>
#include <string>
#include <utility>

#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A participant reports its steps in the same type as a coordinator, but leaves
// the fields `number` and `participant` unused.
using TxnStep = CoordinatorMachine::Observed;

class TxnTracker {
 public:
  // Either pointer may be null.
  TxnTracker(std::string role, TxnObserver* observer, const EventLog* log)
      : role_(std::move(role)),
        observer_(observer == nullptr ? &ignores_all_ : observer),
        log_(log != nullptr && log->Accepts(LogEvent::Level::kDebug)
                 ? log
                 : nullptr) {}
  TxnTracker(const TxnTracker&) = delete;
  TxnTracker& operator=(const TxnTracker&) = delete;

  // Whether an observer or a debug log receives the steps. Thread-safe.
  bool is_on() const { return observer_ != &ignores_all_ || log_ != nullptr; }

  // Ignores a transaction that has not begun here, and a repeated decision.
  void Report(MonotonicTime now, const TxnId& id,
              const std::string& participant, const TxnStep& step);

  void EndAll(MonotonicTime now);

 private:
  struct Open {
    ObservedTxn txn;
    MonotonicTime began;
    bool is_decided = false;
  };

  void Log(const char* name, const ObservedTxn& txn,
           const std::string& what) const;

  const std::string role_;
  TxnObserver ignores_all_;
  TxnObserver* const observer_;
  const EventLog* const log_;
  std::map<TxnId, Open> open_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_TXN_TRACKER_H_
