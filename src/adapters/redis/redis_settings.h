// SPDX-License-Identifier: Apache-2.0
//
// Validates RedisOptions, and derives the servers to connect to.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_SETTINGS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_SETTINGS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// kInvalidArgument names the option. kUnimplemented: TLS without OpenSSL.
absl::Status CheckRedisOptions(const RedisOptions& options);

// What a connection connects to: any one of `endpoints`.
struct RedisTarget {
  enum class Role { kSingleServer, kSentinel, kSentinelMaster, kClusterNode };

  // The servers that `options` name.
  static RedisTarget Configured(const RedisOptions& options);

  // Masters that a Sentinel or the cluster has named.
  static RedisTarget Discovered(const RedisOptions& options,
                                std::vector<Endpoint> masters);

  std::string Name() const;  // For messages.
  CredentialSource Login(const RedisOptions& options) const;

  Role role;
  std::vector<Endpoint> endpoints;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_SETTINGS_H_
