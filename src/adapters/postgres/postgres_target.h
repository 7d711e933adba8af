// SPDX-License-Identifier: Apache-2.0
//
// PostgresTarget: validated PostgresOptions, as connection parameters for
// libpq.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_TARGET_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_TARGET_H_

#include <libpq-fe.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct PostgresTarget {
  std::map<std::string, std::string> parameters;  // Keyed by libpq's keywords.
  std::string name;                               // For error messages.
  std::string schema;
  absl::Duration answer_timeout;
  absl::Duration connect_timeout;
  CredentialSource credentials;
  ConnectionLog log;  // Calls of this log do not block.
  std::shared_ptr<PrimaryWatch> watch;

  // The hosts that libpq would try now, whether they come from `parameters`,
  // the environment or a service file. ListHosts makes no DNS look-up.
  struct Hosts {
    std::vector<Endpoint> endpoints;
    std::vector<std::string> names;  // For certificate verification.
  };
  TRIVET_EXPORT Hosts ListHosts() const;

  // Starts to connect to `winner`, one of `hosts`. Returns null if memory runs
  // out.
  PGconn* Connect(const Hosts& hosts, const Dialer::Winner& winner) const;

  // Connects to the primary, and blocks meanwhile.
  using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;
  absl::StatusOr<Connection> ConnectAndWait(ServerView* view = nullptr) const;

  // These call the same methods of `watch`, with probes for the listed hosts.
  absl::Status Admit(const ServerView& own, const Credentials& loaded) const;
  absl::Status Recheck(const ServerView& own, MonotonicTime now) const;
  absl::Status RecheckAddress(const ServerView& own) const;

  // Returns an SQL expression that identifies `table` by cluster, database and
  // OID. Its value is the same on a standby, and differs after a dump has been
  // restored.
  std::string PlaceSql(const char* table) const;
};

// Returns kInvalidArgument if an option is out of range, or if `connection` is
// malformed. Errors quote no part of `connection`, because a password with an
// unescaped '@' or '/' can end up in any field.
TRIVET_EXPORT absl::StatusOr<PostgresTarget> PostgresTargetOf(
    const PostgresOptions& options);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_TARGET_H_
