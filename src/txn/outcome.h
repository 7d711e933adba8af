// SPDX-License-Identifier: Apache-2.0
//
// RunOptions and Outcome: the arguments and the result of one transaction, as
// the drivers pass them to each other. A caller gets a CommitResult instead.
//
// Thread safety: all types are plain values, and so thread-compatible.

#ifndef TRIVET_SRC_TXN_OUTCOME_H_
#define TRIVET_SRC_TXN_OUTCOME_H_

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// CommitOptions explains the fields that both have.
struct TRIVET_EXPORT RunOptions {
  static RunOptions ForCommit(std::string key, CommitOptions options);
  static RunOptions ForLookUp(std::string key);

  // Returns the deadline of a try that begins at `now` (RQ-2). `usual` applies
  // if `prepare_timeout` is not set.
  MonotonicTime EndOfTry(MonotonicTime now,
                         absl::Duration usual = absl::ZeroDuration()) const {
    return std::min(now + prepare_timeout.value_or(usual), answer_by);
  }

  std::optional<absl::Duration> prepare_timeout = std::nullopt;
  std::string key = {};  // The idempotency key. Empty means no key.
  // If true, the transaction runs no work. It only looks up `key` with each
  // participant's Resource::FindKey. If all participants have the key, the
  // Outcome is a commit with the stored results. Otherwise it is a refusal with
  // the cause kKeyNotFound.
  bool is_look_up = false;
  std::string trace = {};
  std::string line = {};
  bool await_apply = false;
  // The request's deadline, which also ends the wait of `await_apply`.
  MonotonicTime answer_by = MonotonicTime::InfiniteFuture();
};

// The temporary problem that has aborted a DatabaseTransaction. After such a
// problem, the transaction may succeed if it is run again from its start.
enum class RetryCause {
  kNone,
  kSerializationFailure,
  kDeadlock,
  kLockTimeout,
  kUnavailable,  // A database was unreachable or too slow.
};

// The result of a transaction. It commits only if every participant voted yes
// or read-only.
struct TRIVET_EXPORT Outcome {
  // Returns OK for a commit. Otherwise returns the error for the caller, with
  // the payloads that RefusalOf and TxnIdOf read.
  absl::Status ToStatus() const;

  // Whether the request has ended because the call or the set-up is wrong.
  // `is_refusal` is then set, but no refusal was stored.
  bool IsMistake() const;

  // Returns `reason`, after the name of the participant that has given it.
  std::string Explanation() const;

  TxnId id;
  // It is nullopt if the log failed while writing the decision.
  std::optional<Decision> decision;
  // Why the transaction did not commit. The text comes from a participant's no
  // vote, or from the coordinator.
  std::string reason;
  RetryCause retry_cause = RetryCause::kNone;

  // After a commit: each branch's Vote::result, in the order of the branches.
  std::vector<std::string> results = {};
  // See Vote::is_refusal. In a DatabaseTransaction, a violated constraint is a
  // refusal.
  bool is_refusal = false;
  // The participant whose no vote gave `reason`, if there is one.
  std::string no_voter = {};
  // Whether an earlier transaction has used the key, so that this transaction
  // changed nothing. After a commit, the earlier transaction has committed the
  // same branches. After a refusal, it had other work or other participants.
  bool key_has_committed = false;
  // These three fields are copied from the vote of `no_voter`.
  Vote::Obstacle obstacle = Vote::kNoObstacle;
  absl::StatusCode refusal_code = absl::StatusCode::kFailedPrecondition;
  Vote::Cause cause = Vote::kNoCause;
  // After a timeout: the participants whose votes were missing.
  std::vector<std::string> silent = {};
};

using RunDone = absl::AnyInvocable<void(absl::StatusOr<Outcome>) &&>;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_OUTCOME_H_
