// SPDX-License-Identifier: Apache-2.0
//
// RedisConnection: a connection to Redis that is made anew whenever it is lost.
//
//           the Dialer connects              greeted
//   kDown ----------------------> kGreeting ---------> kUp
//     ^                               |                 |
//     +-------------------------------+-----------------+
//
// The greeting says who we are (AUTH, SELECT) and asks which run of the server
// this is. What is lost with a connection is not sent again.
//
// Whoever owns it moves it on: it calls nobody. Thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONNECTION_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/net/socket.h"
#include "src/adapters/redis/redis_info.h"
#include "src/adapters/redis/redis_reply.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class RedisConnection {
 public:
  enum class Kind {
    kAsks,     // Redis says nothing but answers.
    kListens,  // It also says what was not asked for.
  };

  // `options` must outlive it.
  RedisConnection(const RedisOptions& options, Kind kind);

  // Closes the connection. Returns `why` with the server's name.
  absl::Status Lose(const absl::Status& why, MonotonicTime now);

  // Whether what is sent now has a chance to arrive; otherwise why not.
  const absl::Status& status() const { return dialer_.status(); }
  bool is_up() const { return state_ == State::kUp; }
  bool is_down() const { return state_ == State::kDown; }

  // Of the server, while it is up: another after each of its starts.
  const std::string& run_id() const { return info_.run_id; }

  // See LockBackend::SafetyWarnings. As of the latest greeting.
  std::vector<std::string> warnings() const;

  // Sends PING if the connection has been idle too long. Returns whether it
  // did.
  bool KeepAlive(size_t asked, MonotonicTime now);

  // Puts a command after those before it, of which `asked` have no answer yet.
  // REQUIRES: is_up().
  void Send(std::string_view command, size_t asked, MonotonicTime now);

  // Writes what the system takes. False: the connection is lost, which Advance
  // tells.
  bool Flush();

  // What to wait for, while `asked` answers are outstanding.
  PollLoop::Wait Next(size_t asked) const;

  struct Progress {
    std::vector<RedisReply> replies;  // In order.
    bool came_up = false;
    absl::Status lost;  // Not OK: the connection is gone, with all requests.
  };
  Progress Advance(int events, size_t asked, MonotonicTime now);

 private:
  enum class State { kDown, kGreeting, kUp };

  absl::Status Greet();
  absl::Status Hear(const redisReply& reply);
  absl::Status CheckServer(std::string_view info);
  absl::Status Receive(MonotonicTime now, Progress* progress);
  absl::Status WriteOut();

  const RedisOptions& options_;
  const Kind kind_;
  Dialer dialer_;
  State state_ = State::kDown;

  Socket socket_;
  RedisReader reader_;
  Output greeting_;
  size_t greetings_due_ = 0;  // Answers to it.
  bool auth_due_ = false;     // The next one is that to AUTH.
  bool info_due_ = false;     // That to INFO is still to come.
  Output output_;             // After that.
  absl::Status write_failed_;
  RedisInfo info_;
  MonotonicTime heard_at_;  // Or had no reason to hear.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONNECTION_H_
