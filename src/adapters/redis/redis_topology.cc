// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_topology.h"

#include <hiredis/hiredis.h>
#include <hiredis/read.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "src/io/endpoint.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::StatusOr<Endpoint> Reachable(const RedisAddressReader& reader,
                                   std::string_view host, int64_t port) {
  const bool printable =
      std::all_of(host.begin(), host.end(), absl::ascii_isgraph);
  // A cluster says "?" for a node without the configured kind of address.
  if (!printable || host == "?" || host.size() > 255 || port < 1 ||
      port > 65535) {
    return absl::UnavailableError(absl::StrCat(
        "Redis announces the invalid address ", Quoted(host), ", port ", port));
  }
  const Endpoint announced{host.empty() ? reader.sender : std::string(host),
                           static_cast<int>(port)};
  const auto& map = reader.options.address_map;
  const auto mapped = map.find(announced.ToString());
  return mapped == map.end() ? announced : Endpoint::Parse(mapped->second);
}

// Reads [HOST, PORT, ...]. A Sentinel sends the port as text.
absl::StatusOr<Endpoint> ReadNode(const RedisAddressReader& reader,
                                  const redisReply& node) {
  const auto parts = ElementsOf(node);
  if (parts.size() < 2) return Reachable(reader, "", 0);
  const auto as_text = static_cast<int64_t>(NumberIn(*parts[1]).value_or(0));
  return Reachable(reader, TextOf(*parts[0]).value_or(""),
                   IntOf(*parts[1]).value_or(as_text));
}

// Reads [NAME, VALUE, NAME, VALUE, ...]. Returns "" if `name` is missing.
std::string SentinelField(const redisReply& server, std::string_view name) {
  const auto parts = ElementsOf(server);
  for (size_t i = 1; i < parts.size(); i += 2) {
    if (TextOf(*parts[i - 1]) == name)
      return std::string(TextOf(*parts[i]).value_or(""));
  }
  return "";
}

}  // namespace

const Endpoint* RedisTopology::MasterOf(int slot) const {
  const auto found = ranges.lower_bound(slot);
  if (found == ranges.end() || slot < found->second.first) return nullptr;
  return &found->second.master;
}

std::string RedisTopology::MasterNames() const {
  return absl::StrJoin(masters, ",", [](std::string* text, const auto& master) {
    *text += master.first;
  });
}

bool RedisTopology::IsSameAs(const RedisTopology& other) const {
  return std::any_of(ids.begin(), ids.end(), [&](const std::string& id) {
    return other.ids.count(id) > 0;
  });
}

bool RedisTopology::HasSameMasterAs(const RedisTopology& other) const {
  return masters == other.masters ||
         (!master_run_id.empty() && master_run_id == other.master_run_id);
}

void ReadSentinelState(const redisReply& master, const redisReply& replicas,
                       RedisTopology* topology) {
  if (!absl::SimpleAtoi(SentinelField(master, "config-epoch"),
                        &topology->epoch))
    topology->epoch = 0;
  topology->master_run_id = SentinelField(master, "runid");
  size_t others = 0;
  if (absl::SimpleAtoi(SentinelField(master, "num-other-sentinels"), &others))
    topology->sentinels = others + 1;
  // In the states reconf_* and update_config, the Sentinel already names the
  // new master.
  const std::string state = SentinelField(master, "failover-state");
  topology->is_promoting = !state.empty() &&
                           !absl::StartsWith(state, "reconf_") &&
                           state != "update_config";
  const auto add = [topology](const redisReply& server) {
    topology->ids.insert(absl::StrCat(SentinelField(server, "ip"), ":",
                                      SentinelField(server, "port")));
    topology->ids.insert(SentinelField(server, "runid"));
  };
  add(master);
  RedisMasterView& view = topology->views[topology->MasterNames()];
  for (const redisReply* const replica : ElementsOf(replicas)) {
    add(*replica);
    const std::string flags = SentinelField(*replica, "flags");
    // Until the failover ends, the Sentinel still lists the new master as a
    // replica.
    if (!topology->is_promoting && absl::StrContains(flags, "promoted"))
      continue;
    Endpoint address{SentinelField(*replica, "ip"), 0};
    if (!absl::SimpleAtoi(SentinelField(*replica, "port"), &address.port))
      address.port = 0;
    view.replicas[address.ToString()] = {
        /*is_up=*/!absl::StrContains(flags, "s_down"),
        /*is_promotable=*/SentinelField(*replica, "slave-priority") != "0"};
  }
  size_t all = 0;
  if (absl::SimpleAtoi(SentinelField(master, "num-slaves"), &all))
    view.hidden = all - std::min(all, ElementsOf(replicas).size());
  for (const char* const unknown : {"", ":"}) topology->ids.erase(unknown);
}

absl::StatusOr<RedisTopology> RedisAddressReader::FromSentinel(
    const redisReply& reply) const {
  if (reply.type == REDIS_REPLY_NIL) {
    return absl::NotFoundError(absl::StrCat(
        "no reachable Sentinel knows the master name ",
        Quoted(options.master_name), "; SENTINEL MASTERS lists the names"));
  }
  const absl::StatusOr<Endpoint> master = ReadNode(*this, reply);
  if (!master.ok()) return master.status();
  RedisTopology topology;
  topology.ranges[kRedisSlots - 1] = {0, *master};
  topology.masters[master->ToString()] = *master;
  topology.ids = {master->ToString()};
  return topology;
}

// Skips an unusable range, so that the other slots keep working.
absl::StatusOr<RedisTopology> RedisAddressReader::FromCluster(
    const redisReply& reply) const {
  RedisTopology topology;
  absl::Status error =
      absl::UnavailableError("the Redis Cluster serves no slots");
  for (const redisReply* const range : ElementsOf(reply)) {
    const auto parts = ElementsOf(*range);  // First, last, master, replicas.
    if (parts.size() < 3) continue;
    const int64_t first = IntOf(*parts[0]).value_or(-1);
    const int64_t last = IntOf(*parts[1]).value_or(-1);
    const absl::StatusOr<Endpoint> master = ReadNode(*this, *parts[2]);
    if (!master.ok()) error = master.status();
    if (!master.ok() || first < 0 || last < first || last >= kRedisSlots)
      continue;
    topology.ranges[static_cast<int>(last)] = {static_cast<int>(first),
                                               *master};
    topology.masters[master->ToString()] = *master;
    RedisMasterView& view = topology.views[master->ToString()];
    for (const redisReply* const node : parts.subspan(2)) {
      const auto fields =
          ElementsOf(*node);  // Host, port, id. A proxy may omit the id.
      topology.ids.emplace(fields.size() > 2 ? TextOf(*fields[2]).value_or("")
                                             : master->ToString());
    }
    for (const redisReply* const node : parts.subspan(3)) {
      const absl::StatusOr<Endpoint> replica = ReadNode(*this, *node);
      if (!replica.ok()) continue;
      topology.replicas[replica->ToString()] = *replica;
      view.replicas[replica->ToString()] = {/*is_up=*/true,
                                            /*is_promotable=*/true};
    }
  }
  if (topology.ranges.empty()) return error;
  return topology;
}

absl::StatusOr<Endpoint> RedisAddressReader::FromRedirection(
    const redisReply& reply) const {
  std::string_view address(reply.str, static_cast<size_t>(reply.len));
  address.remove_prefix(address.rfind(' ') + 1);
  const size_t colon = address.rfind(':');  // IPv6 has no brackets here.
  int64_t port = 0;
  if (colon == address.npos ||
      !absl::SimpleAtoi(Sv(address.substr(colon + 1)), &port)) {
    port = 0;
  }
  return Reachable(*this, address.substr(0, colon), port);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
