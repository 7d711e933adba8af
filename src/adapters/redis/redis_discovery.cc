// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_discovery.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/adapters/redis/redis_topology.h"
#include "src/internal/status.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kUrgentInterval = absl::Milliseconds(200);
constexpr absl::Duration kSentinelInterval = absl::Seconds(1);
constexpr absl::Duration kClusterInterval = absl::Seconds(30);
constexpr uint32_t kUrgentQuestionsPerServer = 3;

}  // namespace

RedisDiscovery::RedisDiscovery(const RedisOptions* options, PollLoop* loop,
                               Listener listener)
    : options_(*options),
      loop_(loop),
      seeds_(RedisTarget::Configured(*options)),
      client_(std::make_shared<RedisClient>(options, seeds_, loop)),
      listener_(std::move(listener)) {
  loop->Add(client_);
}

void RedisDiscovery::RefreshSoon() {
  if (!urgent_.exchange(true)) loop_->Wake();
}

PollLoop::Wait RedisDiscovery::Next() {
  const absl::Duration usual =
      asks_sentinels() ? kSentinelInterval : kClusterInterval;
  return {-1, 0, answered_at_ + (urgent_ ? kUrgentInterval : usual)};
}

void RedisDiscovery::Ready(int /*events*/) {
  answered_at_ = MonotonicTime::InfiniteFuture();
  if (urgent_.exchange(false) &&
      ++urgent_questions_ % kUrgentQuestionsPerServer == 0) {
    client_->SwitchServer();
  }
  RedisRequest question{nullptr, {"CLUSTER", "SLOTS"}};
  if (asks_sentinels()) {
    question.words = {"SENTINEL", "GET-MASTER-ADDR-BY-NAME",
                      options_.master_name};
  }
  client_->Run(
      std::move(question),
      [this](const absl::StatusOr<RedisReply>& reply) { OnReply(reply); });
}

void RedisDiscovery::OnReply(const absl::StatusOr<RedisReply>& reply) {
  answered_at_ = PollLoop::Now();
  if (!reply.ok()) {
    urgent_ = true;
    return listener_(reply.status());
  }
  const RedisAddressReader reader{options_, client_->host()};
  absl::StatusOr<RedisTopology> topology = asks_sentinels()
                                               ? reader.FromSentinel(**reply)
                                               : reader.FromCluster(**reply);
  if (topology.ok()) {
    unknown_name_answers_ = 0;
    if (!asks_sentinels()) LearnNodes(*topology);
  } else if (absl::IsNotFound(topology.status())) {
    client_->SwitchServer();
    if (++unknown_name_answers_ < seeds_.endpoints.size()) {
      answered_at_ = MonotonicTime::InfinitePast();  // Another one may know it.
      return;
    }
    topology = Permanent(WithContext(seeds_.Name(), topology.status()));
  } else {
    urgent_ = true;
  }
  listener_(std::move(topology));
}

// The configured nodes may all be replaced over time.
void RedisDiscovery::LearnNodes(const RedisTopology& topology) {
  std::map<std::string, Endpoint> others = topology.masters;
  others.insert(topology.replicas.begin(), topology.replicas.end());
  std::vector<Endpoint> nodes = seeds_.endpoints;
  for (const Endpoint& seed : nodes) others.erase(seed.ToString());
  for (const auto& [name, node] : others) nodes.push_back(node);
  client_->SetEndpoints(std::move(nodes));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
