// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock break` ends the leases on a lock.

#ifndef TRIVET_SRC_CLI_LOCK_LOCK_BREAK_H_
#define TRIVET_SRC_CLI_LOCK_LOCK_BREAK_H_

#include <istream>
#include <optional>
#include <ostream>
#include <string>

#include "src/cli/lock/store.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct LockBreak {
  StoreChoice store;
  std::string lock;
  // If `slot` is unset, the leases of all holders of a shared lock are broken.
  std::optional<int> slot;
  bool yes = false;
};

// Asks on `err` and reads the answer from `in`. Returns the exit status.
int BreakLock(const LockBreak& command, std::istream& in, std::ostream& out,
              std::ostream& err);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_BREAK_H_
