// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/databases/run_transaction.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/notification.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/parts/databases/retry_cause.h"
#include "src/txn/outcome.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The ConnectionSources of one call without duplicates, in the order of their
// first appearance.
class DistinctSources {
 public:
  explicit DistinctSources(const TransactionRunner::Sources& passed) {
    for (const AnyConnectionSource* source : passed) {
      const auto found = std::find(all_.begin(), all_.end(), source);
      indexes_.push_back(static_cast<size_t>(found - all_.begin()));
      if (found == all_.end()) all_.push_back(source);
    }
  }

  const TransactionRunner::Sources& all() const { return all_; }

  // `taken` has a connection for each of all(). Returns one for each source
  // that the caller has passed.
  std::vector<void*> AsPassed(const std::vector<void*>& taken) const {
    std::vector<void*> connections;
    connections.reserve(indexes_.size());
    for (const size_t index : indexes_) connections.push_back(taken[index]);
    return connections;
  }

 private:
  TransactionRunner::Sources all_;
  std::vector<size_t> indexes_;
};

// Returns the indexes of `sources` in the order in which their connections are
// taken, which is the order of their databases' ids. SQLite comes last, because
// it locks its whole file.
absl::StatusOr<std::vector<size_t>> OrderOfTaking(
    const TransactionRunner::Sources& sources, DatabaseTransaction* txn) {
  std::vector<size_t> order;
  for (const AnyConnectionSource* source : sources) {
    if (absl::Status known = TransactionRunner::Admit(txn, source->database);
        !known.ok())
      return known;
    order.push_back(order.size());
  }
  const auto rank = [&](size_t index) {
    const Database& database = *sources[index]->database;
    return std::pair(!database.can_prepare(), database.id());
  };
  std::sort(order.begin(), order.end(),
            [&](size_t a, size_t b) { return rank(a) < rank(b); });
  return order;
}

// The connections of one try.
class TakenConnections {
 public:
  explicit TakenConnections(const TransactionRunner::Sources* sources)
      : sources_(*sources), all_(sources->size()) {}
  TakenConnections(const TakenConnections&) = delete;
  TakenConnections& operator=(const TakenConnections&) = delete;

  // Returns the connections to their pools. After an outage, all of them are
  // discarded, because a connection to a former primary looks healthy. But if a
  // broken connection explains the outage, only the broken ones are discarded.
  ~TakenConnections() {
    are_suspect_ = are_suspect_ && AreAllIdle();
    for (const size_t i : taken_)
      sources_[i]->give_back(all_[i],
                             !are_suspect_ && sources_[i]->is_idle(all_[i]));
  }

  absl::Status Begin(DatabaseTransaction* txn) {
    std::vector<DatabaseTransaction::BranchStart> starts;
    const auto order = OrderOfTaking(sources_, txn);
    if (!order.ok()) return order.status();
    for (const size_t index : *order) {
      const AnyConnectionSource* const source = sources_[index];
      const absl::StatusOr<void*> taken = source->take();
      if (!taken.ok()) return taken.status();
      if (*taken == nullptr)
        return absl::UnavailableError("a ConnectionSource has returned null");
      all_[index] = *taken;
      taken_.push_back(index);
      starts.emplace_back(
          [source, connection = *taken](DatabaseTransaction* in) {
            return source->begin(connection, in);
          });
    }
    const bool were_idle = AreAllIdle();
    absl::Status status = txn->BeginAll(starts);
    was_one_stale_ = were_idle && !status.ok() && !AreAllIdle();
    are_suspect_ =
        !status.ok() && RetryCauseOf(status) != RetryCause::kLockTimeout;
    return status;
  }

  // REQUIRES: all branches have ended.
  void NoteOutage() {
    are_suspect_ = true;
    was_one_stale_ = !AreAllIdle();
  }
  const std::vector<void*>& all() const { return all_; }

  // Whether a connection that seemed fit in its pool has turned out unusable.
  bool was_one_stale() const { return was_one_stale_; }

 private:
  bool AreAllIdle() const {
    return std::all_of(taken_.begin(), taken_.end(), [this](size_t i) {
      return sources_[i]->is_idle(all_[i]);
    });
  }

  const TransactionRunner::Sources& sources_;
  std::vector<void*> all_;
  std::vector<size_t> taken_;
  bool are_suspect_ = false;
  bool was_one_stale_ = false;
};

// The timeout, the cancellation and the pauses of one call.
class RetryPace {
 public:
  RetryPace(absl::Duration timeout, const RunTransactionOptions* options)
      : timeout_(timeout), options_(*options) {}

  bool IsCancelled() const {
    return options_.is_cancelled != nullptr && options_.is_cancelled();
  }

  void NoteStaleConnection() { was_stale_ = true; }

  // Pauses after `error`. Returns false if the call must end. The time is
  // random, so that two conflicting transactions do not meet again.
  bool Pause(const absl::Status& error) {
    const absl::Duration end = std::min(timeout_, Elapsed() + NextDelay(error));
    while (!IsCancelled()) {
      if (Elapsed() >= end) return end < timeout_;
      Notification().WaitForNotificationWithTimeout(
          std::min(end - Elapsed(), absl::Milliseconds(20)));
    }
    return false;
  }

 private:
  absl::Duration NextDelay(const absl::Status& error) {
    // An overloaded resource gets long pauses, because each try runs all its
    // statements before the resource can reject it. With short pauses, the
    // retries would overload the databases too.
    if (IsOverload(error))
      return BackoffDelay(absl::Milliseconds(100), absl::Seconds(2),
                          overloads_++, RandomSeed());
    const bool is_outage = !absl::IsAborted(error);
    const absl::Duration most = absl::Milliseconds(is_outage ? 500 : 250);
    // After a server's restart or a migration, a whole pool is stale, and each
    // try discards only one connection. So these pauses grow slowly.
    if (std::exchange(was_stale_, false))
      return BackoffDelay(absl::Milliseconds(1), most, stale_tries_++ / 16,
                          RandomSeed());
    return BackoffDelay(absl::Milliseconds(is_outage ? 20 : 4), most, pauses_++,
                        RandomSeed());
  }

  absl::Duration Elapsed() const {
    return absl::FromChrono(std::chrono::steady_clock::now() - began_);
  }

  const absl::Duration timeout_;
  const RunTransactionOptions& options_;
  const std::chrono::steady_clock::time_point began_ =
      std::chrono::steady_clock::now();
  uint32_t pauses_ = 0;
  uint32_t stale_tries_ = 0;
  uint32_t overloads_ = 0;
  bool was_stale_ = false;
};

// Converts an error from before the commit. kUnknown and kDataLoss become
// kInternal, because they would tell the caller that the transaction may have
// committed.
absl::Status AsUncommitted(const absl::Status& error) {
  return absl::IsUnknown(error) || absl::IsDataLoss(error)
             ? absl::InternalError(error.ToString())
             : error;
}

absl::Status TransactionCancelled() {
  return absl::CancelledError(
      "the transaction was cancelled, and nothing has committed");
}

absl::Status TryTransaction(Databases* databases,
                            const DistinctSources& sources,
                            TransactionRunner::Work work, RetryPace& pace,
                            TxnId* id) {
  if (pace.IsCancelled()) return TransactionCancelled();
  TakenConnections connections(&sources.all());
  DatabaseTransaction txn(databases);
  absl::Status status = connections.Begin(&txn);
  if (connections.was_one_stale()) pace.NoteStaleConnection();
  if (!status.ok()) return AsUncommitted(status);
  status = TransactionRunner::Finish(&txn, sources.all(), [&] {
    const absl::Status worked =
        AsUncommitted(work(sources.AsPassed(connections.all()), &txn));
    return worked.ok() && pace.IsCancelled() ? TransactionCancelled() : worked;
  });
  *id = txn.id();
  if (absl::IsUnavailable(status) || absl::IsUnknown(status))
    connections.NoteOutage();
  if (absl::IsUnavailable(status) && connections.was_one_stale())
    pace.NoteStaleConnection();
  return status;
}

absl::Status AwaitOutcome(Databases* databases, const TxnId& id,
                          const absl::Status& unknown, RetryPace* pace) {
  while (pace->Pause(unknown)) {
    const auto decision = databases->OutcomeOf(id);
    // The password may be in the middle of a rotation, so this tries again.
    if (absl::IsUnauthenticated(decision.status())) continue;
    if (!decision.ok()) break;
    if (*decision == Decision::kCommit) return absl::OkStatus();
    if (*decision == Decision::kAbort)
      return absl::AbortedError("the commit was interrupted and rolled back");
  }
  return unknown;
}

// Adds the cause of the last failed commit to `error`. The user's function may
// give up in a later try, for example because it limits its tries, and it
// cannot know why the earlier commit has failed.
absl::Status WithFailedCommit(const absl::Status& error,
                              const std::string& failed_commit) {
  if (failed_commit.empty() || absl::EndsWith(error.message(), failed_commit))
    return error;
  return WithMessage(error, absl::StrCat(error.message(),
                                         "; the last commit: ", failed_commit));
}

// Removes kBlamedPayload from `error`, and returns its value or "".
std::string TakeBlamed(absl::Status* error) {
  std::string blamed(error->GetPayload(kBlamedPayload).value_or(absl::Cord()));
  error->ErasePayload(kBlamedPayload);
  return blamed;
}

}  // namespace

absl::Status TransactionRunner::CheckList(const Sources& sources) {
  if (sources.empty()) {
    return absl::InvalidArgumentError(
        "RunTransactionOnList: sources is empty; pass at least one "
        "ConnectionSource");
  }
  const auto null = std::find(sources.begin(), sources.end(), nullptr);
  if (null == sources.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("RunTransactionOnList: sources[", null - sources.begin(),
                   "] is null; pass a ConnectionSource there"));
}

absl::Status TransactionRunner::Run(Databases* databases,
                                    const Sources& sources,
                                    absl::Duration timeout, Work work,
                                    const RunTransactionOptions& options) {
  const DistinctSources distinct(sources);
  RetryPace pace(timeout, &options);
  absl::Status status;
  std::string failed_commit;
  std::string last_blamed;
  std::string other_failure;  // The last one that was not of `last_blamed`.
  do {
    TxnId id;
    status = TryTransaction(databases, distinct, work, pace, &id);
    const std::string blamed = TakeBlamed(&status);
    if (!blamed.empty() && std::exchange(last_blamed, blamed) != blamed)
      other_failure = failed_commit;
    if (options.id != nullptr) *options.id = id;
    if (absl::IsUnknown(status))
      status = AwaitOutcome(databases, id, status, &pace);
    if (absl::IsResourceExhausted(status))
      return WithFailedCommit(status, failed_commit);
    // A resource that limits its attempts refuses in the end, and cannot know
    // that another database has made the earlier attempts fail.
    if (absl::IsFailedPrecondition(status) && !blamed.empty() &&
        !other_failure.empty()) {
      return WithMessage(status,
                         absl::StrCat(status.message(),
                                      "; an earlier commit: ", other_failure));
    }
    if (!absl::IsAborted(status) && !absl::IsUnavailable(status)) return status;
    // Only a try that has reached its commit has an id.
    if (id != TxnId()) failed_commit = std::string(status.message());
  } while (pace.Pause(status));
  status = WithFailedCommit(status, failed_commit);
  const absl::Status end =
      pace.IsCancelled()
          ? TransactionCancelled()
          : absl::DeadlineExceededError("nothing has committed in " +
                                        absl::FormatDuration(timeout));
  return {end.code(),
          absl::StrCat(end.message(), "; the last error: ", status.message())};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
