// SPDX-License-Identifier: Apache-2.0
//
// Guard: a process between trivet and its command. If trivet dies, the guard
// kills the command and all its descendants.
//
//   trivet --- lock-guard --- sh --- rsync
//
// The kernel's parent-death signal is not enough. It reaches no descendant, and
// is cleared when the command changes its user. The guard is a subreaper, so
// orphans stay below it. It has a session of its own, so it outlives a SIGKILL
// to trivet's process group. It ends when it has no child left.
//
// The command starts only when the guard has its session and trivet knows the
// command's pid. If it started earlier, a kill could leave its steps running
// without the lock.
//
// Thread safety: for the main thread only.

#ifndef TRIVET_SRC_CLI_LOCK_GUARD_H_
#define TRIVET_SRC_CLI_LOCK_GUARD_H_

#include <signal.h>
#include <sys/types.h>

#include <optional>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// False if /proc is missing, or is that of another PID namespace.
bool IsProcUsable();

// Reaps and returns the ended children of the main thread, which include all
// orphans. The children of other threads are left alone, because such a thread
// may be waiting for its own child, such as S3's credential_process.
std::vector<siginfo_t> ReapChildren();

// Returns the descendants of this process, parents first. Leaves out the
// processes in `spared` and their descendants. `child`, unless it is 0, is
// included even if /proc is not usable.
std::vector<pid_t> Descendants(pid_t child, const std::set<pid_t>& spared);

class Guard {
 public:
  // Starts the guard, whose child calls `exec` with all signals blocked. `exec`
  // must not return. Fails with kResourceExhausted if no pipe or process can be
  // created, and with kAborted if the guard is killed at once. After a failure,
  // `exec` is never called. If the child makes a process group, the guard also
  // kills that group.
  static absl::StatusOr<Guard> Start(absl::FunctionRef<void()> exec);

  Guard(Guard&& other) noexcept;
  Guard& operator=(Guard&&) = delete;
  ~Guard();  // Ends the guard, and leaves its descendants running.

  // Returns the guard's pid, or 0 once the guard has ended.
  pid_t pid() const { return pid_; }
  pid_t command() const { return command_; }

  // Returns the command's exit status, or 128 + N if signal N ended it. This
  // process gets SIGCHLD whenever a child of the guard has ended.
  std::optional<int> status() const {
    return was_killed() ? 128 - result_.value_or(0) : result_;
  }

  // Whether a signal ended the command. An exit status above 128 does not
  // count.
  bool was_killed() const { return result_.value_or(0) < 0; }

  // Updates pid() and status(). Returns the children that ReapChildren has
  // found.
  std::vector<pid_t> Reap();

 private:
  Guard(pid_t pid, int reports) : pid_(pid), reports_(reports) {}

  pid_t pid_;
  // The pipe on which the guard sends the command's pid or -errno, and later
  // the command's result.
  int reports_;
  pid_t command_ = 0;
  std::optional<int> result_;  // The exit status, or -N after signal N.
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_GUARD_H_
