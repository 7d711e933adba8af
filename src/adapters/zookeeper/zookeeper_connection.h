// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperConnection: keeps a ZooKeeper session across reconnections.
//
// The handshake starts a session or resumes the current one. After a timeout
// the connection moves to another server, because a starting server may accept
// a connection and never respond. When a connection is lost, its pending
// requests fail without a retry and its watches end.
//
// A server that refuses a session gives no reason. If all servers have failed,
// and no session is at stake, a second connection asks for the server's state.
//
// The owner drives it with Next and Advance. It runs no callbacks.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/adapters/zookeeper/zookeeper_wire.h"
#include "src/io/answer_timeout.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "src/io/store_link.h"
#include "src/io/stream.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ZooKeeperConnection {
 public:
  // `options` must outlive it.
  explicit ZooKeeperConnection(const ZooKeeperOptions& options);

  bool is_down() const { return link_.is_down(); }
  bool is_up() const { return link_.is_up(); }

  // Returns an error if requests should stop waiting for a connection: every
  // server has failed twice, or the login or a certificate was rejected.
  absl::Status ConnectError() const;

  // The id is 0 while there is no session. After a handshake, the timeout is
  // one that the present leader and every later one will honor.
  const ZooKeeperSession& session() const { return session_; }

  // The number of requests that await a response.
  size_t pending_count() const { return pending_.size(); }

  // REQUIRES: is_up().
  void Send(ZooKeeperRequest request, MonotonicTime now);

  // See AnswerTimeout::Shorten.
  void ShortenTimeout(absl::Duration limit, MonotonicTime now) {
    if (is_up()) renewal_timeout_.Shorten(limit, now);
  }
  void ShortenTimeoutForRelease(MonotonicTime now);

  // Writes as much as the socket accepts without blocking.
  void Flush() {
    if (is_up()) link_.Flush().IgnoreError();
  }

  PollLoop::Wait Next() const;

  struct Progress {
    struct Completion {
      ZooKeeperRequest request;
      ZooKeeperResponse response;
    };
    std::vector<Completion> completed;  // In order.
    std::vector<std::string> changed;   // Paths of watches that fired.
    bool came_up = false;
    MonotonicTime dialed_at;  // If it came up.
    bool lost = false;        // Disconnected. All requests are in `completed`.
    bool ended = false;       // The session has ended.
    // The server demands a login, and has run none of the requests.
    bool rejected = false;
  };
  Progress Advance(int events, MonotonicTime now);

  // Reconnects if the connection has logged in with another password. The
  // session goes on.
  Progress UsePassword(const std::string& password, MonotonicTime now);

  // A detached connection whose output ends with closeSession.
  using PendingClose = Stream;
  // Abandons the session and fails its pending requests. A new session may
  // start at once. Pass the result to FinishClose.
  PendingClose AbandonSession(Progress* progress);
  // Blocks until the server has closed the session, for at most `timeout`.
  static void FinishClose(PendingClose closing, absl::Duration timeout);

 private:
  struct Pending {
    int32_t xid;
    ZooKeeperRequest request;
  };

  // An attempt to get a session from one server, up to the handshake's reply.
  struct Attempt {
    std::pair<size_t, std::string> server;  // Its endpoint and address.
    bool is_redialed = false;
    bool asks_state = false;  // Instead of a handshake.
    std::string received;     // The first bytes.
  };

  absl::Duration Timeout() const;
  void Greet(const Dialer::Winner& winner);
  void HandleRefusal(const absl::Status& error, MonotonicTime now);
  int32_t NextXid() { return xid_ = xid_ % INT32_MAX + 1; }
  void SendHandshake(const std::string& password);
  absl::Status Receive(MonotonicTime now, Progress* progress);
  absl::Status HandleReply(std::string_view message, Progress* progress);
  absl::Status HandleHandshake(std::string_view message, Progress* progress);
  void Disconnect(const absl::Status& why, MonotonicTime now);
  void FailPending(Progress* progress);

  const ZooKeeperOptions& options_;
  StoreLink link_;
  AnswerTimeout release_timeout_{absl::InfiniteDuration()};
  AnswerTimeout renewal_timeout_{absl::InfiniteDuration()};

  Attempt attempt_;
  ZooKeeperSession session_;
  absl::Duration stored_timeout_;    // Granted when the session was created.
  std::string password_;             // Of the latest login.
  absl::Status status_;              // The latest connection error.
  uint32_t handshake_timeouts_ = 0;  // Consecutive ones.

  ZooKeeperMessages messages_;
  int32_t xid_ = 0;  // The xid of the latest request.
  std::deque<Pending> pending_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CONNECTION_H_
