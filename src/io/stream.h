// SPDX-License-Identifier: Apache-2.0
//
// Stream: a connected socket with an output buffer and optional TLS. It never
// blocks. After any error, discard it.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_STREAM_H_
#define TRIVET_SRC_IO_STREAM_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "src/io/socket.h"
#include "src/io/tls.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Stream {
 public:
  // Takes over the winner's socket, with TLS if its credentials have it.
  absl::Status Open(Dialer::Winner* winner);

  // Send only buffers the bytes. Flush writes as much as the socket accepts.
  void Send(std::string_view bytes) {
    (tls_ == nullptr ? wire_ : unencrypted_).append(bytes);
  }
  absl::Status Flush();

  // Returns the bytes that have arrived, possibly none. They are valid until
  // the next call. Call Flush afterwards, because TLS may have to answer.
  absl::StatusOr<std::string_view> Receive();

  // The descriptor and events to poll for.
  PollLoop::Wait Next() const;

  // Adds a hint to an error that a TLS setting may have caused.
  absl::Status Explain(const absl::Status& error) const;

  bool has_answered() const { return has_answered_; }

 private:
  Socket socket_;
  std::unique_ptr<TlsSession> tls_;
  std::string unencrypted_;
  std::string wire_;  // The bytes from `written_` on are still unsent.
  size_t written_ = 0;
  std::string received_;
  bool has_answered_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_STREAM_H_
