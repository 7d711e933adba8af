// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/connection_count.h"

#include <atomic>
#include <cstdint>

#include "absl/status/status.h"
#include "src/internal/fork_generation.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// These are atomics, because a forked child could inherit a mutex in the locked
// state.
std::atomic<int64_t> users = 0;
// The ForkGeneration() of the process in which `users` was counted.
std::atomic<uint64_t> generation_of_users = 0;

}  // namespace

absl::Status ConnectionCount::Enter() {
  if (generation_of_users != ForkGeneration()) {
    if (users != 0) {
      return absl::FailedPreconditionError(
          "a database was open when this process was forked, and SQLite would "
          "treat the parent's locks as its own; call exec in the child, or "
          "fork before a database is opened");
    }
    generation_of_users = ForkGeneration();
  }
  ++users;
  entered_ = true;
  return absl::OkStatus();
}

ConnectionCount::~ConnectionCount() {
  if (entered_) --users;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
