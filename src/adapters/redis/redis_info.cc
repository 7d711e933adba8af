// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_info.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/quoted.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/redis/redis_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Role = RedisTarget::Role;

// Returns the value of the line "name:value" in an INFO reply, or "".
std::string FieldOf(std::string_view info, std::string_view name) {
  const std::string start = absl::StrCat("\n", std::string(name), ":");
  const size_t at = info.find(start);
  if (at == info.npos) return "";
  const size_t from = at + start.size();
  const size_t end = info.find_first_of("\r\n", from);
  return std::string(info.substr(from, end == info.npos ? end : end - from));
}

// Proxies that present a cluster report various modes, so CLUSTER SLOTS decides
// whether a server is a cluster node.
absl::Status CheckMode(const std::string& mode, RedisTarget::Role role) {
  if (mode == "sentinel" && role != Role::kSentinel) {
    return absl::UnimplementedError(
        "this is the port of a Sentinel; use redis+sentinel://HOST:PORT/MASTER "
        "or RedisOptions.sentinels");
  }
  if (mode == "cluster" && role != Role::kClusterNode) {
    return absl::UnimplementedError(
        "this is a node of a Redis Cluster; use redis+cluster://HOST:PORT or "
        "RedisOptions.cluster_nodes");
  }
  if (mode != "sentinel" && role == Role::kSentinel) {
    return absl::UnimplementedError(
        "this server is not a Sentinel; their usual port is 26379");
  }
  return absl::OkStatus();
}

absl::Status CheckEviction(std::string_view text, RedisLayout layout,
                           RedisInfo* info) {
  const std::string policy = FieldOf(text, "maxmemory_policy");
  if (policy == "noeviction" || FieldOf(text, "maxmemory") == "0")
    return absl::OkStatus();
  if (absl::StartsWith(policy, "allkeys-")) {
    return absl::InvalidArgumentError(absl::StrCat(
        "maxmemory-policy ", Quoted(policy),
        " can evict a held lock, which then gets two holders; set it to "
        "noeviction or a volatile-* policy, or keep the locks on another "
        "server"));
  }
  if (!absl::StartsWith(policy, "volatile-")) {
    info->warnings.push_back(absl::StrCat(
        policy.empty() ? "INFO hides maxmemory-policy"
                       : "maxmemory-policy " + Quoted(policy) + " is unknown",
        ", so the server may evict a lease while it is held; check that it "
        "evicts only keys with an expiry, or keep the memory from filling up"));
  } else if (layout == RedisLayout::kPlain) {
    info->warnings.push_back(absl::StrCat(
        "maxmemory-policy ", Quoted(policy),
        " can evict a lease while it is held, and other libraries then take "
        "the lock; set it to noeviction"));
  }
  return absl::OkStatus();
}

absl::Status CheckIsOnlyMaster(std::string_view text, RedisInfo* info) {
  if (FieldOf(text, "slave_read_only") == "0") {
    return absl::InvalidArgumentError(
        "the server is a writable replica, so its master grants the same "
        "locks; connect to the master");
  }
  if (FieldOf(text, "role").empty()) {
    info->warnings.emplace_back(
        "INFO hides the server's role, so it may be a writable replica whose "
        "master grants the same locks; check that it is the only master");
  }
  return absl::OkStatus();
}

void ReadTakeover(std::string_view text, RedisInfo* info) {
  // Redis subtracts two times in whole seconds, which can add nearly one.
  int64_t seconds = 0;
  if (absl::SimpleAtoi(FieldOf(text, "uptime_in_seconds"), &seconds))
    info->uptime = absl::Seconds(std::max<int64_t>(seconds, 1) - 1);
  const bool is_replica = FieldOf(text, "role") == "slave";
  const std::string id =
      FieldOf(text, is_replica ? "master_replid" : "master_replid2");
  if (id.find_first_not_of('0') != id.npos) info->former_master = id;
  if (!is_replica && FieldOf(text, "repl_backlog_active") == "1")
    info->replication_id = FieldOf(text, "master_replid");
  const std::string received = FieldOf(text, "total_net_repl_input_bytes");
  info->has_replicated = is_replica || (!received.empty() && received != "0");
  if (info->run_id.empty() || info->run_id == "0" ||
      info->uptime == absl::InfiniteDuration()) {
    info->warnings.emplace_back(
        "INFO hides run_id or the uptime, so trivet cannot notice that the "
        "server has restarted and forgotten its leases; protect your data with "
        "fences, and never set the server's clock back");
  }
}

}  // namespace

RedisInfo RedisInfo::OfRefusal(const absl::Status& refusal) {
  RedisInfo info;
  info.refusal = refusal;
  info.warnings = {absl::StrCat(
      "INFO fails (", refusal.message(),
      "), so trivet cannot tell whether the server evicts leases, is a "
      "replica, has replicas or has restarted; allow +info")};
  return info;
}

absl::StatusOr<RedisInfo> RedisInfo::Parse(std::string_view text,
                                           RedisTarget::Role role,
                                           RedisLayout layout) {
  RedisInfo info;
  info.run_id = FieldOf(text, "run_id");
  const std::string version = FieldOf(text, "redis_version");
  if (info.run_id.empty() && version.empty()) {
    return absl::UnavailableError(
        "the INFO reply has no redis_version or run_id; check that the server "
        "is Redis");
  }
  std::string mode = FieldOf(text, "redis_mode");
  if (mode.empty()) mode = FieldOf(text, "server_mode");  // Valkey.
  absl::Status fit = CheckMode(mode, role);
  if (!fit.ok()) return fit;
  if (role == RedisTarget::Role::kSentinel) return info;
  int major = 0;
  if (absl::SimpleAtoi(version.substr(0, version.find('.')), &major) &&
      major < 7) {
    return absl::UnimplementedError(
        absl::StrCat("version ", Quoted(version),
                     " is too old; use Redis 7.0 or newer, or Valkey"));
  }
  fit = CheckEviction(text, layout, &info);
  if (role == Role::kSingleServer) fit.Update(CheckIsOnlyMaster(text, &info));
  if (!fit.ok()) return fit;
  ReadTakeover(text, &info);
  info.replication = ParseRedisReplication(text);
  return info;
}

RedisReplication ParseRedisReplication(std::string_view text) {
  // A replica reports every second, and `lag` counts whole seconds since then.
  constexpr int kLagInContactMax = 2;
  const auto number = [](const std::string& digits) {
    int64_t value = 0;
    return absl::SimpleAtoi(digits, &value) ? value : 0;
  };
  RedisReplication replication{number(FieldOf(text, "master_repl_offset"))};
  replication.is_replica = FieldOf(text, "role") == "slave";
  for (int i = 0;; ++i) {
    const std::string line = FieldOf(text, absl::StrCat("slave", i));
    if (line.empty()) return replication;
    std::map<std::string, std::string> replica =
        absl::StrSplit(line, absl::ByAnyChar(",="));
    if (replica["state"] != "online") continue;
    std::string address =
        Endpoint{replica["ip"], static_cast<int>(number(replica["port"]))}
            .ToString();
    // Behind NAT, several replicas can have one address.
    while (replication.online.count(address) > 0) address += '+';
    replication.online[address] = {number(replica["offset"]),
                                   number(replica["lag"]) <= kLagInContactMax};
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
