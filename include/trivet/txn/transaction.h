// SPDX-License-Identifier: Apache-2.0
//
// The value types that coordinators and participants share.
//
//   TxnId id = outcome.id;                 // "bank-1#9f3c/3.17"
//   if (outcome.decision == Decision::kCommit) Ship(id.ToString());
//
// Thread safety: values.

#ifndef TRIVET_TXN_TRANSACTION_H_
#define TRIVET_TXN_TRANSACTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Numbers the transactions of one coordinator. `epoch` comes from
// LogStore::Claim, and `sequence` counts from 1 within it. A number is never
// reused, even if its transaction wrote nothing to the log.
struct TxnNumber {
  uint64_t epoch = 0;
  uint64_t sequence = 0;

  friend bool operator==(TxnNumber a, TxnNumber b) {
    return a.epoch == b.epoch && a.sequence == b.sequence;
  }
  friend bool operator!=(TxnNumber a, TxnNumber b) { return !(a == b); }
  friend bool operator<(TxnNumber a, TxnNumber b) {
    return a.epoch != b.epoch ? a.epoch < b.epoch : a.sequence < b.sequence;
  }
  friend bool operator>(TxnNumber a, TxnNumber b) { return b < a; }
  friend bool operator<=(TxnNumber a, TxnNumber b) { return !(b < a); }
  friend bool operator>=(TxnNumber a, TxnNumber b) { return !(a < b); }
  template <typename H>
  friend H AbslHashValue(H h, TxnNumber n) {
    return H::combine(std::move(h), n.epoch, n.sequence);
  }
};

// Identifies a transaction globally.
struct TRIVET_EXPORT TxnId {
  std::string coordinator;  // The coordinator's name, '#', and its log's id.
  TxnNumber number;

  // Convert to and from the form "bank-1#9f3c/3.17". Everything before the last
  // '/' is the coordinator. Parse returns kInvalidArgument for any other form.
  std::string ToString() const;
  static absl::StatusOr<TxnId> Parse(std::string_view text);

  friend bool operator==(const TxnId& a, const TxnId& b) {
    return a.number == b.number && a.coordinator == b.coordinator;
  }
  friend bool operator!=(const TxnId& a, const TxnId& b) { return !(a == b); }
  friend bool operator<(const TxnId& a, const TxnId& b) {
    const int names = a.coordinator.compare(b.coordinator);
    return names != 0 ? names < 0 : a.number < b.number;
  }
  template <typename H>
  friend H AbslHashValue(H h, const TxnId& id) {
    return H::combine(std::move(h), id.coordinator, id.number);
  }
};

// Ties a transaction to the request that it runs for.
struct TxnContext {
  TxnId id;           // Each try of a request has another one.
  std::string key;    // RunOptions::key, or empty.
  std::string trace;  // RunOptions::trace, or empty.
};

// One participant's share of a transaction. `work` is opaque to trivet, at most
// max_work_bytes long, and must fit into one envelope of the transport.
struct Branch {
  std::string participant;
  std::string work;
};

// A resource's answer to Prepare.
struct Vote {
  enum Kind {
    kYes,       // Prepared: will commit or abort on demand, even after a crash.
    kNo,        // Will not commit. The transaction aborts.
    kReadOnly,  // Changed nothing and does not need the decision.
  };
  static constexpr size_t kReasonBytesMax = 256;  // Longer ones are truncated.

  Kind kind = kNo;
  std::string reason;  // Explains a kNo; becomes Outcome::reason.

  // With kYes or kReadOnly: becomes an entry of Outcome::results. If the work
  // and the result together exceed max_work_bytes, the transaction aborts.
  std::string result;

  // With kNo: the work itself was rejected, so a retry would not help.
  bool is_refusal = false;

  // With any other kNo: tells RunOnce when to try again.
  enum Obstacle {
    kNoObstacle,
    kOverload,  // Too many branches wait. Send fewer at a time.
    kHeldRow,   // Something outside of the service holds a lock. Pause.
    // Another branch has a row or the request key, so the resource has not
    // failed. The coordinator sees kNoObstacle, and RunOnce retries soon.
    kConflict,
  };
  Obstacle obstacle = kNoObstacle;

  Vote() = default;
  Vote(Kind k, std::string why = {}) : kind(k), reason(std::move(why)) {}
};

enum class Decision { kCommit, kAbort };

// Why an aborted transaction may succeed if it is run again from its start.
enum class RetryCause {
  kNone,  // It did not abort, or no such cause is known.
  kSerializationFailure,
  kDeadlock,
  kLockTimeout,
  kUnavailable,  // A database was unreachable or too slow. Pause first.
};

// The result of a transaction. It commits only if every participant voted yes
// or read-only.
struct TRIVET_EXPORT Outcome {
  // OK only for a commit. Otherwise the message has the reason, and the code
  // says what to do:
  //   kFailedPrecondition  It was refused, and a retry would not help.
  //   kAlreadyExists       Its request key has committed with other branches.
  //   kAborted             It was rolled back. Run it again from its start.
  //   kUnknown             It may have committed. Ask OutcomeOf(id), or repeat
  //                        it with the same request key.
  absl::Status ToStatus() const;

  TxnId id;
  // nullopt if the log failed while writing the decision. Reopen the
  // coordinator and call OutcomeOf(id).
  std::optional<Decision> decision;
  // Why it did not commit: a no vote's reason, or the coordinator's own.
  std::string reason;
  // Set by DatabaseTransaction. A Coordinator leaves it at kNone.
  RetryCause retry_cause = RetryCause::kNone;

  // After a Coordinator's commit: each branch's Vote::result, in the order of
  // the branches. The coordinator does not log them; see RunOptions::key.
  std::vector<std::string> results = {};
  // After an abort: whether it was a refusal; see Vote::is_refusal. In a
  // DatabaseTransaction, a violated constraint is one.
  bool is_refusal = false;
  // The participant whose no vote gave `reason`, if there is one.
  std::string no_voter = {};
  // Whether an earlier transaction has committed the request key, so that this
  // one changed nothing. After a commit, that one had the same branches. After
  // a refusal, it had other work or other participants.
  bool key_has_committed = false;
  Vote::Obstacle obstacle = Vote::kNoObstacle;  // Of that no vote.
};

TRIVET_NAMESPACE_END
}  // namespace trivet

// Lets a TxnId be the key of an unordered container.
template <>
struct std::hash<trivet::TxnId> {
  std::size_t operator()(const trivet::TxnId& id) const {
    const std::hash<uint64_t> number;
    return std::hash<std::string>()(id.coordinator) ^
           number(id.number.epoch * 0x9E3779B97F4A7C15 + id.number.sequence);
  }
};

#endif  // TRIVET_TXN_TRANSACTION_H_
