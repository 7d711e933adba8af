// SPDX-License-Identifier: Apache-2.0
//
// SharedRing uses split reference counting. Copying a shared_ptr while another
// thread replaces it is a race, so a reader must register before it copies. The
// current slot and its count of arrived readers share one atomic word, so one
// fetch_add registers the reader and returns the slot:
//
//   head    [ slot: 6 bits | arrivals: 58 bits ]
//   slot 3    ring, unsettled = arrivals, once known, less departures
//
//   reader   head += 1;  copy the ring;  unsettled -= 1
//   writer   head := (another slot, 0);  unsettled += arrivals of the old one
//
// The thread that brings `unsettled` to zero frees the slot. Readers only make
// it negative until the writer adds the arrivals, so the slot cannot be freed
// early. tests/models/shared_ring.pml checks this protocol.

#include "trivet/ring/shared_ring.h"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <thread>

#include "absl/base/optimization.h"
#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/ring/rep_pool.h"
#include "src/ring/ring_rep.h"
#include "trivet/ring/hash_ring.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class SharedRing::Impl {
 public:
  using RepPool = internal::RepPool<internal::RingAccess::Rep>;

  explicit Impl(const HashRing& ring)
      : pool_(internal::RingAccess::Of(ring).pool) {
    pool_->Open();
    slots_[0].Put(ring);
  }
  ~Impl() { pool_->Close(); }

  const std::atomic<uint64_t>& version() const { return version_; }

  HashRing Load() {
    const uint64_t head = head_.fetch_add(1, std::memory_order_acquire);
    Slot& slot = slots_[head >> kArrivalBits];
    const HashRing ring = slot.Get();
    slot.Settle(-1);
    return ring;
  }

  absl::Status Update(
      absl::FunctionRef<absl::StatusOr<HashRing>(const HashRing&)> change) {
    const internal::MutexLock lock(&mu_);
    Slot& retired = slots_[current_];
    absl::StatusOr<HashRing> ring = change(retired.Get());
    if (!ring.ok()) return ring.status();
    SwitchPool(internal::RingAccess::Of(*ring).pool);
    current_ = FreeSlot();
    slots_[current_].Put(*ring);
    const uint64_t head = head_.exchange(uint64_t{current_} << kArrivalBits,
                                         std::memory_order_acq_rel);
    version_.fetch_add(1, std::memory_order_release);
    constexpr uint64_t kArrivals = (uint64_t{1} << kArrivalBits) - 1;
    retired.Settle(static_cast<int64_t>(head & kArrivals));
    return absl::OkStatus();
  }

 private:
  // Even if 100 million readers arrive each second, a count of this width
  // overflows only after 90 years.
  static constexpr int kArrivalBits = 58;
  static constexpr size_t kSlots = 64;

  struct Slot {
    void Put(const HashRing& of) {
      free.store(false, std::memory_order_relaxed);
      ring = of;
    }
    const HashRing& Get() const {
      TRIVET_INVARIANT(ring.has_value(), "a slot that is in use has a ring");
      return *ring;
    }
    // Adds `change` to the count, and frees the slot if the result is zero.
    void Settle(int64_t change) {
      if (unsettled.fetch_add(change, std::memory_order_acq_rel) == -change) {
        ring.reset();
        free.store(true, std::memory_order_release);
      }
    }

    std::optional<HashRing> ring;
    std::atomic<int64_t> unsettled{0};
    std::atomic<bool> free{true};
  };

  // A ring built from scratch has its own pool. Opens that pool instead of the
  // old one, so that later updates can reuse memory.
  void SwitchPool(const std::shared_ptr<RepPool>& pool)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (pool == pool_) return;
    pool->Open();
    pool_->Close();
    pool_ = pool;
  }

  // The writer waits only if 63 readers are suspended inside Load, each on a
  // different retired slot.
  size_t FreeSlot() const {
    while (true) {
      for (size_t i = 0; i < kSlots; ++i) {
        if (slots_[i].free.load(std::memory_order_acquire)) return i;
      }
      std::this_thread::yield();
    }
  }

  // Separate cache lines: readers write head_, but read version_ far more
  // often.
  alignas(ABSL_CACHELINE_SIZE) std::atomic<uint64_t> head_{0};
  alignas(ABSL_CACHELINE_SIZE) std::atomic<uint64_t> version_{0};

  alignas(ABSL_CACHELINE_SIZE) internal::Mutex mu_;
  size_t current_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<RepPool> pool_ ABSL_GUARDED_BY(mu_);
  std::array<Slot, kSlots> slots_;
};

SharedRing::SharedRing(const HashRing& ring)
    : impl_(std::make_unique<Impl>(ring)), version_(&impl_->version()) {}

SharedRing::~SharedRing() = default;

HashRing SharedRing::Load() const { return impl_->Load(); }

absl::Status SharedRing::Update(
    absl::FunctionRef<absl::StatusOr<HashRing>(const HashRing&)> change) {
  return impl_->Update(change);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
