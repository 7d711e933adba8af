// SPDX-License-Identifier: Apache-2.0
//
// The value types that the coordinators and participants of two-phase commits
// share. src/manual/concepts/two-phase-commit.md explains the terms.
//
//   TxnId id = outcome.id;                 // "bank-1#9f3c/3.17"
//   if (outcome.decision == Decision::kCommit) Ship(id.ToString());
//
// Thread safety: all types are plain values, and so thread-compatible.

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
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Numbers the transactions of one coordinator. `epoch` rises each time a
// process opens the coordinator's log (LogStore::Claim), and `sequence` counts
// from 1 within each epoch. A number is never reused, even if its transaction
// wrote nothing to the log.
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
  // The size limit of `coordinator`, which may contain any bytes. Both parts of
  // `number` stay below 2^63, so ToString() returns at most 552 bytes.
  static constexpr size_t kCoordinatorBytesMax = 512;

  std::string coordinator;  // The coordinator's name, '#', and its log's id.
  TxnNumber number;

  // Returns the id in the form "bank-1#9f3c/3.17". Everything before the last
  // '/' is the coordinator.
  std::string ToString() const;

  // Parses the result of ToString. Returns kInvalidArgument for any other form.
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

// Links a transaction to the caller's request. A request may need several
// transactions, one for each try.
struct TxnContext {
  TxnId id;           // Each try of a request has a new id.
  std::string key;    // RunOptions::key, or empty.
  std::string trace;  // RunOptions::trace, or empty.
};

// One participant's part of a transaction. `work` is its payload, which trivet
// does not interpret. The payload must not exceed the option max_work_bytes of
// the coordinator or the participant, and must fit into one message of the
// transport.
struct Branch {
  std::string participant;
  std::string work;
};

// The timeout, the idempotency key, the trace and the line of one transaction.
struct RunOptions {
  // Overrides CoordinatorOptions::prepare_timeout for this transaction.
  std::optional<absl::Duration> prepare_timeout = std::nullopt;

  // The size limit of `key` and of `line`.
  static constexpr size_t kKeyBytesMax = 256;

  // The idempotency key, which makes a retry safe after any crash. Of all
  // transactions with one key, at most one takes effect. Every other
  // transaction with that key changes nothing. It either aborts, or reports a
  // commit with the results of the transaction that took effect.
  //
  // Repeat a key only with the same branches, and only while the resources
  // remember the key. Every resource must implement Resource::PrepareOnce.
  // Empty means no key.
  std::string key = {};

  // If true, the transaction runs no work. It only looks up `key` with each
  // participant's Resource::FindKey. If all participants have the key, the
  // Outcome is a commit with the stored results. If any participant lacks the
  // key, the Outcome is an abort with `is_refusal` set and the reason
  // kKeyNotFound.
  bool is_look_up = false;
  static constexpr char kKeyNotFound[] = "the key has not committed";

  // The size limit of `trace`.
  static constexpr size_t kTraceBytesMax = 1024;

  // Any text that helps to follow the request, such as a W3C traceparent. The
  // trace is passed on to TxnObserver, SqlSession::context and TraceOfBranch.
  // It is neither stored nor compared, so a request may be repeated with the
  // same key and a different trace.
  std::string trace = {};

  // Names a queue for requests that compete for a hot row, such as "item 42".
  // The RunOnce methods of one coordinator run two requests of a line at a
  // time, in order of arrival. Later requests may overtake a slow or failing
  // one. A waiting request holds no connection or lock, and fails with
  // kResourceExhausted if too little of its timeout is left.
  //
  // Up to kKeyBytesMax bytes; empty means no line. It is neither stored nor
  // compared. A single Run ignores it.
  std::string line = {};
};

// A resource's answer to Resource::Prepare.
struct Vote {
  enum Kind {
    kYes,       // Prepared: will commit or abort on demand, even after a crash.
    kNo,        // Will not commit. The transaction aborts.
    kReadOnly,  // Changed nothing and does not need the decision.
  };
  // The size limits of `reason`, which is truncated if it is longer. The limit
  // is kRefusalBytesMax for a refusal (see `is_refusal`), and kReasonBytesMax
  // for any other vote. If a refusal's reason was truncated, it ends with a
  // note that says so.
  static constexpr size_t kReasonBytesMax = 256;
  static constexpr size_t kRefusalBytesMax = 16384;

  Kind kind = kNo;
  std::string reason;  // Explains a kNo; becomes Outcome::reason.

  // The result of the work, for a kYes or kReadOnly vote. It becomes an entry
  // of Outcome::results. If the work and the result together exceed
  // ParticipantOptions::max_work_bytes, the transaction aborts.
  std::string result;

  // Set this on a kNo vote to make it a *refusal*: the work itself was
  // rejected, so a retry would not help.
  bool is_refusal = false;

  // The cause of a kNo vote that is not a refusal. A coordinator's RunOnce
  // methods retry a request automatically, and use the cause to decide when to
  // retry.
  enum Obstacle {
    kNoObstacle,
    // Too many branches are waiting for the resource. The coordinator should
    // send fewer at a time.
    kOverload,
    // A program outside of the service has locked a row. The coordinator should
    // pause before it retries.
    kHeldRow,
    // Another branch has locked a row or the idempotency key. The participant
    // does not take such a vote as a sign that the resource is failing. It
    // sends the vote to the coordinator with kNoObstacle, so RunOnce retries
    // soon.
    kConflict,
    // Only the participant sets this value, never the resource. The resource
    // has refused the work, but it still lacks the changes of an earlier
    // commit, for which Resource::Apply keeps failing. Those changes might make
    // the work acceptable, so the participant sends a no vote that is not a
    // refusal.
    kFailingCommit,
  };
  Obstacle obstacle = kNoObstacle;

  // For a refusal, the code that Outcome::RefusalStatus returns. kOk is treated
  // as kFailedPrecondition.
  absl::StatusCode refusal_code = absl::StatusCode::kFailedPrecondition;

  Vote() = default;
  Vote(Kind k, std::string why = {}) : kind(k), reason(std::move(why)) {}
};

enum class Decision { kCommit, kAbort };

// The temporary problem that has aborted a transaction. After such a problem,
// the transaction may succeed if it is run again from its start.
enum class RetryCause {
  // The transaction did not abort, or none of the causes below is known to
  // apply.
  kNone,
  kSerializationFailure,
  kDeadlock,
  kLockTimeout,
  // A database was unreachable or too slow. Wait before you retry.
  kUnavailable,
};

// The result of a transaction. It commits only if every participant voted yes
// or read-only. If you get an Outcome, check it: the call's OK status does not
// mean a commit.
struct TRIVET_EXPORT Outcome {
  // Returns OK only for a commit. Otherwise the error's message has the reason,
  // and its code says what to do:
  //   kFailedPrecondition  The work was refused, and a retry would not help.
  //   kAlreadyExists       An earlier transaction with other branches has
  //                        committed under the same idempotency key.
  //   kAborted             The transaction was rolled back. Run it again from
  //                        its start.
  //   kUnknown             The transaction may have committed. Call
  //                        Coordinator::OutcomeOf(id), or repeat the
  //                        transaction with the same idempotency key.
  absl::Status ToStatus() const;

  // After a refusal, returns the error with which the resource rejected the
  // work: `refusal_code`, with `reason` as the message. Unlike ToStatus, this
  // method changes neither the code nor the message. After any other outcome,
  // returns OK.
  absl::Status RefusalStatus() const;

  TxnId id;
  // The decision. It is nullopt if the log failed while writing the decision.
  // In that case, reopen the coordinator and call OutcomeOf(id).
  std::optional<Decision> decision;
  // Why the transaction did not commit. The text comes from a participant's no
  // vote, or from the coordinator.
  std::string reason;
  // Whether a retry may help after an abort. Only DatabaseTransaction, which
  // commits across databases without a Coordinator, sets this field. A
  // Coordinator leaves it at kNone.
  RetryCause retry_cause = RetryCause::kNone;

  // After a Coordinator's commit: each branch's Vote::result, in the order of
  // the branches. The coordinator does not log the results. To get them again
  // after a crash, set RunOptions::key, and repeat the transaction with the
  // same key.
  std::vector<std::string> results = {};
  // True if the transaction has aborted because of a refusal; see
  // Vote::is_refusal. In a DatabaseTransaction, a violated constraint is a
  // refusal.
  bool is_refusal = false;
  // The participant whose no vote gave `reason`, if there is one.
  std::string no_voter = {};
  // Whether an earlier transaction with the same idempotency key has committed,
  // so that this transaction changed nothing. If this Outcome is a commit, the
  // earlier transaction had the same branches. If this Outcome is a refusal,
  // the earlier transaction had other work or other participants. The earlier
  // transaction can be a try of the same call, whose result was lost in a
  // failover.
  bool key_has_committed = false;
  // The Vote::obstacle of the no vote from `no_voter`.
  Vote::Obstacle obstacle = Vote::kNoObstacle;
  // The Vote::refusal_code of the no vote from `no_voter`.
  absl::StatusCode refusal_code = absl::StatusCode::kFailedPrecondition;
  // After a timeout: the participants whose votes were missing.
  std::vector<std::string> silent = {};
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
