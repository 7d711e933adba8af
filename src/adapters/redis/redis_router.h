// SPDX-License-Identifier: Apache-2.0
//
// RedisRouter: sends each script to the master that has its keys.
//
//   Run --slot--> RedisTopology --master--> RedisClient --> Redis
//                      ^                         |
//                RedisDiscovery <-- error, MOVED-+
//
// A single server needs no discovery. Otherwise requests wait for the first
// topology, and the last known one stays in use while discovery fails. A
// request is sent again only after MOVED or ASK, which prove that it did not
// run.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_ROUTER_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_ROUTER_H_

#include <hiredis/hiredis.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_discovery.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/adapters/redis/redis_successor_watch.h"
#include "src/adapters/redis/redis_topology.h"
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

class RedisRouter {
 public:
  // Runs when the set of masters changes: on the loop's thread, or inside the
  // constructor for a single server.
  using OnMasters = absl::AnyInvocable<void(const RedisTarget&)>;

  // `options` and `loop` must outlive this. REQUIRES: the loop has not started.
  RedisRouter(const RedisOptions* options, PollLoop* loop,
              OnMasters on_masters);

  // Fails all pending and future requests with kUnavailable.
  // REQUIRES: the loop has stopped.
  void Close();

  // As RedisClient::Run. The first argument is the lease id.
  void Run(const RedisScript& script, std::vector<std::string> keys,
           std::vector<std::string> arguments, absl::Duration timeout,
           RedisClient::Done done);

  // One slot of each master, starting with slot 0. It is complete once a
  // request has been answered.
  std::vector<int> SlotOfEachMaster();

  std::vector<std::string> warnings();

  // See LockBackend::Progress. Routine replies of Sentinels and of idle masters
  // do not count, because they would prolong a call to a hung master.
  uint64_t progress() const {
    return std::min(loop_->progress().count(), start_progress_.load()) +
           progress_.count();
  }

 private:
  using ClientPointer = std::shared_ptr<RedisClient>;
  struct Call {
    RedisRequest request;
    RedisClient::Done done;
    int slot;
    int redirections = 0;
  };
  struct Node {
    ClientPointer client;
    // A node that imports its first slot is in no topology yet.
    MonotonicTime redirected_at = MonotonicTime::InfinitePast();
  };

  void Route(Call call);
  void Send(const ClientPointer& client, Call call);
  void Redirect(Call call, const redisReply& reply, RedisClient* sender);
  void OnTopology(absl::StatusOr<RedisTopology> topology);
  std::vector<ClientPointer> Adopt(RedisTopology topology)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void LogChange(const RedisTopology& next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Node& NodeAt(const Endpoint& endpoint) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const RedisOptions& options_;
  PollLoop* const loop_;
  OnMasters on_masters_;
  ClientPointer single_;  // Exactly one of these two is set.
  std::shared_ptr<RedisDiscovery> discovery_;
  std::shared_ptr<RedisSuccessorWatch> successor_watch_;  // With `single_`.
  // Closed clients, which are kept until their password function has returned.
  // Used only by the loop's thread.
  std::vector<ClientPointer> closed_;

  // The loop's progress up to the first topology, and the progress since.
  std::atomic<uint64_t> start_progress_{UINT64_MAX};
  ProgressCounter progress_;
  std::atomic<bool> has_failure_{false};  // Since the last topology.

  Mutex mu_;
  RedisTopology topology_ ABSL_GUARDED_BY(mu_);
  std::map<int, Endpoint> moved_ ABSL_GUARDED_BY(mu_);  // Newer than topology_.
  std::map<std::string, Node> nodes_ ABSL_GUARDED_BY(mu_);
  absl::Status error_ ABSL_GUARDED_BY(mu_);  // For a slot without a master.
  std::vector<Call> waiting_ ABSL_GUARDED_BY(mu_);  // While error_ is OK.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_ROUTER_H_
