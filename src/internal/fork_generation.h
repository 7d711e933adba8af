// SPDX-License-Identifier: Apache-2.0
//
// ForkGeneration: tells a forked child from its parent. What was made in one
// generation is dead in the next.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_INTERNAL_FORK_GENERATION_H_
#define TRIVET_SRC_INTERNAL_FORK_GENERATION_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// Rises by one in every child of fork(). One load, no system call. Does not see
// a child of the bare system call, nor one before the first call of this.
TRIVET_EXPORT uint64_t ForkGeneration();

// Tells an object whether it is a forked child's copy. Such a copy has no
// threads and shares its connections with the parent, so it must do nothing.
class ForkGuard {
 public:
  bool IsForked() const { return generation_ != ForkGeneration(); }

  // kFailedPrecondition in a forked child.
  absl::Status CheckNotForked() const {
    if (!IsForked()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the store was opened by this process's parent; open it anew");
  }

 private:
  const uint64_t generation_ = ForkGeneration();
};

// For a destructor in a forked child: another thread of the parent may have
// been inside when the process was forked. Nothing in there can be trusted to
// be whole, so it stays.
template <typename Impl>
void LeaveToParent(std::shared_ptr<Impl> impl) {
  // NOLINTNEXTLINE(bugprone-unhandled-exception-at-new): or it ends so.
  new std::shared_ptr<Impl>(std::move(impl));
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_FORK_GENERATION_H_
