// SPDX-License-Identifier: Apache-2.0
//
// PostgresNameSweep: runs the steps of a NameSweep on trivet_lease.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_NAME_SWEEP_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_NAME_SWEEP_H_

#include <cstdint>
#include <optional>
#include <string>

#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/store/name_sweep.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresNameSweep {
 public:
  // `sql` and `client` must outlive the sweep. Close `client` before you
  // destroy the sweep.
  PostgresNameSweep(const PostgresSql* sql, PostgresClient* client)
      : sql_(*sql), client_(*client) {}

  void OnGrant(const std::string& lock) { Step(sweep_.OnGrant(lock)); }

 private:
  struct Page {
    std::string after;
    std::string last;
    bool is_full;
    int64_t old_before;
  };

  void Step(const std::optional<std::string>& after);
  void RaiseBound(const Page& page);
  void Delete(const Page& page);
  void EndStep(const Page& page);

  const PostgresSql& sql_;
  PostgresClient& client_;
  NameSweep sweep_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_NAME_SWEEP_H_
