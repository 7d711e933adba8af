// SPDX-License-Identifier: Apache-2.0
//
// SqliteFactory: lets tests open a SqliteLockBackend with their own clock.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_FACTORY_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_FACTORY_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/adapters/sqlite/locks/machine_clock.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT SqliteFactory {
 public:
  static absl::StatusOr<std::unique_ptr<SqliteLockBackend>> Open(
      const std::string& path, const SqliteOptions& options,
      std::unique_ptr<MachineClock> clock);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_SQLITE_FACTORY_H_
