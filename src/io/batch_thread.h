// SPDX-License-Identifier: Apache-2.0
//
// BatchThread: a queue and the thread that empties it. Items that arrive while
// one batch runs form the next batch, so that they can share a sync or a round
// trip. Items keep their order. The thread receives none of the host's signals.
//
// Thread safety: Start and Stop are thread-compatible, the rest is thread-safe.
// A forked child must neither use nor destroy it; see MakeForkSafe.

#ifndef TRIVET_SRC_IO_BATCH_THREAD_H_
#define TRIVET_SRC_IO_BATCH_THREAD_H_

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <limits>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Says how soon an item's batch starts, if the thread is idle.
enum class Haste {
  kIndifferent,  // At once, unless a lazy or patient item is waiting.
  kLazy,         // With the next item that has more haste, or after 250 ms.
  kPatient,      // With the next urgent item, or after the thread's patience.
  kUrgent,       // At once.
};

template <typename Item>
class BatchThread {
 public:
  // Handles a batch, which is never empty. No mutex is held, so the handler may
  // call Push.
  using Handler = absl::AnyInvocable<void(std::vector<Item>* batch)>;

  explicit BatchThread(
      size_t batch_size_max = std::numeric_limits<size_t>::max(),
      std::chrono::milliseconds patience = std::chrono::milliseconds(2))
      : batch_size_max_(batch_size_max), patience_(patience) {}
  ~BatchThread() { Stop(); }

  // Returns kResourceExhausted if no thread can be started. REQUIRES: called
  // once.
  absl::Status Start(Handler handler) {
    return thread_.Start([this, handler = std::move(handler)]() mutable {
      for (std::vector<Item> batch; Take(&batch); batch.clear())
        handler(&batch);
    });
  }

  // An item that is pushed after the thread has ended is never handled.
  void Push(Item item, Haste haste = Haste::kUrgent) {
    const MutexLock lock(&mu_);
    Add(std::move(item), haste);
  }

  // Drops `item` if Stop was called. Use this where a callback may push the
  // next item for ever, which would keep Stop from returning.
  void PushUnlessStopping(Item item, Haste haste = Haste::kUrgent) {
    const MutexLock lock(&mu_);
    // On this return, `item` is destroyed after the mutex is released.
    if (stopping_) return;
    Add(std::move(item), haste);
  }

  // Handles items until the queue is empty, then joins the thread. Idempotent.
  // REQUIRES: !IsCurrent().
  void Stop() {
    {
      const MutexLock lock(&mu_);
      stopping_ = true;
      haste_ = Haste::kUrgent;
    }
    thread_.Join();
  }

  // Returns whether the caller runs inside the handler.
  bool IsCurrent() const { return thread_.IsCurrent(); }

 private:
  void Add(Item item, Haste haste) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    queue_.push_back(std::move(item));
    haste_ = std::max(haste_, haste);
  }

  // Waits for items. Returns false once Stop was called and none is left.
  bool Take(std::vector<Item>* batch) {
    const MutexLock lock(&mu_);
    mu_.Await([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return !queue_.empty() || stopping_;
    });
    if (haste_ == Haste::kLazy && !stopping_) {
      mu_.AwaitWithTimeout([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(
                               mu_) { return haste_ != Haste::kLazy; },
                           absl::Milliseconds(250));
    }
    if (haste_ == Haste::kPatient && !stopping_) {
      mu_.AwaitWithTimeout([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(
                               mu_) { return haste_ == Haste::kUrgent; },
                           absl::FromChrono(patience_));
    }
    haste_ = Haste::kIndifferent;
    if (queue_.size() <= batch_size_max_) {
      batch->swap(queue_);
    } else {
      const auto end = queue_.begin() + static_cast<ptrdiff_t>(batch_size_max_);
      batch->assign(std::make_move_iterator(queue_.begin()),
                    std::make_move_iterator(end));
      queue_.erase(queue_.begin(), end);
    }
    return !batch->empty();
  }

  const size_t batch_size_max_;
  const std::chrono::milliseconds patience_;
  Mutex mu_;
  std::vector<Item> queue_ ABSL_GUARDED_BY(mu_);
  Haste haste_ ABSL_GUARDED_BY(mu_) = Haste::kIndifferent;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_BATCH_THREAD_H_
