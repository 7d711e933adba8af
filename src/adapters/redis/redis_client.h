// SPDX-License-Identifier: Apache-2.0
//
// RedisClient: runs commands for any thread, pipelined on one connection.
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
// The reply to a write passes through RedisConfirmations. The client
// also repeats INFO, because a server's settings and replicas change.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_

#include <hiredis/hiredis.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_confirmations.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/adapters/redis/redis_takeover.h"
#include "src/internal/mutex.h"
#include "src/internal/progress_counter.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RedisRequest {
  // If set, `words` are the key count, the keys and the arguments. The client
  // appends the takeover and the server's run_id. Otherwise they are a whole
  // command.
  const RedisScript* script = nullptr;
  std::vector<std::string> words;
  size_t lease_id_at = 0;  // In `words`. Errors do not show it.
  bool asking = false;     // Follows an ASK redirection.
  absl::Duration timeout = absl::InfiniteDuration();  // See AnswerTimeout.
};

class RedisClient final : public PollLoop::Client {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<RedisReply>) &&>;

  // Connects to a cluster node at the first request, and to others at once.
  // `options` and `loop` must outlive the client.
  // A discovered master needs `ask_discovery`, which must lead to SetView.
  // `progress` rises when the server is heard from while a request is pending.
  RedisClient(const RedisOptions* options, const RedisTarget& target,
              PollLoop* loop, std::function<void()> ask_discovery = nullptr,
              ProgressCounter progress = {});

  // REQUIRES: on the loop's thread.
  void SetView(const RedisMasterView& view);

  // Fails all pending and future requests with `why`.
  void Close(const absl::Status& why);

  // Calls `done` once, on the loop's thread or inside the call, with no mutex
  // held. Connection failures and error replies arrive as a Status, except for
  // a cluster's MOVED and ASK, and TRYAGAIN if the script has `has_parts`.
  void Run(RedisRequest command, Done done);

  // For a target with several servers. REQUIRES: on the loop's thread.
  void SetEndpoints(std::vector<Endpoint> endpoints);
  std::string host();

  // Closes the connection, so that the next one may reach another server.
  // REQUIRES: on the loop's thread.
  void SwitchServer(const char* reason = "trying another server");

  // Of the latest connection's server; see RedisInfo.
  std::string run_id();
  std::string replication_id();

  std::vector<std::string> warnings();

  // Whether the destructor would have to wait for a password function.
  bool is_loading();

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  enum class Purpose { kOther, kWait, kCheckServer, kProbeReplicas };
  struct Request : RedisRequest {
    Done done;               // Null for the client's own commands.
    bool send_text = false;  // EVAL instead of EVALSHA.
    Purpose purpose = Purpose::kOther;
  };
  using Completion = RedisCompletion;

  std::vector<Completion> Advance(int events)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Send(Request request, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns whether it has taken `request`.
  bool Defer(Request* request, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status HandleReply(Request request, RedisReply reply, bool is_connected,
                           std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendOwnCommands(MonotonicTime now, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status HandleOwnReply(Purpose purpose, const redisReply& reply,
                              std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoticeTakeover(MonotonicTime now, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasCallers() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  MonotonicTime NextInfoAt() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FailSent(const absl::Status& why, std::vector<Completion>* completions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void Fail(std::deque<Request>* requests, const absl::Status& why,
                   std::vector<Completion>* completions);

  PollLoop* const loop_;
  const bool in_cluster_;
  const std::string high_water_key_;  // Not used in a cluster.
  const absl::Duration check_interval_;
  const std::function<void()> ask_discovery_;
  ProgressCounter progress_;
  Mutex mu_;
  bool wanted_ ABSL_GUARDED_BY(mu_) = !in_cluster_;
  absl::Status closed_ ABSL_GUARDED_BY(mu_);
  RedisConnection connection_ ABSL_GUARDED_BY(mu_);
  std::deque<Request> sent_ ABSL_GUARDED_BY(mu_);
  std::deque<Request> unsent_ ABSL_GUARDED_BY(mu_);  // Until connected.
  RedisConfirmations confirmations_ ABSL_GUARDED_BY(mu_);
  RedisTakeover takeover_ ABSL_GUARDED_BY(mu_);
  MonotonicTime check_at_ ABSL_GUARDED_BY(mu_);
  int infos_due_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_
