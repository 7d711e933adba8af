// SPDX-License-Identifier: Apache-2.0

#include "src/internal/fork_generation.h"

#if !defined(_WIN32)
#include <pthread.h>
#endif

#include <atomic>
#include <cstdint>

#include "absl/status/status.h"
#include "src/internal/invariant.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

#if defined(_WIN32)

uint64_t ForkGeneration() { return 0; }  // Windows has no fork.

#else

namespace {

std::atomic<uint64_t> generation{0};

void CountChild() { generation.fetch_add(1, std::memory_order_relaxed); }

}  // namespace

uint64_t ForkGeneration() {
  static const int error = pthread_atfork(nullptr, nullptr, &CountChild);
  TRIVET_INVARIANT(error == 0, "pthread_atfork(3) succeeds");
  return generation.load(std::memory_order_relaxed);
}

#endif

absl::Status CheckGrpcNotForked() {
  static std::atomic<int64_t> generation_of_user = -1;
  const auto own = static_cast<int64_t>(ForkGeneration());
  int64_t user = -1;
  if (generation_of_user.compare_exchange_strong(user, own) || user == own)
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this process was forked from one that used etcd or GrpcTransport, and "
      "gRPC does not work after fork; call exec in the child, or fork before "
      "Open");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
