// SPDX-License-Identifier: Apache-2.0
//
// Socket: a non-blocking client socket that never raises SIGPIPE.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_SOCKET_H_
#define TRIVET_SRC_IO_SOCKET_H_

#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/io/endpoint.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Makes the kernel probe the connection after each 5 s of silence, so that no
// NAT forgets it. It is for clients that have no thread to send keep-alives.
void KeepTcpAlive(int fd);

class TRIVET_EXPORT Socket {
 public:
  Socket() = default;  // Not connected.
  ~Socket() { Close(); }
  Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Socket& operator=(Socket&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }

  // Starts connecting. Returns kUnavailable if a system call fails, and
  // kInvalidArgument if the path of a Unix socket is too long.
  static absl::StatusOr<Socket> Dial(const SocketAddress& address);

  int fd() const { return fd_; }

  // Returns the result of connecting. Call when the socket first becomes
  // writable.
  absl::Status Connected() const;

  // These return the number of bytes transferred, or 0 if the call would block.
  // They return kUnavailable if the connection is broken.
  absl::StatusOr<size_t> Write(std::string_view bytes);
  absl::StatusOr<size_t> Read(char* to, size_t size);

  void Close();

 private:
  explicit Socket(int fd) : fd_(fd) {}
  int fd_ = -1;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_SOCKET_H_
