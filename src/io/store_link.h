// SPDX-License-Identifier: Apache-2.0
//
// StoreLink: the part of a store's connection that is the same for every
// protocol. It dials, buffers output, times out and reports a lost connection
// to the dialer.
//
//               Dial                  MarkUp
//   down --------------> handshake ------------> up
//    ^                       |                    |
//    +----- Disconnect ------+--------------------+
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_STORE_LINK_H_
#define TRIVET_SRC_IO_STORE_LINK_H_

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "src/io/stream.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class StoreLink {
 public:
  // The arguments are those of Dialer.
  StoreLink(std::string name, const std::vector<Endpoint>& endpoints,
            CredentialSource credentials, ConnectionLog log)
      : dialer_(std::move(name), endpoints, Dialer::Goal::kSocket,
                std::move(credentials), std::move(log)) {}

  Dialer& dialer() { return dialer_; }
  const Dialer& dialer() const { return dialer_; }
  Stream& stream() { return stream_; }
  const Stream& stream() const { return stream_; }

  bool is_down() const { return state_ == State::kDown; }
  bool is_up() const { return state_ == State::kUp; }
  void MarkUp() {
    state_ = State::kUp;
    dialer_.Established();
  }

  // The error that keeps the stream from being written to. It stays until
  // Disconnect.
  const absl::Status& error() const { return error_; }

  // Timeouts count from the latest call of Dial or MarkActive.
  MonotonicTime active_at() const { return active_at_; }
  void MarkActive(MonotonicTime now) { active_at_ = now; }

  // Returns the server once there is a connection; the handshake then begins.
  // REQUIRES: is_down().
  std::optional<Dialer::Winner> Dial(MonotonicTime now,
                                     absl::Duration timeout) {
    std::optional<Dialer::Winner> winner = dialer_.Advance(now, timeout);
    if (!winner.has_value()) return winner;
    error_ = stream_.Open(&*winner);
    state_ = State::kHandshake;
    active_at_ = now;
    return winner;
  }

  // Writes as much as the socket accepts, and returns error().
  const absl::Status& Flush() {
    if (error_.ok()) error_ = stream_.Flush();
    return error_;
  }

  // Returns what to wait for. `until` applies only while there is a working
  // connection.
  PollLoop::Wait Next(MonotonicTime until) const {
    if (!error_.ok()) return {-1, 0, MonotonicTime::InfinitePast()};
    if (is_down()) return dialer_.Next();
    PollLoop::Wait wait = stream_.Next();
    wait.until = std::min(until, PostponeAt());
    return wait;
  }

  // Returns the time at which a silent handshake is postponed in favor of
  // another server.
  MonotonicTime PostponeAt() const {
    return state_ == State::kHandshake ? active_at_ + dialer_.patience()
                                       : MonotonicTime::InfiniteFuture();
  }

  // Returns kUnavailable if the handshake or a request has had no answer for
  // `timeout`.
  absl::Status CheckTimeout(bool has_requests, MonotonicTime now,
                            absl::Duration timeout) const {
    if ((is_up() && !has_requests) ||
        now < std::min(active_at_ + timeout, PostponeAt()))
      return absl::OkStatus();
    return absl::UnavailableError("no answer for " +
                                  absl::FormatDuration(timeout));
  }

  // Closes the connection, if there is one. Returns `why` with the server's
  // name.
  absl::Status Disconnect(const absl::Status& why, MonotonicTime now) {
    if (is_up()) {
      dialer_.Lost(why, now);
    } else if (now >= PostponeAt() && !IsPermanent(why)) {
      dialer_.Postpone(now);
    } else if (!is_down()) {
      dialer_.Rejected(why, now);
    }
    Close();
    return dialer_.Named(why);
  }

  // Closes a connection that has not failed. Restart the dialer afterwards.
  void Close() {
    stream_ = Stream();
    error_ = absl::OkStatus();
    state_ = State::kDown;
  }

 private:
  enum class State { kDown, kHandshake, kUp };

  Dialer dialer_;
  Stream stream_;
  State state_ = State::kDown;
  absl::Status error_;
  MonotonicTime active_at_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_STORE_LINK_H_
