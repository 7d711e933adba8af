// SPDX-License-Identifier: Apache-2.0
//
// RedisClient: runs scripts for any thread, pipelined on one connection.
//
//   any thread ----Run---> RedisConnection --> Redis
//                                                |
//   loop's thread <-done-- replies, in order <---+
//
// Requests wait while a connection is being made, and fail at once during the
// backoff after a failed attempt. If the connection breaks, the requests in
// flight fail and their outcome is unknown. A request that may have run is
// never sent again.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class RedisClient final : public PollLoop::Client {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<RedisReply>) &&>;

  // `options` and `loop` must outlive the client.
  RedisClient(const RedisOptions* options, PollLoop* loop);

  // Fails all pending and future requests with kUnavailable.
  // REQUIRES: the loop has stopped.
  void Close();

  // Runs `script`, appending the server's run_id to `arguments`. Calls `done`
  // once, on the loop's thread or inside the call, with no mutex held. Error
  // replies and connection failures arrive as a Status.
  void Run(const RedisScript& script, std::vector<std::string> keys,
           std::vector<std::string> arguments, Done done);

  std::vector<std::string> warnings();

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct Request {
    const RedisScript* script = nullptr;  // Null for a PING.
    std::vector<std::string> words;       // Key count, keys, arguments.
    Done done;
    size_t lease_id_at = 0;  // In `words`.
    bool send_text = false;  // EVAL instead of EVALSHA.
  };
  struct Completion {
    Done done;
    absl::StatusOr<RedisReply> reply;
  };

  std::vector<Completion> Advance(int events)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Send(Request request, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void Fail(std::deque<Request>* requests, const absl::Status& why,
                   std::vector<Completion>* completions);

  PollLoop* const loop_;
  absl::Mutex mu_;
  absl::Status closed_ ABSL_GUARDED_BY(mu_);
  RedisConnection connection_ ABSL_GUARDED_BY(mu_);
  std::deque<Request> sent_ ABSL_GUARDED_BY(mu_);
  std::deque<Request> unsent_ ABSL_GUARDED_BY(mu_);  // Until connected.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_
