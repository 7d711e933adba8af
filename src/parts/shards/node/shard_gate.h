// SPDX-License-Identifier: Apache-2.0
//
// ShardGate: admits or refuses the requests for one shard, and counts the
// shard's *passes*. Each write in progress holds a pass (ShardNode::Pass),
// which keeps the shard from moving. The gate counts the reads in progress
// (ShardNode::ReadPass) separately, because a read must not delay a move. The
// node's ShardMachine sets which requests the gate admits. Requests use only
// the gate, so they never wait for the machine.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_GATE_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_GATE_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/parts/shards/node/shard_effects.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ShardGate {
 public:
  using OnDrained = absl::AnyInvocable<void() &&>;

  explicit ShardGate(ShardId shard) : stamp_{shard} {}

  // Sets which requests the gate admits. Calls `on_drained`, if set, once no
  // pass is left. The next SetAccess discards a callback that has not run yet.
  void SetAccess(ShardAccess access, std::string refusal,
                 OnDrained on_drained) {
    {
      const MutexLock lock(&mu_);
      if (!refusal.empty()) refusal_ = std::move(refusal);
      access_ = access;
      on_drained_ = std::move(on_drained);
      ++passes_;
    }
    EndPass();
  }

  // REQUIRES: no pass exists.
  void StartEpoch(uint64_t epoch, std::vector<std::string> others,
                  bool is_receiver) {
    const MutexLock lock(&mu_);
    stamp_.epoch = epoch;
    stamp_.order = 0;
    others_ = std::move(others);
    reversed_.assign(others_.rbegin(), others_.rend());
    first_has_failed_ = false;
    is_receiver_ = is_receiver;
  }

  // Reports that a write has failed on `node`, so that others() lists `node`
  // last from now on. An application that stops at the first failed node then
  // still tries to write to the remaining node. REQUIRES: a pass exists.
  void NoteFailure(std::string_view node) {
    if (!others_.empty()) first_has_failed_ = node == others_.front();
  }

  // Begins a read if it succeeds. Like Write, it counts first and then checks
  // `access_` again. So once SetAccess has closed the gate, has_readers()
  // covers every read that was admitted.
  absl::Status Read() {
    if (const ShardAccess access = access_; !AdmitsReads(access))
      return Refusal(access);
    ++readers_;
    if (AdmitsReads(access_)) return absl::OkStatus();
    EndRead();
    return NotReady();
  }
  void EndRead() { --readers_; }
  bool has_readers() const { return readers_ > 0; }

  // Write and Admit begin a pass if they succeed. Write needs no lock, because
  // it counts its pass and then checks `access_` again. So either a concurrent
  // SetAccess sees the pass, or Write sees the new `access_`.
  absl::Status Write() {
    if (const ShardAccess access = access_; access != ShardAccess::kWrite)
      return Refusal(access);
    ++passes_;
    if (access_ == ShardAccess::kWrite) return absl::OkStatus();
    EndPass();
    return NotReady();
  }

  absl::Status Admit(const ShardStamp& stamp) {
    const MutexLock lock(&mu_);
    if (stamp.epoch < stamp_.epoch) return Stale();  // S10
    if (stamp.epoch > stamp_.epoch || access_ != ShardAccess::kAdmit)
      return NotReady();
    if (stamp.order < stamp_.order) return Stale();  // S11
    // A move back to this node would replace the data of an earlier reader.
    if (is_receiver_ && has_readers()) return NotReady();  // S67
    TRIVET_INVARIANT(stamp.epoch == stamp_.epoch, "S10");
    stamp_.order = stamp.order;
    ++passes_;
    return absl::OkStatus();
  }

  void EndPass() {
    if (--passes_ > 0 || access_ == ShardAccess::kWrite) return;
    OnDrained on_drained;
    {
      const MutexLock lock(&mu_);
      if (passes_ > 0 || on_drained_ == nullptr) return;
      on_drained = std::exchange(on_drained_, nullptr);
    }
    std::move(on_drained)();
  }

  // Returns the shard's current stamp. If `advance` is true, first increments
  // ShardStamp::order, which only the shard's leader may do.
  ShardStamp Stamp(bool advance) {
    const MutexLock lock(&mu_);
    if (advance) ++stamp_.order;
    return stamp_;
  }

  // Whether the application has taken a stamp for a write of its own.
  void NoteStampedWrite() {
    has_stamped_.store(true, std::memory_order_relaxed);
  }
  bool HasStamped() const {
    return has_stamped_.load(std::memory_order_relaxed);
  }

  ShardId shard() const { return stamp_.shard; }
  // Returns the other nodes that have a copy of the shard. The returned vector
  // stays unchanged while a pass exists, because StartEpoch runs only when
  // there is no pass.
  const std::vector<std::string>& others() const {
    return first_has_failed_ ? reversed_ : others_;
  }

 private:
  static bool AdmitsReads(ShardAccess access) {
    return access >= ShardAccess::kRead && access <= ShardAccess::kWrite;
  }

  absl::Status Refusal(ShardAccess access) const {
    if (access == ShardAccess::kNone || access == ShardAccess::kRead)
      return NotReady();
    if (access == ShardAccess::kLost || access == ShardAccess::kTooFewCopies) {
      const MutexLock lock(&mu_);
      return absl::UnavailableError(refusal_);
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "another node leads shard ", shard(), "; refresh the route"));
  }
  absl::Status NotReady() const {
    return absl::UnavailableError(
        absl::StrCat("shard ", shard(), " is opening or moving; try again"));
  }
  absl::Status Stale() const {
    return absl::FailedPreconditionError(
        absl::StrCat("the stamp is stale: shard ", shard(), " is at epoch ",
                     stamp_.epoch, ", order ", stamp_.order));
  }

  std::atomic<ShardAccess> access_{ShardAccess::kElsewhere};
  std::atomic<uint32_t> passes_{0};
  std::atomic<uint32_t> readers_{0};
  std::atomic<bool> first_has_failed_{false};
  mutable Mutex mu_;
  std::string refusal_ ABSL_GUARDED_BY(mu_);
  OnDrained on_drained_ ABSL_GUARDED_BY(mu_);
  bool is_receiver_ ABSL_GUARDED_BY(mu_) = false;
  std::atomic<bool> has_stamped_{false};
  ShardStamp stamp_;  // The latest stamp that was issued or admitted.
  std::vector<std::string> others_;
  std::vector<std::string> reversed_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_GATE_H_
