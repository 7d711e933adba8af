// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock status` and `trivet lock list` show the holders of locks.

#ifndef TRIVET_SRC_CLI_LOCK_LOCK_STATUS_H_
#define TRIVET_SRC_CLI_LOCK_LOCK_STATUS_H_

#include <ostream>
#include <string>
#include <vector>

#include "src/cli/lock/store.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct LockStatus {
  StoreChoice store;
  std::vector<std::string> locks;
};

struct LockList {
  StoreChoice store;
  std::string prefix;
  bool json = false;
  bool jobs = false;  // Lists the jobs instead of the locks.
};

// Both return the exit status. Errors go to standard error.
int ShowLocks(const LockStatus& status, std::ostream& out);
int ListLocks(const LockList& list, std::ostream& out);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_STATUS_H_
