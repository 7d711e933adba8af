// SPDX-License-Identifier: Apache-2.0
//
// WakePipe: a descriptor that any thread can make readable. It is a pipe,
// because macOS has no eventfd.
//
// Thread safety: thread-safe after Open. Without Open, the calls do nothing.

#ifndef TRIVET_SRC_IO_WAKE_PIPE_H_
#define TRIVET_SRC_IO_WAKE_PIPE_H_

#if !defined(_WIN32)
#include <fcntl.h>
#include <unistd.h>
#endif

#include <cerrno>
#include <system_error>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

#if defined(_WIN32)

class WakePipe {
 public:
  absl::Status Open() {
    return absl::InvalidArgumentError(
        "Windows has no descriptor to watch; pass a `wake` callback");
  }
  int fd() const { return -1; }
  void Signal() const {}
  void Clear() const {}
};

#else

class WakePipe {
 public:
  WakePipe() = default;
  ~WakePipe() {
    for (const int end : ends_) {
      if (end >= 0) close(end);
    }
  }
  WakePipe(const WakePipe&) = delete;
  WakePipe& operator=(const WakePipe&) = delete;

  absl::Status Open() {
    if (pipe(ends_) != 0) {
      return absl::ResourceExhaustedError(
          "cannot create a pipe: " + std::generic_category().message(errno));
    }
    for (const int end : ends_) {
      fcntl(end, F_SETFD, FD_CLOEXEC);
      fcntl(end, F_SETFL, O_NONBLOCK);
    }
    return absl::OkStatus();
  }

  int fd() const { return ends_[0]; }

  // The write fails only if the pipe is full, and so already readable.
  void Signal() const {
    if (fd() < 0) return;
    [[maybe_unused]] const ssize_t written = write(ends_[1], "", 1);
  }

  void Clear() const {
    if (fd() < 0) return;
    char bytes[256];
    [[maybe_unused]] const ssize_t got = read(fd(), bytes, sizeof(bytes));
  }

 private:
  int ends_[2] = {-1, -1};
};

#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_WAKE_PIPE_H_
