// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_lease_queue.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_lease_batch.h"
#include "src/adapters/mysql/mysql_lease_sql.h"
#include "src/adapters/mysql/mysql_name_sweep.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_server_record.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The set of blocked locks is limited, because a lock that is never used again
// would stay in it forever.
constexpr size_t kBlockedLocksMax = 1024;

constexpr absl::Duration kRecordRefreshInterval = absl::Seconds(4);

}  // namespace

MysqlLeaseQueue::MysqlLeaseQueue(
    const std::shared_ptr<const MysqlTarget>& target,
    const MysqlConnection::SetUp& set_up)
    : refresh_at_(PollLoop::Now() + kRecordRefreshInterval),
      owner_(MakeMysqlLanes(1, target, set_up)) {}

void MysqlLeaseQueue::Add(MysqlLeaseRequest request) {
  if (IsForked()) return std::move(request.done)(CheckNotForked());
  Line* line = nullptr;
  {
    const MutexLock lock(&mu_);
    line = LineOf(request);
    line->waiting.push_back(std::move(request));
  }
  Schedule(line);
}

void MysqlLeaseQueue::List(const std::string& prefix,
                           LockBackend::Done<std::vector<HeldLease>> done) {
  lanes_.AddSlow(
      [prefix](MysqlConnection& mysql) {
        return MysqlHeldIn(mysql.Run(MysqlListSql(prefix)));
      },
      std::move(done));
}

MysqlLeaseQueue::Line* MysqlLeaseQueue::LineOf(
    const MysqlLeaseRequest& request) {
  if (blocked_locks_.count(request.lock) > 0) return &blocked_;
  return request.kind == MysqlLeaseRequest::Kind::kRenew ? &renewals_
                                                         : &ordinary_;
}

void MysqlLeaseQueue::Schedule(Line* line) {
  {
    const MutexLock lock(&mu_);
    if (line->waiting.empty() || std::exchange(line->is_scheduled, true))
      return;
  }
  const auto batch = std::make_shared<MysqlLeaseBatch>();
  const auto run = [this, line,
                    batch](MysqlConnection& mysql) -> absl::StatusOr<bool> {
    Take(line, batch.get());
    if (absl::Status lost = batch->Run(mysql); !lost.ok()) return lost;
    return true;
  };
  const auto done = [this, line, batch](const absl::StatusOr<bool>& ran) {
    if (batch->empty()) return FailAll(line, ran.status());
    Finish(line, batch.get());
  };
  if (line == &renewals_) return lanes_.AddUrgent("", run, done);
  if (line == &blocked_) return lanes_.AddSlow(run, done);
  lanes_.Add("", run, done);
}

void MysqlLeaseQueue::Take(Line* line, MysqlLeaseBatch* batch) {
  const MutexLock lock(&mu_);
  line->is_scheduled = false;
  while (!line->waiting.empty() && batch->HasRoomFor(line->waiting.front())) {
    batch->Add(std::move(line->waiting.front()));
    line->waiting.pop_front();
  }
}

void MysqlLeaseQueue::Finish(Line* line, MysqlLeaseBatch* batch) {
  NoteBlockedLocks(*batch);
  const bool has_leased =
      batch->status().ok() &&
      std::any_of(batch->requests().begin(), batch->requests().end(),
                  [](const MysqlLeaseRequest& request) {
                    return request.kind == MysqlLeaseRequest::Kind::kAcquire ||
                           request.kind == MysqlLeaseRequest::Kind::kRenew;
                  });
  std::optional<std::string> sweep_after;
  for (const MysqlLeaseRequest& request : batch->requests()) {
    if (request.kind != MysqlLeaseRequest::Kind::kAcquire || !has_leased)
      continue;
    if (auto due = name_sweep_.OnGrant(request.lock)) sweep_after = due;
  }
  std::vector<MysqlLeaseRequest> again = batch->Finish();
  {
    const MutexLock lock(&mu_);
    line->waiting.insert(line->waiting.begin(),
                         std::make_move_iterator(again.begin()),
                         std::make_move_iterator(again.end()));
  }
  Schedule(line);
  if (has_leased) RefreshServerRecord();
  SweepNames(sweep_after);
}

void MysqlLeaseQueue::SweepNames(const std::optional<std::string>& after) {
  if (!after.has_value()) return;
  const auto last = std::make_shared<absl::StatusOr<std::string>>();
  lanes_.Add(
      "",
      [from = *after, last](MysqlConnection& mysql) -> absl::StatusOr<bool> {
        const MysqlReply reply = SweepMysqlNames(mysql, from, &last->emplace());
        if (!reply.status.ok()) *last = reply.status;
        if (reply.is_lost) return reply.status;
        return true;
      },
      [this, last](const absl::StatusOr<bool>&) {
        SweepNames(name_sweep_.OnStep(*last));
      });
}

// No statement of a grant can afford to read the settings of replication, which
// can change at any time. So they are read after a request has been answered.
// Behind a proxy, this also lets a renewal begin the grace period.
void MysqlLeaseQueue::RefreshServerRecord() {
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PollLoop::Now();
    if (now < refresh_at_) return;
    refresh_at_ = now + kRecordRefreshInterval;
  }
  lanes_.Add(
      "",
      [](MysqlConnection& mysql) -> absl::StatusOr<bool> {
        const MysqlReply reply = RecordMysqlServer(
            [&](const std::string& sql) { return mysql.Run(sql); });
        if (reply.is_lost) return reply.status;
        return true;
      },
      [](const absl::StatusOr<bool>&) {});
}

void MysqlLeaseQueue::NoteBlockedLocks(const MysqlLeaseBatch& batch) {
  const MutexLock lock(&mu_);
  if (batch.status().ok()) {
    for (const MysqlLeaseRequest& request : batch.requests())
      blocked_locks_.erase(request.lock);
  } else if (!batch.blocked_lock().empty()) {
    if (blocked_locks_.size() >= kBlockedLocksMax) blocked_locks_.clear();
    blocked_locks_.insert(batch.blocked_lock());
  }
}

// Fails all waiting requests of `line`, after the lane has refused to run their
// batch.
void MysqlLeaseQueue::FailAll(Line* line, const absl::Status& error) {
  std::deque<MysqlLeaseRequest> all;
  {
    const MutexLock lock(&mu_);
    line->is_scheduled = false;
    all.swap(line->waiting);
  }
  for (MysqlLeaseRequest& request : all) std::move(request.done)(error);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
