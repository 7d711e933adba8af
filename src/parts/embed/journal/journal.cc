// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/journal.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/thread/system_clock.h"
#include "src/internal/backoff.h"
#include "src/internal/guarded.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/random.h"
#include "src/internal/simulated_process.h"
#include "src/internal/wait.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/failed_reads.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/journal/simulated_thread.h"
#include "src/parts/embed/journal/store_check.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// A write that is not urgent is delayed, so that it can share another job's
// sync. The delay is kSoonDelay for Edit::kSyncSoon, and kLazyDelay for the
// lower urgencies. The journal syncs at once if more than kLazyWritesMax
// entries are unwritten.
constexpr absl::Duration kSoonDelay = absl::Milliseconds(5);
constexpr absl::Duration kLazyDelay = absl::Seconds(1);
constexpr size_t kLazyWritesMax = 4096;

// A *round* runs the jobs that were queued when it began. Up to this many
// rounds run before a sync, so that jobs which arrive during a round can share
// that sync.
constexpr int kRoundsMax = 4;

// Once a round has run for this long, it starts no further job. Without this
// limit, the first jobs of a long backlog could not return their results until
// the whole backlog had run, and their callers could time out.
constexpr absl::Duration kRoundTimeMax = absl::Milliseconds(20);

constexpr absl::Duration kRewriteMin = absl::Milliseconds(10);
constexpr absl::Duration kRewriteMax = absl::Seconds(1);

thread_local const Journal* journal_of_this_thread = nullptr;

}  // namespace

Journal::Journal(KeyValueStore* store, const EventLog* log,
                 std::function<MonotonicTime()> after_jobs)
    : after_jobs_(std::move(after_jobs)), log_(log, "embed", "") {
  overlay_.store = store;
  if (auto* const process = internal::Simulator::ProcessOf(store))
    simulated_ = std::make_unique<SimulatedThread>(this, process);
}

Journal::~Journal() = default;

MonotonicTime Journal::Now() const {
  return IsSimulated() ? simulated_->Now() : internal::SystemNow();
}

bool Journal::HasCrashed() const {
  return IsSimulated() && simulated_->HasCrashed();
}

absl::Status Journal::Start() {
  if (IsSimulated()) return absl::OkStatus();
  return thread_.Start([this] { Loop(); });
}

void Journal::Stop() {
  if (IsSimulated()) return simulated_->Join();
  Post([this] { is_stopping_ = true; });
  thread_.Join();
}

void Journal::Post(Job job) {
  // Read simulated_ before queuing the job. Once queued, the job may finish at
  // any moment, and another thread may then destroy this Journal.
  SimulatedThread* const simulated = simulated_.get();
  {
    const internal::MutexLock lock(&mu_);
    jobs_.push_back(std::move(job));
  }
  if (simulated != nullptr) simulated->Wake();
}

void Journal::RunBlocking(absl::FunctionRef<void()> caller) {
  if (IsSimulated()) return simulated_->RunBlocking(caller);
  caller();
}

void Journal::AwaitJobs() {
  TRIVET_INVARIANT(CheckMayBlock().ok(),
                   "REQUIRES: not destroyed on the store's thread");
  internal::Block<absl::Status>([this](auto done) {
    RunBlocking(
        [&] { Run([](Edit&) { return absl::OkStatus(); }, std::move(done)); });
  }).IgnoreError();
}

absl::Status Journal::CheckMayBlock() const {
  const bool is_current =
      IsSimulated() ? simulated_->IsCurrent() : journal_of_this_thread == this;
  if (!is_current) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a blocking call on the store's thread would wait for itself; make it "
      "outside of the store's callbacks");
}

absl::Status Journal::Health() const {
  const internal::MutexLock lock(&mu_);
  return health_;
}

absl::Status Journal::HealthOfReads() const {
  const internal::MutexLock lock(&mu_);
  return health_of_reads_;
}

absl::Duration Journal::FailedFor() const {
  const internal::MutexLock lock(&mu_);
  const MonotonicTime now = Now();
  return now - std::min({now, writes_fail_since_, reads_fail_since_});
}

absl::Status Journal::CheckProgress(absl::Duration limit) const {
  const internal::MutexLock lock(&mu_);
  const absl::Duration age = Now() - step_began_;
  if (step_ == nullptr || age < limit) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "a call of ", step_, " has not returned for ", absl::ToInt64Seconds(age),
      "s, so the store's transactions and locks wait; check its disk"));
}

MonotonicTime Journal::BeginStep(const char* step) {
  const internal::MutexLock lock(&mu_);
  step_ = step;
  step_began_ = Now();
  return step_began_;
}

Edit Journal::Begin(Patience patience) {
  return {&overlay_, Time(), Waits(patience) ? absl::OkStatus() : error_};
}

void Journal::Keep(Edit& edit) {
  if (edit.writes_.empty()) return;
  // `hint` saves searches of the map. A log's records have consecutive keys, so
  // each record after the first belongs right behind the previous record.
  auto hint = overlay_.unwritten.end();
  while (!edit.writes_.empty()) {
    auto write = edit.writes_.extract(edit.writes_.begin());
    if (IsCached(write.key())) overlay_.cached[write.key()] = write.mapped();
    Edit::Value value = std::exchange(write.mapped(), std::nullopt);
    const auto kept = overlay_.unwritten.insert(hint, std::move(write));
    // Assign the value separately, because insert does not replace an existing
    // key.
    kept->second = std::move(value);
    hint = std::next(kept);
  }
  if (!error_.ok()) return;  // Sync has already scheduled a retry.
  const bool is_forced =
      edit.urgency_ == Edit::kSyncNow || edit.urgency_ == Edit::kSyncSoon;
  absl::Duration delay = is_forced ? kSoonDelay : kLazyDelay;
  if (edit.urgency_ == Edit::kSyncNow ||
      overlay_.unwritten.size() > kLazyWritesMax)
    delay = absl::ZeroDuration();
  owes_sync_ = owes_sync_ || is_forced;
  sync_at_ = std::min(sync_at_, Now() + delay);
}

void Journal::Queue(const Edit& edit, Patience patience, Reply reply) {
  if (!edit.ok() && error_.ok())
    Warn("read_failed", internal::LogText(edit.status()));
  if (edit.urgency_ == Edit::kEarly) {
    early_.push_back(std::move(reply));
  } else {
    pending_.push_back({std::move(reply), patience});
  }
}

void Journal::StartClock(uint64_t time) {
  clock_origin_ = Now() - absl::Microseconds(time);
}

uint64_t Journal::Time() const {
  if (!clock_origin_.has_value()) return 0;
  return static_cast<uint64_t>(
      absl::ToInt64Microseconds(Now() - *clock_origin_));
}

absl::Status Journal::BeginHosting(std::function<void()> on_health) {
  on_health_ = std::move(on_health);
  return first_error_;
}

void Journal::Warn(const std::string& name, std::string message) {
  const MonotonicTime now = Now();
  log_.Note(now, LogEvent::Level::kWarning, name, std::move(message));
  log_at_ = std::min(log_at_, now + internal::kProblemPoll);
}

void Journal::Loop() {
  journal_of_this_thread = this;
  while (!is_stopping_) {
    WaitForJobs(NextTurnAt());
    RunRounds();
    SyncAndAnswer();
  }
  RunLastTurns();
}

MonotonicTime Journal::NextTurnAt() const {
  return std::min(
      {sync_at_, after_jobs_at_, log_at_, overlay_.failed_reads.due_at()});
}

bool Journal::WaitForJobs(MonotonicTime until) {
  if (next_job_ < taken_.size()) return true;
  const internal::MutexLock lock(&mu_);
  step_ = nullptr;
  return mu_.AwaitWithTimeout(
      [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !jobs_.empty(); },
      until - Now());
}

void Journal::RunRounds() {
  for (int round = 0; round < kRoundsMax; ++round) {
    if (!RunRound()) return;
  }
}

void Journal::SyncAndAnswer() {
  const MonotonicTime now = Now();
  // If a sync is due, Sync calls CheckMedium itself.
  if (now < sync_at_) CheckMedium();
  if (now >= sync_at_) Sync();
  if (now >= log_at_) LogProblems();
  Answer();
  RepeatFailedReads();
}

void Journal::RunLastTurns() {
  on_health_ = nullptr;
  do {
    if (clock_origin_.has_value()) Sync();
    Answer();
  } while (RunRound());
  log_.Flush();
}

// Returns whether the round has run any job.
bool Journal::RunRound() {
  if (next_job_ == taken_.size()) {
    taken_.clear();
    next_job_ = 0;
    const internal::MutexLock lock(&mu_);
    taken_.swap(jobs_);
  }
  const MonotonicTime end = BeginStep(kJobStep) + kRoundTimeMax;
  while (next_job_ < taken_.size()) {
    std::exchange(taken_[next_job_++], nullptr)();
    if (BeginStep(kJobStep) >= end) break;
  }
  after_jobs_at_ = after_jobs_();
  if (!early_.empty()) CheckMedium();
  for (Reply& reply : std::exchange(early_, {}))
    std::move(reply)(medium_error_);
  return !taken_.empty();
}

// Rule E6 of DESIGN.md: checks that the store's path still leads to the files
// that the store opened. A failed check is permanent, because the overlay (the
// writes that are still only in memory) may contain values that were computed
// from the wrong files.
bool Journal::CheckMedium() {
  if (!medium_error_.ok()) return false;
  medium_error_ = CheckMediumOf(*overlay_.store);
  if (medium_error_.ok()) return true;
  sync_at_ = MonotonicTime::InfinitePast();  // Sync reports the error.
  return false;
}

absl::Status Journal::WriteOverlay() {
  if (HasCrashed()) return absl::UnavailableError("the process has crashed");
  if (!CheckMedium()) return medium_error_;
  if (++syncs_ % 32 == 0) {
    const std::string markers = KeyOf(Table::kMarkers);
    overlay_.cached.erase(overlay_.cached.lower_bound(markers),
                          overlay_.cached.lower_bound(EndOf(markers)));
  }
  BeginStep(kSyncStep);
  const absl::Status written = internal::Guarded(
      [this] { return overlay_.store->WriteAndSync(overlay_.unwritten); });
  BeginStep(kJobStep);
  return CheckMedium() ? StoreError("WriteAndSync", written) : medium_error_;
}

// Rule E2: the unwritten changes stay in memory until a single call of
// WriteAndSync has stored all of them.
void Journal::Sync() {
  const std::string clock = KeyOf(Table::kClock);
  overlay_.unwritten[clock] = Seal(ClockEntry{Time()}, clock);
  const bool was_ok = error_.ok();
  error_ = WriteOverlay();
  owes_sync_ = false;
  if (error_.ok()) {
    overlay_.unwritten.clear();
    sync_at_ = MonotonicTime::InfiniteFuture();
    failures_ = 0;
    if (was_ok) return;
  } else {
    first_error_.Update(error_);
    sync_at_ =
        Now() + internal::BackoffDelay(kRewriteMin, kRewriteMax, failures_++,
                                       internal::RandomSeed());
  }
  LogProblems();
  {
    const internal::MutexLock lock(&mu_);
    health_ = error_;
    writes_fail_since_ = error_.ok() ? MonotonicTime::InfiniteFuture()
                                     : std::min(writes_fail_since_, Now());
  }
  if (on_health_ != nullptr) on_health_();
}

void Journal::Answer() {
  // Rule E1: while any job is waiting for its writes to be synced, hold back
  // the results of all pending jobs.
  if (owes_sync_) return;
  for (Pending& pending : std::exchange(pending_, {})) {
    if (!error_.ok() && Waits(pending.patience)) {
      pending_.push_back(std::move(pending));
    } else {
      std::exchange(pending.reply, nullptr)(error_);
    }
  }
}

void Journal::RepeatFailedReads() {
  KeyValueStore& store = *overlay_.store;
  FailedReads& reads = overlay_.failed_reads;
  if (!reads.RepeatIfDue(store, [this] { return Now(); })) return;
  const absl::Status health = reads.Health();
  // FailedFor tells a supervisor when to restart the node, so it must count the
  // time for which the store can read nothing. Counting failed writes is not
  // enough, because jobs on such a store fail before they write. But FailedFor
  // must ignore a single unreadable row, which a restart cannot fix. To tell
  // the two cases apart, read the entry with the format version, which every
  // store has.
  const bool fails_altogether =
      !health.ok() &&
      !internal::Guarded([&] { return store.Get(KeyOf(Table::kFormat)); }).ok();
  {
    const internal::MutexLock lock(&mu_);
    // Report even a damaged entry as kUnavailable. The user of a Host would
    // take kDataLoss to mean that a whole store was lost.
    health_of_reads_ =
        health.ok() ? health : absl::UnavailableError(health.message());
    reads_fail_since_ = fails_altogether ? std::min(reads_fail_since_, Now())
                                         : MonotonicTime::InfiniteFuture();
  }
  LogProblems();
}

void Journal::LogProblems() {
  if (HasCrashed()) return;
  std::vector<internal::Problem> problems;
  if (!medium_error_.ok()) {
    problems.push_back(
        {"store_failing",
         absl::StrCat("the store's volume has changed, so its transactions and "
                      "locks fail; check the mount, and restart the node: ",
                      medium_error_.message()),
         "medium"});
  } else if (!error_.ok()) {
    problems.push_back(
        {"store_failing",
         absl::StrCat("the store's transactions and locks wait until it can "
                      "write again; check its disk: ",
                      error_.message())});
  }
  if (auto unreadable = overlay_.failed_reads.ToProblem())
    problems.push_back(*std::move(unreadable));
  const MonotonicTime now = Now();
  log_.Update(now, problems);
  log_at_ = log_.HasPending() ? now + internal::kProblemPoll
                              : MonotonicTime::InfiniteFuture();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
