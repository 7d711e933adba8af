// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_row_watch.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_markers.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/io/poll_loop.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// The watch acts on a lock's holder only after two checks in a row have found
// that holder. So a deadlock lasts for at most two intervals.
constexpr absl::Duration kFirstLook = absl::Milliseconds(15);
constexpr absl::Duration kLookInterval = absl::Milliseconds(25);
// If a request's last try timed out, its retry gives up its connection to
// queued branches after this long.
constexpr absl::Duration kSlowRepeat = absl::Milliseconds(200);
constexpr absl::Duration kPauseAfterError = absl::Seconds(1);

// A waiting request is remembered for longer than Commit pauses between tries.
constexpr absl::Duration kWaiterLifetime = absl::Seconds(5);
constexpr absl::Duration kWaitForWarning = absl::Seconds(1);

// For each process in $2, this finds the lock holders at the end of its chain
// of waits. A prepared transaction has no pid, which pg_blocking_pids reports
// as 0. The participant's own sessions are left out. They are recognized by the
// advisory lock of its fence.
constexpr PostgresPlan kFindHolders = {"trivet_holders", "int[]",
                                       R"sql(
WITH RECURSIVE chain (origin, pid) AS (
  SELECT pid, pid FROM unnest($2::int[]) AS pid
  UNION SELECT origin, unnest(pg_blocking_pids(pid)) FROM chain WHERE pid <> 0
), locks AS (
  SELECT *, ROW(locktype, database, relation, page, tuple, transactionid,
                classid, objid, objsubid)::text AS object FROM pg_locks
), held AS (
  SELECT origin, awaited.pid AS waiter, h.pid, h.virtualtransaction
  FROM chain JOIN locks awaited USING (pid) JOIN locks h USING (object)
  WHERE NOT awaited.granted AND h.granted
    AND (origin, coalesce(h.pid, 0)) IN (TABLE chain)
    AND NOT EXISTS (SELECT FROM locks o WHERE o.pid = h.pid AND (NOT o.granted OR
      o.objsubid = 2 AND o.classid = (hashtext('$0' || $1) & 2147483647)::oid))
)
SELECT origin, virtualtransaction, pid, gid,
  (SELECT application_name FROM pg_stat_get_activity(coalesce(held.pid, 0))),
  (SELECT relation::regclass FROM locks w WHERE w.pid = waiter
     AND (locktype = 'tuple' OR NOT granted) AND relation IS NOT NULL LIMIT 1)
FROM held LEFT JOIN (SELECT virtualtransaction, gid FROM locks
  JOIN pg_prepared_xacts ON transaction = transactionid) AS x USING (virtualtransaction)
WHERE (SELECT bool_or(pid <> origin) FROM chain))sql"};

enum HolderColumn : size_t {
  kOrigin,
  kTransaction,
  kPid,
  kGid,
  kProgram,
  kTable,
  kHolderColumns
};

constexpr size_t kNameSizeMax = 100;

}  // namespace

PostgresRowWatch::~PostgresRowWatch() {
  {
    const MutexLock lock(&mu_);
    stopping_ = true;
  }
  thread_.Join();
}

absl::Status PostgresRowWatch::Start() {
  return thread_.Start([this] { Run(); });
}

void PostgresRowWatch::Begin(int pid, const PostgresTerm& term, const TxnId& id,
                             const std::string& key) {
  const MonotonicTime now = PollLoop::Now();
  const MutexLock lock(&mu_);
  if (term.identity.epoch > term_.identity.epoch) term_ = term;
  const MonotonicTime look_at = now + kFirstLook;
  running_.insert_or_assign(pid, Running{id, key, now, look_at});
  stays_until_ = look_at;
  wakes_at_ = std::min(wakes_at_, look_at);
}

std::optional<Vote> PostgresRowWatch::End(int pid, Ending ending) {
  const MutexLock lock(&mu_);
  const auto found = running_.find(pid);
  if (found == running_.end()) return std::nullopt;
  mu_.Await([&found] { return !found->second.is_cancelling; });
  Running branch = std::move(found->second);
  running_.erase(found);
  if (branch.key.empty()) return std::move(branch.vote);
  if (ending == kDidNotWait && !branch.vote)
    return Vote::HeldRow("another transaction holds a row");
  if (ending == kLockTimeout && !branch.vote &&
      (branch.holder.kind == Holder::kOutsider ||
       branch.holder.kind == Holder::kOlder))
    branch.vote = Vote::HeldRow(branch.holder.text);
  if (!branch.vote && ending == kCancelled) {
    branch.holder = {Holder::kItself, "itself",
                     "a statement has run into statement_timeout"};
    Remember(branch, PollLoop::Now());
  } else if (!branch.vote) {
    waiters_.erase(branch.key);
  }
  return std::move(branch.vote);
}

void PostgresRowWatch::Run() {
  PostgresFencedConnection connection(server_);
  Branches due;
  PostgresTerm term;
  while (AwaitDue(&due, &term)) {
    std::map<int, Holder> holders = Look(&connection, term, due);
    const bool has_queue = lane_.has_queue();
    std::vector<int> cancelled;
    for (const auto& [pid, branch] : due) {
      const Holder& holder = holders[pid];
      if (lane_.is_aborted(branch.id)) {
        if (GiveUpAborted(pid, branch.id)) cancelled.push_back(pid);
      } else if (Judge(pid, branch.id, holder, has_queue)) {
        cancelled.push_back(pid);
        if (holder.kind == Holder::kYounger) lane_.on_yield();
      }
    }
    if (cancelled.empty()) continue;
    // If the cancellation fails, the next check tries again.
    const QueryReply reply = connection.Begin(
        term, absl::StrCat("SELECT pg_cancel_backend(unnest(ARRAY[",
                           absl::StrJoin(cancelled, ","), "]))"));
    const MutexLock lock(&mu_);
    if (!reply.status.ok()) NoteFailure(reply.status);
    for (const int pid : cancelled) running_.at(pid).is_cancelling = false;
  }
}

void PostgresRowWatch::NoteFailure(absl::Status error) {
  failure_ = std::move(error);
  failed_until_ = PollLoop::Now() + kPauseAfterError;
}

// Returns false when the watch stops.
bool PostgresRowWatch::AwaitDue(Branches* due, PostgresTerm* term) {
  due->clear();
  const MutexLock lock(&mu_);
  while (!stopping_) {
    const MonotonicTime now = PollLoop::Now();
    wakes_at_ =
        now < stays_until_ ? stays_until_ : MonotonicTime::InfiniteFuture();
    for (const auto& [pid, branch] : running_) {
      const MonotonicTime at = std::max(branch.look_at, failed_until_);
      if (at <= now) due->emplace(pid, TxnContext{branch.id, branch.key, ""});
      wakes_at_ = std::min(wakes_at_, at);
    }
    if (!due->empty()) break;
    const MonotonicTime planned = wakes_at_;
    mu_.AwaitWithTimeout([this, planned]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(
                             mu_) { return stopping_ || wakes_at_ < planned; },
                         planned - now);
  }
  *term = term_;
  return !stopping_;
}

std::map<int, PostgresRowWatch::Holder> PostgresRowWatch::Look(
    PostgresFencedConnection* connection, const PostgresTerm& term,
    const Branches& due) {
  std::vector<int> pids;
  for (const auto& [pid, branch] : due) {
    if (!branch.key.empty()) pids.push_back(pid);
  }
  if (pids.empty()) return {};
  const QueryReply reply = connection->Begin(
      term,
      // JIT is off, because the planner overestimates the size of pg_locks, and
      // would spend a second on compiling the query.
      "SET jit = off; " +
          connection->Call(kFindHolders, term.participant,
                           "'{" + absl::StrJoin(pids, ",") + "}'"),
      {&kFindHolders});
  if (!reply.status.ok()) {
    const MutexLock lock(&mu_);
    NoteFailure(reply.status);
  }
  std::map<int, Holder> holders;
  for (const std::vector<std::string>& row : reply.rows) {
    int pid = 0;
    if (row.size() != kHolderColumns || !absl::SimpleAtoi(row[kOrigin], &pid) ||
        due.count(pid) == 0)
      continue;
    Holder holder = HolderIn(row, due.at(pid).id);
    // If there are several holders, every check must choose the same one,
    // because Judge compares consecutive checks.
    Holder& chosen = holders[pid];
    if (std::tie(holder.kind, holder.transaction) >
        std::tie(chosen.kind, chosen.transaction))
      chosen = std::move(holder);
  }
  return holders;
}

PostgresRowWatch::Holder PostgresRowWatch::HolderIn(
    const std::vector<std::string>& row, const TxnId& waiter) {
  const std::string what =
      row[kTable].empty() ? "a lock" : "a row of " + row[kTable];
  Holder holder = {Holder::kOutsider, row[kPid] + "/" + row[kTransaction], ""};
  if (!row[kPid].empty()) {
    holder.text =
        absl::StrCat("another program holds ", what, ": process ", row[kPid],
                     ", ", Quoted(row[kProgram], kNameSizeMax));
    return holder;
  }
  if (row[kGid].empty()) return {};  // The holder is being finished.
  const std::optional<BranchName> name = BranchName::Parse(row[kGid]);
  if (!name.has_value()) {
    holder.text = absl::StrCat("another program holds ", what,
                               ": the prepared transaction ",
                               Quoted(row[kGid], kNameSizeMax));
  } else if (waiter < name->id) {
    holder.kind = Holder::kYounger;
    holder.text = absl::StrCat(
        "it gave way to avoid a deadlock, because the later transaction ",
        name->id.ToString(), " holds ", what);
  } else {
    holder.kind = Holder::kOlder;
    holder.text = absl::StrCat("earlier transactions, such as ",
                               name->id.ToString(), ", hold ", what);
  }
  return holder;
}

// Marks an aborted branch for cancellation, or returns false if the branch has
// ended. If the branch has run for longer than lock_timeout, it is remembered
// as slow, because it is probably why its transaction timed out.
bool PostgresRowWatch::GiveUpAborted(int pid, const TxnId& id) {
  const MonotonicTime now = PollLoop::Now();
  const MutexLock lock(&mu_);
  const auto found = running_.find(pid);
  if (found == running_.end() || found->second.id != id) return false;
  Running& branch = found->second;
  if (!branch.key.empty() && branch.holder.kind == Holder::kNone &&
      now - branch.since >= lock_timeout_) {
    branch.holder = {Holder::kItself, "itself",
                     "a branch was still running when its transaction aborted"};
    Remember(branch, now);
  }
  branch.look_at = now + kLookInterval;
  branch.vote = VoteAborted();
  return branch.is_cancelling = true;
}

// Returns whether the branch must be cancelled.
bool PostgresRowWatch::Judge(int pid, const TxnId& id, Holder holder,
                             bool has_queue) {
  const MonotonicTime now = PollLoop::Now();
  const MutexLock lock(&mu_);
  const auto found = running_.find(pid);
  if (found == running_.end() || found->second.id != id) return false;
  Running& branch = found->second;
  const auto waiter = waiters_.find(branch.key);
  if (waiter != waiters_.end() &&
      waiter->second.holder.kind == Holder::kItself &&
      holder.kind == Holder::kNone && now - branch.since >= kSlowRepeat)
    holder = waiter->second.holder;
  const bool has_stayed = holder.transaction == branch.holder.transaction;
  branch.holder = std::move(holder);
  const Holder::Kind kind = branch.holder.kind;
  branch.look_at = now + kLookInterval;
  if (kind == Holder::kNone || !has_stayed) return false;
  if (kind != Holder::kYounger) {
    if (kind != Holder::kOlder) Remember(branch, now);
    if (!has_queue || (kind == Holder::kOlder && term_.is_database))
      return false;
  }
  branch.vote = kind == Holder::kYounger ? Vote::Conflict(branch.holder.text)
                                         : Vote::HeldRow(branch.holder.text);
  branch.is_cancelling = true;
  return true;
}

void PostgresRowWatch::Remember(const Running& branch, MonotonicTime now) {
  Waiter& waiter =
      waiters_.try_emplace(branch.key, Waiter{{}, branch.since, now})
          .first->second;
  waiter.holder = branch.holder;
  waiter.seen_at = now;
  if (now < prune_at_) return;
  prune_at_ = now + kWaiterLifetime;
  for (auto at = waiters_.begin(); at != waiters_.end();)
    at = now - at->second.seen_at > kWaiterLifetime ? waiters_.erase(at)
                                                    : std::next(at);
}

std::vector<std::string> PostgresRowWatch::Warnings() const {
  struct Waits {
    int count = 0;
    absl::Duration longest;
    bool is_slow = false;
  };
  std::map<std::string, Waits> by_holder;
  const MonotonicTime now = PollLoop::Now();
  const MutexLock lock(&mu_);
  for (const auto& [key, waiter] : waiters_) {
    if (now - waiter.seen_at > kWaiterLifetime) continue;
    Waits& waits = by_holder[waiter.holder.text];
    ++waits.count;
    waits.is_slow = waiter.holder.kind == Holder::kItself;
    waits.longest = std::max(waits.longest, waiter.seen_at - waiter.since);
  }
  std::vector<std::string> warnings;
  if (!failure_.ok() && now < failed_until_ + kWaiterLifetime) {
    warnings.push_back(
        absl::StrCat("a locked row delays all requests for lock_timeout, "
                     "because the watch of waits fails: ",
                     failure_.message()));
  }
  for (const auto& [text, waits] : by_holder) {
    if (waits.longest < kWaitForWarning && !waits.is_slow) continue;
    warnings.push_back(
        absl::StrCat(server_->target.name, ": ", text, "; ", waits.count,
                     waits.count == 1 ? " request has waited for "
                                      : " requests have waited for up to ",
                     absl::ToInt64Seconds(waits.longest), "s, until ",
                     waits.is_slow ? "the SQL is faster or the timeouts longer"
                                   : "that transaction ends"));
  }
  return warnings;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
