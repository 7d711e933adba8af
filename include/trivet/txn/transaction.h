// SPDX-License-Identifier: Apache-2.0
//
// The value types that the coordinators and participants of two-phase commits
// share. src/manual/concepts/two-phase-commit.md explains the terms.
//
//   const CommitResult result = bank.Commit(key, branches, timeout);
//   if (result.ok()) Ship(key);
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

#include "absl/functional/any_invocable.h"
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
  std::string key;    // The idempotency key, or empty.
  std::string trace;  // CommitOptions::trace, or empty.
};

// One participant's part of a transaction. `work` is its payload, which trivet
// does not interpret. The payload must not exceed the option max_work_bytes of
// the coordinator or the participant, and must fit into one message of the
// transport.
struct Branch {
  std::string participant;
  std::string work;
};

// The result of Commit and CommitAsync, on every class that has them. It holds
// each branch's Vote::result, in the order of the branches.
//
// These calls take an *idempotency key*, which makes a request safe to repeat.
// A request takes effect at most once for its key, and a repeat gets the first
// results. Repeat a key only with the same branches, and only while the
// resources remember the key.
//
//   OK                   The request has committed.
//   kFailedPrecondition  The request was refused; see RefusalOf. No call with
//                        this key and these branches can commit until the key
//                        expires, so a new attempt needs a new key.
//   kAlreadyExists       The key was used, usually for other branches, and may
//                        have committed. Find out before you take a new key.
//   kInvalidArgument, kNotFound, kPermissionDenied, kUnauthenticated,
//   kUnimplemented       The call or the set-up is wrong. Correct it, and keep
//                        the key.
//   Any other error      The request may have committed. Repeat it with the
//                        same key. Pause first after kResourceExhausted. After
//                        kCancelled, kUnavailable or kDataLoss, repeat it on
//                        another node, because this object may fail it again
//                        inside the call.
using CommitResult = absl::StatusOr<std::vector<std::string>>;
using CommitDone = absl::AnyInvocable<void(CommitResult) &&>;

// If `error` reports a refusal, returns the code and the message with which the
// resource or your handler has refused the work. Otherwise returns OK.
TRIVET_EXPORT absl::Status RefusalOf(const absl::Status& error);

// Returns the id of the transaction whose refusal, rollback or unknown outcome
// `error` reports. Returns nullopt for any other error.
TRIVET_EXPORT std::optional<TxnId> TxnIdOf(const absl::Status& error);

// The options of one call of Commit or CommitAsync.
struct CommitOptions {
  // The size limit of an idempotency key and of `line`.
  static constexpr size_t kKeyBytesMax = 256;
  // The size limit of `trace`.
  static constexpr size_t kTraceBytesMax = 1024;

  // Names a queue for requests that compete for a hot row, such as "item 42".
  // One coordinator runs two requests of a line at a time, in order of arrival.
  // Later requests may overtake a slow or failing one. A waiting request holds
  // no connection or lock, and fails with kResourceExhausted if too little of
  // its timeout is left.
  //
  // Empty means no line. It is neither stored nor compared. TryCommit ignores
  // it.
  std::string line = {};

  // Any text that helps to follow the request, such as a W3C traceparent. The
  // trace is passed on to TxnObserver, SqlSession::context and TraceOfBranch.
  // It is neither stored nor compared, so a request may be repeated with the
  // same key and a different trace.
  std::string trace = {};

  // Overrides CoordinatorOptions::prepare_timeout for each try of this request.
  std::optional<absl::Duration> prepare_timeout = std::nullopt;

  // If true, a commit is reported once every participant has applied it, so
  // that a read of a participant's database sees the change. If a participant
  // fails meanwhile, the wait ends after 2.5 s, at the call's timeout, or when
  // the coordinator stops. The result is then OK too.
  //
  // If false, a commit is reported as soon as it is decided, which saves a
  // round trip and a sync. A Cluster and a Host ignore this option, because
  // their reads always see every reported commit.
  bool await_apply = true;
};

// A resource's answer to Resource::Prepare or PrepareOnce. Make one with the
// static functions below.
struct TRIVET_EXPORT Vote {
  // The work is prepared: the resource will commit or abort it on demand, even
  // after a crash. `result` becomes this branch's entry of the CommitResult. If
  // the work and the result together exceed ParticipantOptions::max_work_bytes,
  // the transaction aborts.
  static Vote Yes(std::string result = {});

  // The work has changed nothing, so the resource does not need the decision.
  static Vote ReadOnly(std::string result = {});

  // A *refusal*: the work itself is rejected, as for insufficient funds, so a
  // retry would not help. The caller gets `reason` and `code` from RefusalOf.
  // kOk counts as kFailedPrecondition.
  static Vote Refusal(
      std::string reason,
      absl::StatusCode code = absl::StatusCode::kFailedPrecondition);

  // Another branch has locked a row. The request is retried soon.
  static Vote Conflict(std::string reason);

  // A program outside of the service has locked a row. The request is retried
  // after a pause.
  static Vote HeldRow(std::string reason);

  // Too many branches are waiting for the resource. The request is retried, and
  // the coordinator sends fewer requests at a time.
  static Vote Overload(std::string reason);

  // The resource has failed, and the branch may or may not be prepared. The
  // request is retried.
  static Vote Failure(std::string reason);

  // For PrepareOnce: a refusal that the resource has just stored with the key.
  static Vote StoredRefusal(
      std::string reason,
      absl::StatusCode code = absl::StatusCode::kFailedPrecondition);

  // For PrepareOnce: a refusal that was already stored with the key.
  static Vote RepeatedRefusal(
      std::string reason,
      absl::StatusCode code = absl::StatusCode::kFailedPrecondition);

  // For PrepareOnce: the key has committed or was refused with other work.
  static Vote OtherWork();

  // For PrepareOnce: another transaction is prepared with the key.
  static Vote KeyInProgress();

  enum Kind { kYes, kNo, kReadOnly };

  // What stands in the way of a kNo vote that is not a refusal. The coordinator
  // uses it to decide when to retry the request.
  enum Obstacle {
    kNoObstacle,
    kOverload,
    kHeldRow,
    // The coordinator receives kNoObstacle in place of this value.
    kConflict,
    // The participant's own vote. The resource has refused the work, but it
    // still lacks the changes of an earlier commit, for which Resource::Apply
    // keeps failing. Those changes might make the work acceptable.
    kFailingCommit,
  };

  // The causes of a kNo vote that the protocol tells apart.
  enum Cause {
    kNoCause,
    // The coordinator receives kNoCause in place of this value.
    kStoredRefusal,
    kRepeatedRefusal,
    kOtherWork,
    kKeyInProgress,
    // The remaining values are causes of the participant's own votes.
    kKeyNotFound,      // A look-up has not found the key.
    kNoPrepareOnce,    // The resource does not support keys.
    kUnstoredRefusal,  // The resource has not stored a refusal.
    kTooLarge,         // The work or its result exceeds a limit.
    kPastThisId,       // The transaction's id has been used before.
  };

  // The size limits of `reason`, which is truncated if it is longer. The limit
  // is kRefusalBytesMax for a refusal, and kReasonBytesMax for any other vote.
  // A repeated refusal needs 86 of those bytes to say that it is a repeat. If a
  // refusal's reason was truncated, it ends with a note that says so.
  static constexpr size_t kReasonBytesMax = 256;
  static constexpr size_t kRefusalBytesMax = 16384;

  Kind kind = kNo;
  std::string reason;  // Explains a kNo vote.
  std::string result;  // Of a kYes or kReadOnly vote.
  // Whether a kNo vote ends the request, which is otherwise retried.
  bool is_refusal = false;
  Obstacle obstacle = kNoObstacle;
  absl::StatusCode refusal_code = absl::StatusCode::kFailedPrecondition;
  Cause cause = kNoCause;

  Vote() = default;
  Vote(Kind k, std::string why = {}) : kind(k), reason(std::move(why)) {}
};

enum class Decision { kCommit, kAbort };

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
