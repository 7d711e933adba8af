// SPDX-License-Identifier: Apache-2.0
//
// Socket: a connection to a server that never blocks and raises no SIGPIPE.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_NET_SOCKET_H_
#define TRIVET_SRC_ADAPTERS_NET_SOCKET_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/net/endpoint.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class TRIVET_EXPORT Socket {
 public:
  Socket() = default;  // To nobody.
  ~Socket() { Close(); }
  Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Socket& operator=(Socket&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }

  // Begins to connect. kUnavailable: the system's reason.
  static absl::StatusOr<Socket> Dial(const SocketAddress& address);

  int fd() const { return fd_; }

  // Whether the connection has come to be. Ask when it is writable for the
  // first time.
  absl::Status Connected() const;

  // How many bytes went, or came; 0: none just now. kUnavailable: the
  // connection is gone.
  absl::StatusOr<size_t> Write(std::string_view bytes);
  absl::StatusOr<size_t> Read(char* to, size_t size);

  void Close();

 private:
  explicit Socket(int fd) : fd_(fd) {}
  int fd_ = -1;
};

// What is left to write to a socket.
class Output {
 public:
  void Add(std::string_view bytes) { bytes_.append(bytes); }
  bool empty() const { return bytes_.empty(); }

  // As much as the system takes. kUnavailable: the connection is gone.
  absl::Status WriteTo(Socket* socket);

 private:
  std::string bytes_;  // From `written_` on.
  size_t written_ = 0;
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_NET_SOCKET_H_
