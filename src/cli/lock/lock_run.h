// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock run`: a command that runs while a lock is held.
//
//   ask ---> had: start the command ---> it ends: give the lock back
//    |                |
//    v                +-- the lease is lost, or nearly: stop it, SIGTERM, then
//   not in time           SIGKILL after a grace, and before the lease ends

#ifndef TRIVET_SRC_CLI_LOCK_LOCK_RUN_H_
#define TRIVET_SRC_CLI_LOCK_LOCK_RUN_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {

struct LockRun {
  StoreChoice store;
  std::string lock;
  std::vector<std::string> command;
  absl::Duration ttl = absl::Seconds(15);
  absl::Duration wait = absl::InfiniteDuration();
  absl::Duration grace = absl::Seconds(5);
};

// Exit statuses besides the command's own: those of <sysexits.h> that say it.
enum LockRunStatus {
  kLockRefused = 1,       // Something that was asked for; the reason is told.
  kLockUnavailable = 69,  // The backend does not answer.
  kLockNotInTime = 75,    // Somebody else had it all the time.
  kLockLost = 76,         // While the command ran, which was stopped.
  kCannotRun = 126,       // The command.
  kNoCommand = 127,       // There is none.
};

// Returns the exit status. What it says goes to standard error.
int RunUnderLock(const LockRun& run);

// Says why, and returns the exit status for that.
int Refuse(Reporter& reporter, const absl::Status& why);

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_RUN_H_
