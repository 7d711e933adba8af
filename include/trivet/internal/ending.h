// SPDX-License-Identifier: Apache-2.0
//
// Ending: a list of callbacks (listeners) that run when the list's owner is
// destroyed. The owner is an executor or a lock backend. Each LockClient that
// uses the owner adds a listener, which shuts that client down. The owner and
// its clients may therefore be destroyed in any order. This class is internal
// to trivet.
//
// Thread safety: thread-safe.

#ifndef TRIVET_INTERNAL_ENDING_H_
#define TRIVET_INTERNAL_ENDING_H_

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Ending {
 public:
  // The argument says whether the executor or backend that is being destroyed
  // can still be called.
  using Listener = std::function<void(bool is_usable)>;

  Ending() = default;
  ~Ending() { Announce(/*is_usable=*/false); }

  // Copying does not copy the listeners.
  Ending(const Ending& /*other*/) noexcept {}
  // NOLINTNEXTLINE(bugprone-unhandled-self-assignment, cert-oop54-cpp)
  Ending& operator=(const Ending& /*other*/) noexcept { return *this; }

  void Add(std::weak_ptr<Listener> listener) {
    const Guard guard(&is_busy_);
    if (listeners_.size() == listeners_.capacity()) {
      listeners_.erase(
          std::remove_if(listeners_.begin(), listeners_.end(),
                         [](const auto& old) { return old.expired(); }),
          listeners_.end());
    }
    listeners_.push_back(std::move(listener));
  }

  // Calls each listener that still exists, and empties the list.
  void Announce(bool is_usable) {
    std::vector<std::weak_ptr<Listener>> all;
    {
      const Guard guard(&is_busy_);
      all.swap(listeners_);
    }
    for (const std::weak_ptr<Listener>& weak : all) {
      if (const auto listener = weak.lock()) (*listener)(is_usable);
    }
  }

 private:
  // A spin lock. A std::mutex is not possible here: trivet's state machines
  // include this header, and they must not include <mutex>, even indirectly.
  // Threads contend for the lock only while they create clients, and hold it
  // for a few instructions.
  class Guard {
   public:
    explicit Guard(std::atomic<bool>* is_busy) : is_busy_(*is_busy) {
      while (is_busy_.exchange(true, std::memory_order_acquire)) {
      }
    }
    ~Guard() { is_busy_.store(false, std::memory_order_release); }
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;

   private:
    std::atomic<bool>& is_busy_;
  };

  std::atomic<bool> is_busy_{false};
  std::vector<std::weak_ptr<Listener>> listeners_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ENDING_H_
