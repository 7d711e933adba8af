// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_settings.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "src/io/tls.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/redis/redis_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::Status CheckAddress(const char* option, const std::string& address) {
  if (Endpoint::IsValid(address)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "RedisOptions.", option, " has ", Quoted(WithoutCredentials(address)),
      "; it must be HOST:PORT"));
}

absl::Status CheckTopology(const RedisOptions& options) {
  absl::Status status;
  const auto forbid = [&status](bool wrong, const char* problem) {
    if (wrong)
      status.Update(absl::InvalidArgumentError(
          absl::StrCat("RedisOptions has ", problem)));
  };
  const bool sentinel = !options.sentinels.empty();
  const bool cluster = !options.cluster_nodes.empty();
  const bool local = !options.unix_socket.empty();
  const CredentialSource login{options.sentinel_password,
                               options.sentinel_password_file};
  forbid(sentinel + cluster + local > 1,
         "several of sentinels, cluster_nodes and unix_socket; set one");
  forbid(sentinel == options.master_name.empty(),
         "only one of sentinels and master_name; set both or neither");
  forbid(!options.sentinel_username.empty() && !login.has_password(),
         "a sentinel_username without a sentinel_password");
  forbid(cluster && options.database != 0,
         "cluster_nodes and a database; a cluster has only database 0");
  forbid(cluster && absl::StrContains(options.prefix, '{'),
         "cluster_nodes and a prefix with '{', which would start a hash tag; "
         "remove it");
  forbid(local && options.tls,
         "tls and unix_socket; Redis serves TLS only over TCP");
  status.Update(login.Check("The Sentinel login in RedisOptions"));
  for (const std::string& address : options.sentinels) {
    status.Update(CheckAddress("sentinels", address));
  }
  for (const std::string& address : options.cluster_nodes) {
    status.Update(CheckAddress("cluster_nodes", address));
  }
  for (const auto& [announced, reachable] : options.address_map) {
    status.Update(CheckAddress("address_map", announced));
    status.Update(CheckAddress("address_map", reachable));
  }
  return status;
}

}  // namespace

absl::Status CheckRedisOptions(const RedisOptions& options) {
  absl::Status status = CheckTopology(options);
  status.Update(CheckCredentialsWithTls("RedisOptions", options));
  status.Update(
      CheckLimit("RedisOptions.min_replicas", options.min_replicas, 0, 64));
  if (options.unix_socket.empty())
    status.Update(CheckLimit("RedisOptions.port", options.port, 1, 65535));
  if (!status.ok()) return status;
  if (options.host.empty() && options.unix_socket.empty()) {
    return absl::InvalidArgumentError("RedisOptions.host is empty");
  }
  if (options.database < 0)
    return InvalidValue("RedisOptions.database", options.database, "0 or more");
  if (!CredentialSource::Of(options).has_password() &&
      !options.username.empty()) {
    return absl::InvalidArgumentError(
        "RedisOptions.username is given without a password; in a URL, write a "
        "password alone as redis://:PASSWORD@HOST");
  }
  if (options.fence_retention != absl::InfiniteDuration()) {
    status =
        CheckDuration("RedisOptions.fence_retention", options.fence_retention,
                      absl::Seconds(1), kStoreTtlMax);
    if (!status.ok()) return status;
  }
  return CheckDuration("RedisOptions.answer_timeout", options.answer_timeout,
                       absl::Milliseconds(1), absl::Minutes(1));
}

RedisTarget RedisTarget::Configured(const RedisOptions& options) {
  if (!options.sentinels.empty()) {
    return {Role::kSentinel, ClusterEndpoints(options.sentinels)};
  }
  if (!options.cluster_nodes.empty()) {
    return {Role::kClusterNode, ClusterEndpoints(options.cluster_nodes)};
  }
  const bool is_path = !options.unix_socket.empty();
  return {
      Role::kSingleServer,
      {{is_path ? options.unix_socket : options.host, options.port, is_path}}};
}

RedisTarget RedisTarget::Discovered(const RedisOptions& options,
                                    std::vector<Endpoint> masters) {
  return {
      options.sentinels.empty() ? Role::kClusterNode : Role::kSentinelMaster,
      std::move(masters)};
}

std::string RedisTarget::Name() const {
  const auto append = [](std::string* text, const Endpoint& endpoint) {
    *text += endpoint.is_path ? endpoint.host
                              : WithoutCredentials(endpoint.ToString());
  };
  return absl::StrCat(role == Role::kSentinel ? "Redis Sentinel" : "Redis",
                      " at ", absl::StrJoin(endpoints, ",", append));
}

CredentialSource RedisTarget::Login(const RedisOptions& options) const {
  CredentialSource source = CredentialsWithTls(options);
  if (role != Role::kSentinel) return source;
  return {options.sentinel_password, options.sentinel_password_file, nullptr,
          source.load_tls};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
