// SPDX-License-Identifier: Apache-2.0
//
// The votes and errors that PostgresResource and SqliteResource share.

#ifndef TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_VOTES_H_
#define TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_VOTES_H_

#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/guarded.h"
#include "src/internal/status.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename T>
using ResourceDone = absl::AnyInvocable<void(T) &&>;

// A resource deletes its expired request keys and markers in batches of this
// size, so that branches can run between the batches.
inline constexpr int kKeysPerSweep = 1000;

inline absl::Status CheckKeyRetention(absl::Duration retention) {
  return CheckDuration("key_retention", retention, absl::Seconds(1),
                       absl::InfiniteDuration());
}

// Like Guarded, for the user's function of a branch. The error that a
// StatusOr's value() throws counts as returned, so that reading a NULL is not
// retried.
template <typename Work>
absl::StatusOr<std::string> GuardedWork(Work work) {
  return Guarded([&]() -> absl::StatusOr<std::string> {
#if defined(__cpp_exceptions)
    try {
      return work();
    } catch (const absl::BadStatusOrAccess& error) {
      return error.status();
    }
#else
    return work();
#endif
  });
}

// The vote after one of trivet's own statements has failed. The vote allows a
// retry. It must not be a refusal: a refusal tells the caller that the request
// has failed for good, but an earlier try with the same request key may have
// committed.
inline Vote VoteRetry(const absl::Status& why) {
  return {Vote::kNo, std::string(why.message())};
}

inline constexpr char kConflictPayload[] = "trivet/conflict";

// Returns `error`, which the user's function has returned. With kAborted, that
// function reports a conflict. The error is then marked, because the resource's
// own kAborted means that it is fenced.
inline absl::Status ErrorOfWork(absl::Status error) {
  if (absl::IsAborted(error)) error.SetPayload(kConflictPayload, absl::Cord());
  return error;
}

// The vote after the user's function that runs the branch's SQL has failed; see
// SqlWork. The vote is a refusal unless the error may be temporary.
inline Vote VoteNo(const absl::Status& why) {
  if (why.GetPayload(kConflictPayload).has_value())
    return Vote::Conflict(std::string(why.message()));
  Vote vote = VoteRetry(why);
  vote.is_refusal = !internal::IsRetriedHandlerError(why);
  if (vote.is_refusal) vote.refusal_code = why.code();
  return vote;
}

// The vote for a branch that has waited in the resource's queue for longer than
// `patience`. If the branch began now, its transaction would probably time out,
// and the branch would hold row locks until the timeout.
inline Vote VoteOverloaded(absl::Duration patience) {
  return Vote::Overload(
      "the database is overloaded: the branch had not begun after " +
      absl::FormatDuration(patience));
}

inline absl::Status KeyInProgress() {
  return absl::UnavailableError(Vote::KeyInProgress().reason);
}

// The vote for a branch that must not run, because it may already have
// committed. Either the branch has a marker, or its transaction is so old that
// its marker may have been deleted; see sql_markers.h.
inline Vote VoteTooLate() {
  return {Vote::kNo, "the data is already past this transaction"};
}

inline std::string SweepWarning(const absl::Status& why) {
  if (why.ok() || absl::IsAborted(why)) return "";
  return "expired request keys and markers pile up until deleting them "
         "succeeds; it failed with " +
         why.ToString();
}

// The vote for a branch whose transaction has aborted before the branch was
// prepared. This vote is never sent to the coordinator.
inline Vote VoteAborted() {
  return Vote::Conflict("the transaction has aborted");
}

// The vote for a request whose request key has already committed. If the
// request asks for the same changes as the committed request (`is_same_work`),
// the vote repeats that request's `result`. Otherwise the vote is a refusal.
inline Vote VoteRepeated(bool is_same_work, std::string result) {
  return is_same_work ? Vote::ReadOnly(std::move(result)) : Vote::OtherWork();
}

inline absl::Status Deposed() {
  return absl::AbortedError("the resource is fenced at another epoch");
}

// The error for a call that is made before either Resource::Fence or
// Resource::JoinDatabases has been called.
inline absl::Status NotFenced() {
  return absl::AbortedError(
      "the resource has no epoch; a wrapper around it must forward Fence and "
      "JoinDatabases");
}

inline absl::Status NotMarking() {
  return absl::FailedPreconditionError("an audit needs a term with markers");
}

// A resource stores the name of the Participant that uses it. In a
// DatabaseTransaction, a ResourceDatabase uses the resource instead of a
// Participant. The resource then stores this text as the name.
inline std::string ParticipantOf(const std::string& database) {
  return "the ResourceDatabase " + database;
}
// A Participant raises its resource's epoch when it starts, to lock out earlier
// processes. In a DatabaseTransaction, the epoch always has this value. No
// process needs to be locked out there, because all processes read a
// transaction's decision from the same database row.
inline constexpr Epoch kDatabaseEpoch = 1;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_VOTES_H_
