// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock reset` erases the record of a job's runs.

#ifndef TRIVET_SRC_CLI_LOCK_LOCK_RESET_H_
#define TRIVET_SRC_CLI_LOCK_LOCK_RESET_H_

#include <istream>
#include <ostream>
#include <string>

#include "src/cli/lock/store.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct LockReset {
  StoreChoice store;
  std::string lock;
  bool yes = false;
};

// Asks on `err` and reads the answer from `in`. Returns the exit status.
int ResetJob(const LockReset& command, std::istream& in, std::ostream& out,
             std::ostream& err);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_RESET_H_
