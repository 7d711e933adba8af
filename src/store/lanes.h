// SPDX-License-Identifier: Apache-2.0
//
// Lanes: runs a store's blocking calls on a few threads. A lane is one thread
// with one Session, such as a connection. A key always uses the same lane, so
// its calls keep their order, and a lane starts with its first call.
//
// An urgent call never waits for an ordinary call. If its key's lane is busy,
// the urgent call uses a spare lane, so it may overtake earlier calls.
//
// When a call returns kUnavailable, the calls that are queued in its lane fail
// with the same error, so that an outage builds no backlog. To limit the
// backlog of a slow server, a call also fails if it was queued for longer than
// `wait_max`.
//
// Thread safety: thread-safe. Create it with MakeForkSafe.

#ifndef TRIVET_SRC_STORE_LANES_H_
#define TRIVET_SRC_STORE_LANES_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/progress_counter.h"
#include "src/io/batch_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The state of a Lanes object that a long-running call needs to check. The call
// finds this state through `signals_of_this_lane`.
struct LaneSignals {
  std::atomic<bool> is_closing{false};  // The call should give up.

  // The number of pending lock releases. An exiting process waits for these
  // releases as long as the store reports progress. While any is pending, a
  // call that is only waiting must therefore not report progress.
  std::atomic<int> releases{0};
};
inline thread_local const LaneSignals* signals_of_this_lane = nullptr;

template <typename Session>
class Lanes : public ForkGuard {
 public:
  // Each lane calls `make` once, and destroys the result on its own thread.
  // `spares` is the number of spare lanes for each ordinary one.
  Lanes(size_t count, absl::Duration wait_max,
        std::function<std::unique_ptr<Session>()> make, size_t spares = 1)
      : wait_max_(wait_max),
        make_(std::move(make)),
        count_(count),
        spare_count_(spares * count),
        lanes_(count + spare_count_ + 1) {}

  // Waits for the running calls, and fails the queued calls with kUnavailable.
  ~Lanes() {
    {
      const MutexLock lock(&mu_);
      signals_.is_closing = true;
    }
    for (Lane& lane : lanes_) {
      lane.thread.Push([&lane] { lane.session = nullptr; });
      lane.thread.Stop();
    }
  }

  // Starts the lane of `key` ahead of its first call. Returns
  // kResourceExhausted if no thread can be started.
  absl::Status Start(std::string_view key) {
    const MutexLock lock(&mu_);
    return StartLane(&LaneOf(key));
  }

  // Runs `call(session)` on the lane of `key`, and passes the resulting
  // StatusOr to `done` on the lane's thread. If the call cannot be queued,
  // `done` receives the error before Add returns.
  template <typename Call, typename Done>
  void Add(std::string_view key, Call call, Done done) {
    AddTo(LaneOf(key), std::move(call), std::move(done));
  }

  template <typename Call, typename Done>
  void AddUrgent(std::string_view key, Call call, Done done) {
    Lane& own = LaneOf(key);
    AddTo(own.pending == 0 ? own : lanes_[count_ + HashOf(key) % spare_count_],
          std::move(call), std::move(done));
  }

  // Like Add, but uses a separate lane, so that a slow call does not delay the
  // calls for any key.
  template <typename Call, typename Done>
  void AddSlow(Call call, Done done) {
    AddTo(lanes_.back(), std::move(call), std::move(done));
  }

  uint64_t progress() const { return progress_.count(); }
  LaneSignals& signals() { return signals_; }

 private:
  using Clock = std::chrono::steady_clock;
  using Task = absl::AnyInvocable<void() &&>;

  struct Lane {
    std::unique_ptr<Session> session;
    std::atomic<uint64_t> outages{0};  // Counts kUnavailable results.
    // The latest kUnavailable result. Only the lane's thread accesses it.
    absl::Status outage;
    std::atomic<size_t> pending{0};  // Calls that are queued or running.
    BatchThread<Task> thread;
  };

  static absl::Status Closing() {
    return absl::UnavailableError("the store is being destroyed");
  }

  absl::Status TooSlow() const {
    return absl::UnavailableError(
        "the store is too slow for so many requests; this one waited for more "
        "than " +
        absl::FormatDuration(wait_max_) +
        " and was not sent; make fewer at once, or raise answer_timeout");
  }

  static size_t HashOf(std::string_view key) {
    return std::hash<std::string_view>()(key);
  }
  Lane& LaneOf(std::string_view key) { return lanes_[HashOf(key) % count_]; }

  template <typename Call, typename Done>
  void AddTo(Lane& lane, Call call, Done done) {
    if (IsForked()) return std::move(done)(CheckNotForked());
    absl::Status started;
    {
      const MutexLock lock(&mu_);
      started = StartLane(&lane);
      if (started.ok())
        return lane.thread.Push(Wrap(&lane, std::move(call), std::move(done)));
    }
    std::move(done)(started);
  }

  absl::Status StartLane(Lane* lane) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (signals_.is_closing) return Closing();
    if (lane->session != nullptr) return absl::OkStatus();
    absl::Status started = lane->thread.Start([this](std::vector<Task>* batch) {
      const ProgressCounter::Scope scope(progress_);
      signals_of_this_lane = &signals_;
      for (Task& task : *batch) std::move(task)();
    });
    if (started.ok()) lane->session = make_();
    return started;
  }

  template <typename Call, typename Done>
  Task Wrap(Lane* lane, Call call, Done done) {
    ++lane->pending;
    return [this, lane, outages = lane->outages.load(), queued = Clock::now(),
            call = std::move(call), done = std::move(done)]() mutable {
      auto result = [&]() -> decltype(call(*lane->session)) {
        if (signals_.is_closing) return Closing();
        if (outages != lane->outages) return lane->outage;
        if (absl::FromChrono(Clock::now() - queued) > wait_max_)
          return TooSlow();
        auto own = call(*lane->session);
        if (absl::IsUnavailable(own.status())) {
          lane->outage = own.status();
          ++lane->outages;
        }
        return own;
      }();
      // Decrement before calling `done`, so that an urgent call that `done`
      // adds can find the lane free.
      --lane->pending;
      std::move(done)(std::move(result));
    };
  }

  const absl::Duration wait_max_;
  const std::function<std::unique_ptr<Session>()> make_;
  const size_t count_;  // The number of ordinary lanes.
  const size_t spare_count_;
  ProgressCounter progress_;
  // Ensures that no call is queued behind the destructor's final task, which
  // destroys the lane's session.
  Mutex mu_;
  LaneSignals signals_;
  std::vector<Lane> lanes_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_LANES_H_
