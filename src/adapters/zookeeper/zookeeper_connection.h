// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperConnection: a session with ZooKeeper, over one connection after
// another.
//
//           the Dialer connects              answered
//   kDown ----------------------> kGreeting ---------> kUp
//     ^                               |                 |
//     +------ to the next server -----+-----------------+
//
// The greeting begins a session, or goes on with the one there is. A server
// that does not answer in time is left for another one: one that is just
// starting may take a connection and never say a word. What is lost with a
// connection is not asked again, and nothing is watched any more.
//
// Whoever owns it moves it on: it calls nobody. Thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/net/socket.h"
#include "src/adapters/zookeeper/zookeeper_question.h"
#include "src/adapters/zookeeper/zookeeper_wire.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class TRIVET_EXPORT ZooKeeperConnection {
 public:
  // `options` must outlive it.
  explicit ZooKeeperConnection(const ZooKeeperOptions& options);

  bool is_down() const { return state_ == State::kDown; }
  bool is_up() const { return state_ == State::kUp; }

  // Why there is no hope of a connection right now: all servers were tried
  // twice in vain, or the login is refused. OK: there is.
  absl::Status Despair() const;

  // An id of 0: there is none, or none yet.
  const ZooKeeperSession& session() const { return session_; }

  // How many questions have no answer yet.
  size_t asked() const { return asked_.size(); }

  // REQUIRES: is_up().
  void Ask(ZooKeeperQuestion question, MonotonicTime now);

  // Writes what the system takes.
  void Flush();

  PollLoop::Wait Next() const;

  struct Progress {
    struct Answered {
      ZooKeeperQuestion question;
      ZooKeeperAnswer answer;
    };
    std::vector<Answered> answered;    // In order.
    std::vector<std::string> changed;  // Of the nodes that were watched.
    bool came_up = false;
    bool lost = false;   // All that was asked is among `answered`.
    bool ended = false;  // The session, by the server.
  };
  Progress Advance(int events, MonotonicTime now);

  // What is left to say to a server, so that it ends a session.
  struct Farewell {
    Socket socket;
    Output words;
  };
  // Leaves the session; what was asked in it is answered with an error. The
  // next one may begin at once.
  Farewell Leave(Progress* progress);
  // Returns when the server has heard it, or after `patience`.
  static void Say(Farewell farewell, absl::Duration patience);

 private:
  enum class State { kDown, kGreeting, kUp };
  struct Asked {
    int32_t number;
    ZooKeeperQuestion question;
  };

  absl::Duration Patience() const;
  int32_t NextNumber() { return number_ = number_ % INT32_MAX + 1; }
  void Greet();
  absl::Status Receive(MonotonicTime now, Progress* progress);
  absl::Status Hear(std::string_view message, Progress* progress);
  absl::Status HearServer(std::string_view message, Progress* progress);
  void Lose(const absl::Status& why, MonotonicTime now);
  void FailAsked(Progress* progress);

  const ZooKeeperOptions& options_;
  const std::string login_;  // "user:password", or empty.
  Dialer dialer_;

  ZooKeeperSession session_;
  State state_ = State::kDown;
  absl::Status status_;    // Why it was lost last.
  uint32_t silences_ = 0;  // Greetings in a row that nobody answered.

  Socket socket_;
  ZooKeeperMessages messages_;
  Output output_;
  absl::Status write_failed_;
  int32_t number_ = 0;  // Of the last question.
  std::deque<Asked> asked_;
  MonotonicTime heard_at_;  // Or had no reason to hear.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CONNECTION_H_
