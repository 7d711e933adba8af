// SPDX-License-Identifier: Apache-2.0
//
// PostgresTarget: whom to connect to, as libpq takes it.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_TARGET_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_TARGET_H_

#include <libpq-fe.h>

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/endpoint.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

struct PostgresTarget {
  std::map<std::string, std::string> parameters;  // By libpq's keywords.
  std::string name;                               // For people.
  std::string schema;
  absl::Duration answer_timeout;

  // The hosts that libpq would try now, whether they come from `parameters`,
  // the environment or a service file. Looks up no name.
  struct Hosts {
    std::vector<Endpoint> endpoints;
    std::vector<std::string> names;  // What each certificate must be for.
  };
  TRIVET_EXPORT Hosts ListHosts() const;

  // Starts to connect to `winner`, one of `hosts`. Null: out of memory.
  PGconn* Connect(const Hosts& hosts, const Dialer::Winner& winner) const;
};

// kInvalidArgument: an option is out of bounds, or `connection` is none. Says
// nothing of what stands in `connection`: a password with an '@' or a '/' in it
// may be anywhere.
TRIVET_EXPORT absl::StatusOr<PostgresTarget> PostgresTargetOf(
    const PostgresOptions& options);

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_TARGET_H_
