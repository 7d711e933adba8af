// SPDX-License-Identifier: Apache-2.0
//
// RedisOptions: the address, credentials and settings for a Redis server.

#ifndef TRIVET_ADAPTERS_REDIS_REDIS_OPTIONS_H_
#define TRIVET_ADAPTERS_REDIS_REDIS_OPTIONS_H_

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The key under which a lease is stored. All clients must use the same layout,
// or two of them can hold the same lock at once.
enum class RedisLayout {
  // The key is "trivet:lease:" followed by the lock's name.
  kTrivet,

  // The key is the lock's name itself, as with `SET name id PX ms NX`. This
  // layout lets trivet share locks with redis-py's Lock, redsync,
  // redis-plus-plus and node-redlock. Those clients get no fencing tokens, so
  // their writes are not fenced.
  kPlain,
};

struct RedisOptions {
  // A host name or an IP address. If the name has several addresses, all of
  // them are tried.
  std::string host = "127.0.0.1";
  int port = 6379;          // 1 to 65535.
  std::string unix_socket;  // If set, replaces host and port.
  std::string username;     // If empty, the user is "default".
  std::string password;     // Empty: connects without AUTH.
  int database = 0;
  RedisLayout layout = RedisLayout::kTrivet;

  // Encrypts all connections, and never falls back to plain text.
  bool tls = false;

  // If Redis is silent this long while a request is pending, the connection is
  // closed and its pending requests fail with kUnavailable. The value is 1 ms
  // to 1 min. A request that renews a lease also times out after max(250 ms,
  // ttl / 8), so that it can be retried before the lease expires.
  absl::Duration answer_timeout = absl::Seconds(5);

  // Requests always fail with kInvalidArgument if Redis may evict any key, or
  // is a writable replica. If `strict` is true, they also fail if trivet cannot
  // verify the server: if it hides its eviction policy, its role or its
  // restarts, or if it may evict the keys that RedisLayout::kPlain shares with
  // other libraries. Otherwise RedisLockBackend::SafetyWarnings() reports these
  // cases. The server's settings are read at least every 5 s.
  bool strict = false;

  // How long Redis keeps a lock's last fencing token after the lock's lease has
  // ended: 1 s to 365 days, or infinite. Tokens keep increasing even after
  // Redis has deleted the last token.
  absl::Duration fence_retention = absl::Hours(1);

  // With `tls`, the server's certificate must be signed by an authority in
  // `ca_file`, or by one that the system trusts if `ca_file` is empty. The
  // certificate must match the host, or `server_name` if that is set.
  // `cert_file` and `key_file` add a client certificate. The files are PEM, and
  // are read again for each new connection.
  std::string ca_file = {};
  std::string cert_file = {};
  std::string key_file = {};
  std::string server_name = {};

  // Alternatives to `password`. For each new connection, trivet reads
  // `password_file`, which holds one line, or calls `password_function`. The
  // function may block. It runs on background threads, possibly on several at
  // once, and the client's destructor waits for it. If the function fails, the
  // requests fail with its error.
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;

  // To use Redis Sentinel, list the Sentinels as "HOST:PORT", and set
  // `master_name` to the name under which they know the master. These two
  // options replace `host` and `port`. The client logs in to the Sentinels with
  // the sentinel_* credentials, or without a login if those are empty. It uses
  // the same TLS settings as for the master.
  std::vector<std::string> sentinels = {};
  std::string master_name = {};
  std::string sentinel_username = {};
  std::string sentinel_password = {};
  std::string sentinel_password_file = {};

  // To use Redis Cluster, list one or more of its nodes as "HOST:PORT". The
  // list replaces `host` and `port`, and the client discovers the other nodes.
  // `database` must be 0.
  std::vector<std::string> cluster_nodes = {};

  // Behind NAT or a tunnel: maps a "HOST:PORT" that a Sentinel or the cluster
  // announces to the "HOST:PORT" that this client can reach.
  std::map<std::string, std::string> address_map = {};

  // The number of replicas that must receive each grant or renewal of a lease.
  //
  // Even with the default of 0, under Sentinel and in a cluster, trivet waits
  // until each write has reached all replicas that could become master. If a
  // replica does not respond for about 1 to 3 s, trivet stops waiting for it. A
  // failover to that replica could give a lock two holders, so
  // SafetyWarnings() reports the replica. On a single server, trivet by default
  // waits for no replica, and grants no free lock for a ttl after a failover.
  //
  // If `min_replicas` is 1 to 64, a grant or renewal must also reach that many
  // replicas, as counted by Redis's WAIT, or it fails with kUnavailable. So no
  // lock is granted or renewed while fewer replicas are connected. To ensure
  // that a failover cannot give a lock two holders, set `min_replicas` to the
  // number of replicas of each master, including replicas that cannot become
  // master.
  int min_replicas = 0;

  // Optional. Receives an event when the client reconnects, switches servers
  // after a failover, or skips a server that it cannot use.
  ConnectionLog log = nullptr;

  // A prefix that is put before "trivet:" in all keys and channels. For
  // example, "shop:" matches the ACL `~shop:* &shop:*`. All clients of a lock
  // need the same prefix. With RedisLayout::kPlain, a lease's key is still the
  // lock's name without the prefix. In a cluster, the prefix must not contain
  // '{'.
  std::string prefix = {};
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_REDIS_REDIS_OPTIONS_H_
