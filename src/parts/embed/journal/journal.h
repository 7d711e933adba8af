// SPDX-License-Identifier: Apache-2.0
//
// Journal: the only thread that calls a KeyValueStore. Each operation runs on
// this thread as a *job*, and the queued jobs run in batches called *rounds*.
// The journal does group commit: jobs write to an in-memory overlay, and one
// sync stores the overlay. Then the jobs are *answered* in order, which means
// that their callbacks get the results. DESIGN.md has the rules, E1 to E3 and
// E6.
//
// Thread safety: thread-safe, except where noted.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_JOURNAL_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_JOURNAL_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/wait.h"
#include "src/io/background_thread.h"
#include "src/parts/embed/journal/edit.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT Journal {
 public:
  using Job = absl::AnyInvocable<void() &&>;

  // Patience decides what a job does while the store's writes are failing. With
  // kFails, the job fails. With kWaitsIfHosted, the job waits for the store to
  // recover. But until a Host or Cluster has called BeginHosting,
  // kWaitsIfHosted acts like kFails.
  enum Patience { kFails, kWaitsIfHosted };

  // `after_jobs` runs after each round of jobs. It returns the time at which it
  // must run again even if no job arrives.
  Journal(KeyValueStore* store, const EventLog* log,
          std::function<MonotonicTime()> after_jobs);
  ~Journal();

  // Returns the current time, or the simulated time in a simulation. All code
  // that uses the store must therefore get the time from this method.
  MonotonicTime Now() const;
  bool IsSimulated() const { return simulated_ != nullptr; }

  absl::Status Start();

  // Runs the remaining jobs, makes a last attempt to write, and then answers
  // every job.
  void Stop();

  void Post(Job job);

  // Runs `operation`, which takes an Edit& and returns a Status or StatusOr. If
  // `operation` fails, its writes are discarded. `done` gets the operation's
  // result or the store's error.
  template <typename Operation, typename Done>
  void Run(Operation operation, Done done, Patience patience = kFails) {
    Post([this, run = std::move(operation), reply = std::move(done),
          patience]() mutable {
      using Result = std::invoke_result_t<Operation&, Edit&>;
      Edit edit = Begin(patience);
      Result result = edit.ok() ? run(edit) : Result(edit.status());
      End(edit, std::move(result), std::move(reply), patience);
    });
  }

  // Call is the blocking form of Run. If the latest write to the store has
  // failed, Call first retries that write.
  template <typename Operation>
  auto Call(Operation operation) {
    using Result = std::invoke_result_t<Operation&, Edit&>;
    if (const absl::Status status = CheckMayBlock(); !status.ok())
      return Result(status);
    Post([this] {
      if (!error_.ok()) Sync();
    });
    return internal::Block<Result>([&](auto done) {
      RunBlocking([&] { Run(std::move(operation), std::move(done)); });
    });
  }

  // Runs `caller`, a function that posts jobs and may block until they are
  // answered. A simulation has no second thread that could run those jobs. So
  // in a simulation, Post runs each job immediately while `caller` is running.
  void RunBlocking(absl::FunctionRef<void()> caller);

  // Blocks until all earlier jobs are answered, except for jobs that are
  // waiting for a failing store to recover.
  void AwaitJobs();

  absl::Status CheckMayBlock() const;
  absl::Status Health() const;
  absl::Status HealthOfReads() const;
  absl::Duration FailedFor() const;  // See HostStatus::store_failed_for.
  // Fails if the journal's current job or sync has been running for `limit` or
  // longer.
  absl::Status CheckProgress(absl::Duration limit = absl::Seconds(5)) const;
  uint64_t syncs() const { return syncs_; }

  // Only jobs may call the remaining methods.

  // Begin and End are the two halves of Run. An Edit that is never passed to
  // End or Keep has no effect.
  Edit Begin(Patience patience = kFails);
  template <typename Result, typename Done>
  void End(Edit& edit, Result result, Done done, Patience patience = kFails) {
    if (!edit.ok()) result = edit.status();
    if (result.ok()) Keep(edit);
    Queue(edit, patience,
          [kept = std::move(result),
           reply = std::move(done)](const absl::Status& written) mutable {
            if (!written.ok()) kept = written;
            std::move(reply)(std::move(kept));
          });
  }

  // Adds the writes of `edit` to the overlay, even while the store is failing.
  void Keep(Edit& edit);

  // Restarts the store's clock (see ClockEntry) from `time`. From then on,
  // every sync also writes the clock's current value.
  void StartClock(uint64_t time);

  // HostNode::Open calls BeginHosting as its last step. From then on, jobs with
  // kWaitsIfHosted wait for a failing store to recover, and `on_health` runs
  // whenever Health changes.
  //
  // Returns an error if any earlier write has failed, even if the store has
  // since recovered. The coordinator or the participant may have stopped
  // because of that failure.
  absl::Status BeginHosting(std::function<void()> on_health);

  void Warn(const std::string& name, std::string message);

 private:
  class SimulatedThread;
  using Reply = absl::AnyInvocable<void(const absl::Status& written) &&>;
  struct Pending {
    Reply reply;
    Patience patience;
  };

  static constexpr char kJobStep[] =
      "KeyValueStore::Get, Scan or your callback";
  static constexpr char kSyncStep[] = "KeyValueStore::WriteAndSync";

  // A *turn* is one iteration of the loop: RunRounds, and then SyncAndAnswer.
  void Loop();
  MonotonicTime NextTurnAt() const;
  bool WaitForJobs(MonotonicTime until);
  void RunRounds();
  void SyncAndAnswer();
  void RunLastTurns();

  MonotonicTime BeginStep(const char* step);  // Returns the current time.
  bool RunRound();
  bool HasCrashed() const;
  void Queue(const Edit& edit, Patience patience, Reply reply);
  bool CheckMedium();
  absl::Status WriteOverlay();
  void Sync();
  void Answer();
  void LogProblems();
  void RepeatFailedReads();
  bool Waits(Patience patience) const {
    return patience == kWaitsIfHosted && on_health_ != nullptr;
  }
  uint64_t Time() const;

  const std::function<MonotonicTime()> after_jobs_;
  std::atomic<uint64_t> syncs_{0};

  mutable internal::Mutex mu_;
  std::vector<Job> jobs_ ABSL_GUARDED_BY(mu_);
  // Other threads read this copy of error_.
  absl::Status health_ ABSL_GUARDED_BY(mu_);
  absl::Status health_of_reads_ ABSL_GUARDED_BY(mu_);
  // The time at which writes began to fail, and the same for reads. Each is
  // InfiniteFuture while those operations succeed.
  MonotonicTime writes_fail_since_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
  MonotonicTime reads_fail_since_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
  // The name of the thread's current activity, or null while it waits for jobs.
  const char* step_ ABSL_GUARDED_BY(mu_) = nullptr;
  MonotonicTime step_began_ ABSL_GUARDED_BY(mu_);

  // Only the journal's thread uses the following members.
  std::vector<Job> taken_;
  size_t next_job_ = 0;  // The jobs in taken_ before this index have run.
  Overlay overlay_;
  std::vector<Reply> early_;
  std::vector<Pending> pending_;
  bool owes_sync_ = false;  // The pending answers wait for a sync.
  MonotonicTime sync_at_ = MonotonicTime::InfiniteFuture();
  MonotonicTime after_jobs_at_ = MonotonicTime::InfiniteFuture();
  MonotonicTime log_at_ = MonotonicTime::InfiniteFuture();
  std::optional<MonotonicTime> clock_origin_;
  absl::Status error_;  // This is the result of the latest write.
  absl::Status first_error_;
  absl::Status medium_error_;  // This error is never cleared.
  uint32_t failures_ = 0;      // This many writes have failed in a row.
  bool is_stopping_ = false;
  std::function<void()> on_health_;
  internal::ProblemLog log_;

  // In a simulation, this object replaces thread_.
  std::unique_ptr<SimulatedThread> simulated_;
  internal::BackgroundThread thread_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_JOURNAL_H_
