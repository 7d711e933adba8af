// SPDX-License-Identifier: Apache-2.0
//
// ProgressCounter: counts what a store hears from its servers, for
// LockBackend::Progress. Copies share one count.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_INTERNAL_PROGRESS_COUNTER_H_
#define TRIVET_SRC_INTERNAL_PROGRESS_COUNTER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ProgressCounter {
 public:
  uint64_t count() const { return count_->load(std::memory_order_relaxed); }
  void Add() const { count_->fetch_add(1, std::memory_order_relaxed); }

  // While it exists, AddForThisThread adds to a copy of `counter`.
  class Scope;

  // For blocking code that does not know which store it works for.
  static void AddForThisThread() {
    if (Current() != nullptr) Current()->Add();
  }
  static ProgressCounter OfThisThread() {
    return Current() != nullptr ? *Current() : ProgressCounter();
  }

 private:
  static const ProgressCounter*& Current() {
    thread_local const ProgressCounter* current = nullptr;
    return current;
  }

  std::shared_ptr<std::atomic<uint64_t>> count_ =
      std::make_shared<std::atomic<uint64_t>>(0);
};

class ProgressCounter::Scope {
 public:
  explicit Scope(ProgressCounter counter) : counter_(std::move(counter)) {
    Current() = &counter_;
  }
  ~Scope() { Current() = nullptr; }
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

 private:
  const ProgressCounter counter_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_PROGRESS_COUNTER_H_
