// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock run` runs a command while it holds a lock.
//
//   acquire ---> start the command ---> it exits: release the lock
//    |                |
//    v                +-- the lease is lost or about to expire: SIGTERM, then
//   timeout               SIGKILL after the grace period or at expiry

#ifndef TRIVET_SRC_CLI_LOCK_LOCK_RUN_H_
#define TRIVET_SRC_CLI_LOCK_LOCK_RUN_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct LockRun {
  StoreChoice store;
  std::string lock;
  std::vector<std::string> command;
  absl::Duration ttl = absl::Seconds(15);
  absl::Duration wait = absl::InfiniteDuration();
  absl::Duration grace = absl::Seconds(5);
  std::optional<int> limit;  // For a shared lock.
  std::optional<absl::Duration> once_per;
  std::optional<absl::Duration> at_most_every;
  OnceOptions once;
  // If set, this exit status replaces kLockTimedOut, and also the 0 of a
  // skipped run.
  std::optional<int> conflict_status;

  bool is_job() const {
    return once_per.has_value() || at_most_every.has_value();
  }
};

// trivet's own exit statuses. They follow <sysexits.h> and the shell.
enum LockRunStatus {
  kLockError = 1,         // Any other error; the reason is printed.
  kLockUnavailable = 69,  // The backend does not answer.
  kLockTimedOut = 75,     // Another owner held the lock throughout --wait.
  kLockLost = 76,         // The lock was lost while the command ran.
  kCannotRun = 126,       // The command could not be started.
  kNoCommand = 127,       // The command was not found.
};

// Returns the exit status. Messages go to standard error.
int RunUnderLock(const LockRun& run);

// RunUnderLockOf is like RunUnderLock, but uses the store that `open` returns
// in place of `run.store`.
struct OpenedClient {
  Executor* executor;
  LockBackend* backend;
  LockClient* client;
  std::shared_ptr<void> owner;  // Keeps the three objects above alive.
};
using OpenClient = absl::FunctionRef<absl::StatusOr<OpenedClient>(
    const LockClientOptions&, Reporter*)>;
int RunUnderLockOf(OpenClient open, const LockRun& run);

// Prints `error` and returns the matching exit status.
int ReportError(Reporter& reporter, const absl::Status& error);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_LOCK_RUN_H_
