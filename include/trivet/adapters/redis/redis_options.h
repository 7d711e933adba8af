// SPDX-License-Identifier: Apache-2.0
//
// RedisOptions: the address, credentials and settings for a Redis server.

#ifndef TRIVET_ADAPTERS_REDIS_REDIS_OPTIONS_H_
#define TRIVET_ADAPTERS_REDIS_REDIS_OPTIONS_H_

#include <string>

#include "absl/time/time.h"

namespace trivet {
inline namespace v0_1 {

// The key under which a lease is stored. Clients exclude each other only if
// they use the same layout.
enum class RedisLayout {
  // "trivet:lease:" followed by the lock's name.
  kTrivet,

  // The lock's name itself, as with `SET name id PX ms NX`. This shares locks
  // with redis-py's Lock, redsync, redis-plus-plus and node-redlock. Those
  // clients get no tokens, so their writes are not fenced.
  kPlain,
};

struct RedisOptions {
  // A name or an address. All addresses of a name are tried.
  std::string host = "127.0.0.1";
  int port = 6379;          // 1 to 65535.
  std::string unix_socket;  // If set, replaces host and port.
  std::string username;     // Empty: Redis's "default".
  std::string password;     // Empty: connects without AUTH.
  int database = 0;
  RedisLayout layout = RedisLayout::kTrivet;

  // TLS is not supported: if this is set, Open fails with kUnimplemented. Use a
  // tunnel to encrypt traffic to a remote Redis.
  bool tls = false;

  // If Redis is silent this long while a request is pending, the connection is
  // closed and its pending requests fail with kUnavailable. 1 ms to 1 min. Use
  // a ttl of at least three times this value, or a dead connection can cost a
  // lease.
  absl::Duration answer_timeout = absl::Seconds(5);

  // If true, requests fail with kInvalidArgument when Redis may evict keys. If
  // false, SafetyWarnings() reports the risk.
  bool strict = false;

  // How long Redis keeps a lock's last token after its lease has ended: 1 s to
  // 365 days, or for ever. Set it if lock names are unbounded, such as one per
  // order. Tokens still only rise. Upgrade all clients of trivet 0.1.0 first;
  // the adapter's README says why.
  absl::Duration fence_retention = absl::InfiniteDuration();
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_REDIS_REDIS_OPTIONS_H_
