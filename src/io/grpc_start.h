// SPDX-License-Identifier: Apache-2.0
//
// StartGrpc: starts gRPC once, and keeps it running until the process ends.
//
// gRPC does not report a thread that it fails to start. Without that thread its
// deadlines may never pass, and its shutdown waits for the thread for ever.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_IO_GRPC_START_H_
#define TRIVET_SRC_IO_GRPC_START_H_

#include <grpc/support/cpu.h>
#include <grpcpp/channel.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/fork_generation.h"
#include "src/internal/notification.h"
#include "src/io/background_thread.h"
#include "src/io/native_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// gRPC starts a pool with a thread for each processor, and a few more threads.
inline absl::Status CheckRoomForGrpcThreads() {
  const unsigned count = 6 + std::clamp(gpr_cpu_num_cores(), 2U, 32U);
  Notification checked;
  std::vector<BackgroundThread> threads(count);
  absl::Status status;
  for (BackgroundThread& thread : threads) {
    status = thread.Start([&checked] { checked.WaitForNotification(); });
    if (!status.ok()) break;
  }
  checked.Notify();
  if (status.ok()) return status;
  return absl::ResourceExhaustedError(
      absl::StrCat(status.message(), "; gRPC needs ", count,
                   " threads, so raise the limit on processes"));
}

// gRPC aborts the process if it cannot create its pollers.
inline absl::Status CheckRoomForGrpcDescriptors() {
  constexpr size_t kCount = 6;
  std::vector<int> descriptors;
  while (descriptors.size() < kCount) {
    const int descriptor = eventfd(0, EFD_CLOEXEC);
    if (descriptor < 0) break;
    descriptors.push_back(descriptor);
  }
  for (const int descriptor : descriptors) close(descriptor);
  if (descriptors.size() == kCount) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("cannot create a file descriptor; gRPC needs ", kCount,
                   " to start, so raise the limit on open files"));
}

// Call this before using gRPC. Returns kResourceExhausted if the system has too
// few threads or descriptors left, and kFailedPrecondition if
// CheckGrpcNotForked fails.
inline absl::Status StartGrpc() {
  static std::atomic<bool> is_running{false};
  absl::Status status = CheckGrpcNotForked();
  if (status.ok() && !is_running) status = CheckRoomForGrpcDescriptors();
  if (status.ok() && !is_running) status = CheckRoomForGrpcThreads();
  if (!status.ok()) return status;
  // This channel never connects, and only keeps gRPC running. Unlike a call of
  // grpc_init, it also keeps gRPC's event engine alive, whose shutdown can hang
  // too.
  const SignalsBlocked blocked;
  [[maybe_unused]] static const auto* const kept =
      new std::shared_ptr<grpc::Channel>(grpc::CreateChannel(
          "unix:/dev/null", grpc::InsecureChannelCredentials()));
  is_running = true;
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_GRPC_START_H_
