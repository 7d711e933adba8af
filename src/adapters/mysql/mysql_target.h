// SPDX-License-Identifier: Apache-2.0
//
// MysqlTarget: validated MysqlOptions, which all connections of one store
// share.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TARGET_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TARGET_H_

#include <mysql.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/internal/fork_generation.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"
#include "src/store/skipped_checks.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct MysqlTarget {
  enum class Use {
    kStore,
    kInspection,  // Does not write to trivet_primary.
    kReplica,     // Like kInspection, but may read from a read-only server.
  };

  // Returns kInvalidArgument if an option is invalid.
  static absl::StatusOr<std::shared_ptr<const MysqlTarget>> Of(
      const MysqlOptions& options, Use use = Use::kStore);

  // Connects and logs in, which blocks. After a failure, `mysql` has the error.
  bool LogIn(MYSQL* mysql, const Endpoint& endpoint,
             const Dialer::Winner& server) const;

  MysqlOptions options;
  Use use = Use::kStore;
  std::vector<Endpoint> endpoints;
  std::string name;  // Such as "shop (MySQL at HOST:PORT)".

  // Until a server has accepted a connection, closed ports or unknown names are
  // a permanent error: the address is probably wrong.
  mutable std::atomic<bool> is_address_trusted{false};

  const std::shared_ptr<SkippedChecks> skipped = MakeForkSafe<SkippedChecks>();

  // This member comes last, because its probes use the other members.
  std::shared_ptr<PrimaryWatch> watch;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_TARGET_H_
