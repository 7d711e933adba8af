// SPDX-License-Identifier: Apache-2.0
//
// Each live process holds a numbered lock, called its slot; see ProcessSlots. A
// thread polls the set of held slots, and computes from that set which
// partitions this process should own. It runs one LockedWorker for each of
// those partitions. The worker takes the partition's lock, and calls the user's
// function, the work.

#include "trivet/parts/locks/partitions.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/background_thread.h"
#include "src/parts/locks/partition_format.h"
#include "src/parts/locks/process_slots.h"
#include "src/parts/locks/stop_listener.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class Partitions::Impl : public internal::ForkGuard {
 public:
  Impl(Locks* locks, const std::string& name, int count, Work work)
      : locks_(locks),
        subject_("the partitions " + internal::Quoted(name)),
        prefix_(internal::PartitionPrefix(name)),
        count_(count),
        work_(std::move(work)),
        slots_(locks, name, count) {}

  ~Impl() {
    Stop();
    thread_.Join();
  }

  absl::Status Start() {
    absl::Status polled = slots_.Open(locks_->options());
    if (!polled.ok()) return polled;
    polled = slots_.Poll();
    if (internal::IsPermanent(polled))
      return internal::WithContext(subject_, internal::Unmarked(polled));
    {
      const internal::MutexLock lock(&mu_);
      health_ = polled;
    }
    return thread_.Start([this, first = std::move(polled)] { Run(first); });
  }

  void AwaitStop() {
    if (IsForked()) return;
    const internal::MutexLock lock(&mu_);
    mu_.Await(internal::WhenSet(&stopping_));
  }

  absl::Status Health() {
    if (IsForked()) return CheckNotForked();
    const internal::MutexLock lock(&mu_);
    if (stopping_) return absl::CancelledError("the Locks are shutting down");
    return internal::WithContext(subject_, internal::Unmarked(health_));
  }

 private:
  // The interval between polls of the live processes. A partition that moves to
  // another process has no owner for about this long.
  static constexpr absl::Duration kPoll = absl::Milliseconds(400);
  static constexpr absl::Duration kLogAfter = absl::Seconds(3);
  static constexpr absl::Duration kStopPatience = absl::Seconds(10);
  // How long a worker pauses before it runs the work again.
  static constexpr absl::Duration kPause = absl::Seconds(1);
  static constexpr int kRestTtls = 4;

  struct Leaving {
    int partition;
    MonotonicTime since;
    std::unique_ptr<LockedWorker> worker;
  };

  struct Failures {
    MonotonicTime first;
    MonotonicTime last;
  };

  absl::Duration ttl() const { return locks_->options().client.lease.ttl; }
  MonotonicTime Now() const { return locks_->executor()->Now(); }

  void Stop() {
    const internal::MutexLock lock(&mu_);
    stopping_ = true;
  }

  void Run(absl::Status status) {
    for (MonotonicTime next = Now() + kPoll;; status = slots_.Poll()) {
      if (status.ok()) status = GiveWayIfAllFail();
      FollowView(slots_.view());
      WatchLeases();
      status.Update(ReapWorkers());
      Log(status);
      status.Update(ErrorOfWorkers());
      const internal::MutexLock lock(&mu_);
      health_ = status;
      if (mu_.AwaitWithTimeout(internal::WhenSet(&stopping_), next - Now()))
        break;
      next = Now() + kPoll;
    }
    FollowView({});
    slots_.Leave();
    while (!leaving_.empty()) {
      leaving_.front().worker->HasEnded(/*wait=*/kPoll);
      Log(ReapWorkers());
    }
    log_.Flush();
  }

  // Logs the work's errors and `stall`. All partitions use one log, so they
  // share its limit on the number of lines.
  void Log(const absl::Status& stall) {
    std::vector<std::string> errors;
    {
      const internal::MutexLock lock(&mu_);
      errors.swap(unlogged_);
    }
    for (const std::string& error : errors)
      log_.Note(Now(), LogEvent::Level::kWarning, "work_failed", error);
    std::vector<internal::Problem> problems;
    if (!stall.ok())
      problems.push_back({"partitions_stalled", internal::LogText(stall), "",
                          kLogAfter, stall.code()});
    log_.Update(Now(), problems);
  }

  absl::Status RunWork(int partition, const HeldLock& held) {
    absl::Status result = work_(partition, held);
    const bool has_failed =
        !result.ok() && !held.StopRequested() && !locks_->StopRequested();
    const MonotonicTime now = Now();
    const internal::MutexLock lock(&mu_);
    const auto earlier = failing_.extract(partition);
    if (!has_failed) return result;
    const bool continues = earlier && IsRecent(earlier.mapped());
    failing_[partition] = {continues ? earlier.mapped().first : now, now};
    unlogged_.push_back(absl::StrCat("partition ", partition,
                                     " is tried again after ",
                                     internal::LogText(result)));
    result.SetPayload(internal::kLoggedPayload, {});
    return result;
  }

  // Work that has run for a ttl since its last error has recovered.
  bool IsRecent(const Failures& failures) const {
    return Now() < failures.last + kPause + ttl();
  }

  // Gives up this process's slot for a while if the work of all its partitions
  // has kept failing for a ttl, while another process was not failing. Returns
  // an error for as long as this process stays away.
  absl::Status GiveWayIfAllFail() {
    const std::vector<Failures> failing = RepeatedFailures();
    slots_.ShowFailing(!failing.empty());
    const bool is_alone = !failing.empty() &&
                          failing.size() == workers_.size() &&
                          slots_.HasWorkingPeer();
    if (!is_alone) alone_since_ = Now();
    const auto has_lasted = [this](const Failures& one) {
      return one.last >= alone_since_ + ttl() - kPause;
    };
    if (is_alone && std::all_of(failing.begin(), failing.end(), has_lasted)) {
      away_until_ = Now() + kRestTtls * ttl();
      slots_.StayAway(away_until_);
    }
    if (slots_.view().own.has_value() || Now() >= away_until_)
      return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("the work of all its partitions has kept failing, so this "
                     "process leaves them to the others for ",
                     absl::FormatDuration(kRestTtls * ttl())));
  }

  std::vector<Failures> RepeatedFailures() {
    std::vector<Failures> repeated;
    const internal::MutexLock lock(&mu_);
    for (const auto& [partition, failures] : failing_) {
      if (workers_.count(partition) > 0 && failures.first < failures.last &&
          IsRecent(failures))
        repeated.push_back(failures);
    }
    return repeated;
  }

  void FollowView(const internal::ProcessSlots::View& view) {
    if (view.own.has_value() && view.live != planned_for_) {
      planned_for_ = view.live;
      owners_ = internal::AssignPartitions(view.live, count_);
    }
    for (int partition = 0; partition < count_; ++partition) {
      if (view.own.has_value() &&
          owners_[static_cast<size_t>(partition)] == view.own) {
        EnsureWorker(partition);
      } else if (auto former = workers_.extract(partition)) {
        // Keep the worker in `leaving_` until it has ended. Destroying it now
        // would block until its work returns, which would delay the other
        // partitions.
        former.mapped()->AskToStop();
        leaving_.push_back({partition, Now(), std::move(former.mapped())});
      }
    }
  }

  // Reads the partitions' leases regularly. That is needed if the store has no
  // clock by which it expires leases. This process then treats a lease as
  // expired only after it has seen the lease unchanged for a ttl.
  //
  // Without these reads, a killed process's partitions would have no owner for
  // two ttls. This process would first wait a ttl for the killed process's slot
  // to expire, and only then begin to watch the partitions' leases.
  //
  // A store that sends notifications of releases always has a clock, so this
  // method skips such a store.
  void WatchLeases() {
    LockBackend& backend = *locks_->backend();
    if (backend.Traits().notifies || Now() < watch_at_ ||
        is_watching_->exchange(true))
      return;
    watch_at_ = Now() + ttl() / 3;
    // Errors are ignored, because ProcessSlots::Poll reports a failing store.
    backend.FindHeld(
        prefix_, count_, watch_at_,
        [flag = is_watching_](const auto& /*held*/) { *flag = false; });
  }

  void EnsureWorker(int partition) {
    std::unique_ptr<LockedWorker>& worker = workers_[partition];
    // A worker in `workers_` has ended only if its thread could not start. Such
    // a worker is replaced.
    if (worker != nullptr && !worker->HasEnded()) return;
    worker = std::make_unique<LockedWorker>(
        locks_, absl::StrCat(prefix_, partition),
        [this, partition](const HeldLock& held) {
          return RunWork(partition, held);
        },
        kPause);
  }

  // Destroys the workers in `leaving_` that have ended. Returns an error if a
  // worker's thread could not start, or if a partition's work ignores the
  // request to stop.
  absl::Status ReapWorkers() {
    leaving_.remove_if(
        [](const Leaving& one) { return one.worker->HasEnded(); });
    for (const auto& [partition, worker] : workers_) {
      if (worker->HasEnded()) return worker->status();
    }
    if (leaving_.empty() || Now() < leaving_.front().since + kStopPatience)
      return absl::OkStatus();
    return absl::DeadlineExceededError(absl::StrCat(
        "partition ", leaving_.front().partition,
        " cannot move, because its work has ignored a request to stop for ",
        absl::FormatDuration(kStopPatience),
        "; let it check HeldLock::StopRequested"));
  }

  absl::Status ErrorOfWorkers() const {
    for (const auto& [partition, worker] : workers_) {
      if (const absl::Status error = worker->status(); !error.ok())
        return internal::WithContext(absl::StrCat("partition ", partition),
                                     error);
    }
    return absl::OkStatus();
  }

  Locks* const locks_;
  const std::string subject_;
  const std::string prefix_;
  const int count_;
  const Work work_;

  // After Start, only `thread_` uses these members.
  internal::ProcessSlots slots_;
  internal::ProblemLog log_{locks_->event_log(), "lock", subject_};
  std::set<int> planned_for_;
  std::vector<int> owners_;
  std::map<int, std::unique_ptr<LockedWorker>> workers_;
  std::list<Leaving> leaving_;
  MonotonicTime away_until_ = MonotonicTime::InfinitePast();
  // Since when all of this process's partitions have been failing while another
  // process was not failing.
  MonotonicTime alone_since_;
  MonotonicTime watch_at_ = MonotonicTime::InfinitePast();
  const std::shared_ptr<std::atomic<bool>> is_watching_ =
      std::make_shared<std::atomic<bool>>(false);

  internal::Mutex mu_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status health_ ABSL_GUARDED_BY(mu_);
  // For each partition whose work keeps failing, the times of the first and the
  // latest failure.
  std::map<int, Failures> failing_ ABSL_GUARDED_BY(mu_);
  std::vector<std::string> unlogged_
      ABSL_GUARDED_BY(mu_);  // Errors of the work.
  const internal::StopListener listener_{locks_, [this] { Stop(); }};
  internal::BackgroundThread thread_;
};

absl::StatusOr<std::unique_ptr<Partitions>> Partitions::Start(
    Locks* locks, const std::string& name, int count, Work work) {
  if (locks == nullptr) return absl::InvalidArgumentError("locks is null");
  if (work == nullptr)
    return absl::InvalidArgumentError("work is empty; pass a function");
  if (count < 1 || count > kCountMax) {
    return internal::InvalidValue(
        "count", count,
        absl::StrCat("1 to ", kCountMax,
                     "; for more pieces of work, give each partition several"));
  }
  absl::Status valid = locks->CheckNotForked();
  if (!valid.ok()) return valid;
  const size_t added =
      absl::StrCat(internal::PartitionPrefix(""), kCountMax).size();
  valid = internal::CheckSize(
      "name", name, 1,
      std::max(locks->backend()->Traits().lock_name_max, added) - added);
  if (!valid.ok()) return valid;
  auto impl = internal::MakeForkSafe<Impl>(locks, name, count, std::move(work));
  if (absl::Status started = impl->Start(); !started.ok()) return started;
  return std::unique_ptr<Partitions>(new Partitions(std::move(impl)));
}

Partitions::Partitions(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Partitions::~Partitions() = default;
void Partitions::AwaitStop() const { impl_->AwaitStop(); }
absl::Status Partitions::Health() const { return impl_->Health(); }

TRIVET_NAMESPACE_END
}  // namespace trivet
