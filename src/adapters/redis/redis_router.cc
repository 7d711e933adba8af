// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_router.h"

#include <hiredis/hiredis.h>
#include <hiredis/read.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_discovery.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/adapters/redis/redis_successor_watch.h"
#include "src/adapters/redis/redis_topology.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

RedisRouter::RedisRouter(const RedisOptions* options, PollLoop* loop,
                         OnMasters on_masters)
    : options_(*options), loop_(loop), on_masters_(std::move(on_masters)) {
  const RedisTarget target = RedisTarget::Configured(options_);
  if (target.role == RedisTarget::Role::kSingleServer) {
    single_ = std::make_shared<RedisClient>(options, target, loop);
    successor_watch_ =
        std::make_shared<RedisSuccessorWatch>(options_, target, single_.get());
    loop->Add(single_);
    loop->Add(successor_watch_);
    on_masters_(target);
    return;
  }
  discovery_ = std::make_shared<RedisDiscovery>(
      options, loop, [this](absl::StatusOr<RedisTopology> topology) {
        OnTopology(std::move(topology));
      });
  loop->Add(discovery_);
}

void RedisRouter::Close() {
  const absl::Status why = BackendDestroyedError();
  if (single_ != nullptr) return single_->Close(why);
  std::map<std::string, Node> nodes;
  {
    const MutexLock lock(&mu_);
    nodes.swap(nodes_);
    topology_ = {};
    moved_.clear();
  }
  OnTopology(why);
  for (const auto& [name, node] : nodes) node.client->Close(why);
}

void RedisRouter::Run(const RedisScript& script, std::vector<std::string> keys,
                      std::vector<std::string> arguments,
                      absl::Duration timeout, RedisClient::Done done) {
  RedisRequest request{&script, {}, /*lease_id_at=*/1 + keys.size()};
  request.timeout = timeout;
  request.words.reserve(1 + keys.size() + arguments.size());
  request.words.push_back(absl::StrCat(keys.size()));
  for (auto* const words : {&keys, &arguments}) {
    std::move(words->begin(), words->end(), std::back_inserter(request.words));
  }
  if (single_ != nullptr)
    return single_->Run(std::move(request), std::move(done));
  const int slot = RedisSlotOf(request.words[1]);
  Route({std::move(request), std::move(done), slot});
}

void RedisRouter::Route(Call call) {
  ClientPointer client;
  absl::Status error;
  {
    const MutexLock lock(&mu_);
    const auto moved = moved_.find(call.slot);
    const Endpoint* const master =
        moved == moved_.end() ? topology_.MasterOf(call.slot) : &moved->second;
    if (master != nullptr) {
      client = nodes_.at(master->ToString()).client;
    } else if (error_.ok()) {
      return waiting_.push_back(std::move(call));
    } else {
      error = error_;
    }
  }
  if (client != nullptr) return Send(client, std::move(call));
  discovery_->RefreshSoon();
  std::move(call.done)(std::move(error));
}

void RedisRouter::Send(const ClientPointer& client, Call call) {
  RedisRequest request = call.request;
  client->Run(std::move(request),
              [this, sender = client.get(), call = std::move(call)](
                  absl::StatusOr<RedisReply> reply) mutable {
                if (reply.ok() && (*reply)->type == REDIS_REPLY_ERROR &&
                    !IsError(**reply, "TRYAGAIN")) {
                  return Redirect(std::move(call), **reply, sender);
                }
                if (!reply.ok()) {
                  has_failure_ = true;
                  discovery_->RefreshSoon();
                }
                std::move(call.done)(std::move(reply));
              });
}

void RedisRouter::Redirect(Call call, const redisReply& reply,
                           RedisClient* sender) {
  // Two nodes can point at each other until they agree on a slot's owner.
  constexpr int kRedirectionsMax = 5;
  call.request.asking = IsError(reply, "ASK");
  if (!call.request.asking) discovery_->RefreshSoon();
  absl::StatusOr<Endpoint> target =
      RedisAddressReader{options_, sender->host()}.FromRedirection(reply);
  if (++call.redirections > kRedirectionsMax) {
    target = absl::UnavailableError(
        absl::StrCat("the Redis Cluster redirected slot ", call.slot,
                     " more than ", kRedirectionsMax, " times"));
  }
  if (!target.ok()) return std::move(call.done)(target.status());
  ClientPointer client;
  {
    const MutexLock lock(&mu_);
    Node& node = NodeAt(*target);
    node.redirected_at = PollLoop::Now();
    client = node.client;
    if (!call.request.asking) moved_[call.slot] = *target;
  }
  Send(client, std::move(call));
}

// REQUIRES: on the loop's thread.
RedisRouter::Node& RedisRouter::NodeAt(const Endpoint& endpoint) {
  Node& node = nodes_[endpoint.ToString()];
  if (node.client == nullptr) {
    node.client = std::make_shared<RedisClient>(
        &options_, RedisTarget::Discovered(options_, {endpoint}), loop_,
        [this, is_new = true]() mutable {
          discovery_->ConfirmSoon(std::exchange(is_new, false));
        },
        progress_);
    loop_->Add(node.client);
  }
  return node;
}

void RedisRouter::OnTopology(absl::StatusOr<RedisTopology> topology) {
  std::vector<std::string> new_masters;
  std::vector<ClientPointer> retired;
  std::vector<Call> waiting;
  {
    const MutexLock lock(&mu_);
    waiting.swap(waiting_);
    error_ = topology.status();
    if (topology.ok()) {
      if (topology_.masters.empty())
        start_progress_ = loop_->progress().count();
      if (has_failure_.exchange(false)) progress_.Add();
      error_ = absl::UnavailableError(
          "no node of the Redis Cluster serves the lock's slot");
      if (topology->masters != topology_.masters) {
        LogChange(*topology);
        for (const auto& [name, master] : topology->masters)
          new_masters.push_back(name);
      }
      retired = Adopt(*std::move(topology));
    } else {
      for (auto& [name, view] : topology_.views)
        view.standing = RedisMasterView::Standing::kUnknown;
    }
    for (const auto& [name, node] : nodes_) {
      RedisMasterView& view = topology_.views[name];
      // The last known replicas stay in use, like the last known master.
      if (view.standing == RedisMasterView::Standing::kUnknown)
        view.asked_at = PollLoop::Now();
      node.client->SetView(view);
    }
  }
  if (!new_masters.empty()) {
    on_masters_(
        RedisTarget::Discovered(options_, ClusterEndpoints(new_masters)));
  }
  for (const ClientPointer& client : retired) {
    client->Close(absl::UnavailableError("Redis has another master now"));
    closed_.push_back(client);
  }
  const auto is_idle = [](const ClientPointer& one) {
    return !one->is_loading();
  };
  closed_.erase(std::remove_if(closed_.begin(), closed_.end(), is_idle),
                closed_.end());
  for (Call& call : waiting) Route(std::move(call));
}

void RedisRouter::LogChange(const RedisTopology& next) {
  if (options_.log == nullptr || topology_.masters.empty()) return;
  options_.log(
      {ConnectionEvent::Kind::kServerChanged,
       absl::StrCat("Redis: the ",
                    next.masters.size() == 1 ? "master is " : "masters are ",
                    next.MasterNames(), " instead of ",
                    topology_.MasterNames())});
}

// Returns the clients of servers that are no longer masters.
std::vector<RedisRouter::ClientPointer> RedisRouter::Adopt(
    RedisTopology topology) {
  topology_ = std::move(topology);
  moved_.clear();
  for (const auto& [name, master] : topology_.masters) NodeAt(master);
  constexpr absl::Duration kRedirectionLasts = absl::Seconds(3);
  const RedisMasterView& round = topology_.views.begin()->second;
  std::vector<ClientPointer> retired;
  for (auto at = nodes_.begin(); at != nodes_.end();) {
    if (topology_.masters.count(at->first) > 0) {
      ++at;
    } else if (PollLoop::Now() < at->second.redirected_at + kRedirectionLasts) {
      // A recent redirection has named this node. It is treated as a master,
      // unless discovery lists it as a replica.
      if (topology_.replicas.count(at->first) == 0)
        topology_.views[at->first] = {round.standing, round.asked_at};
      ++at;
    } else {
      retired.push_back(std::move(at->second.client));
      at = nodes_.erase(at);
    }
  }
  return retired;
}

std::vector<int> RedisRouter::SlotOfEachMaster() {
  std::vector<int> slots;
  std::set<std::string> masters;
  const MutexLock lock(&mu_);
  for (const auto& [last, range] : topology_.ranges) {
    if (masters.insert(range.master.ToString()).second)
      slots.push_back(range.first);
  }
  return slots;
}

std::vector<std::string> RedisRouter::warnings() {
  if (single_ != nullptr) return single_->warnings();
  std::vector<std::string> all = discovery_->warnings();
  const MutexLock lock(&mu_);
  for (const auto& [name, node] : nodes_) {
    const std::vector<std::string> some = node.client->warnings();
    all.insert(all.end(), some.begin(), some.end());
  }
  return all;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
