// SPDX-License-Identifier: Apache-2.0
//
// Child runs the command of `trivet lock run`.
//
// Signals are sent to the command and all its descendants, also orphaned ones.
// The command stays in trivet's process group, so Ctrl-Z stops both and the
// command can prompt for a password. If trivet dies for any reason, a Guard
// kills the command and its descendants.
//
// Only /proc lists descendants. Without /proc, the command gets a process group
// of its own, and signals are sent to that group. The exception is a command
// that has a terminal, which it would lose in a new group.
//
// The class Signals receives terminating signals through Next instead of
// handlers. Signals that were ignored at startup stay ignored.
//
// Thread safety: use both classes on the main thread only, except for Wake.

#ifndef TRIVET_SRC_CLI_LOCK_CHILD_H_
#define TRIVET_SRC_CLI_LOCK_CHILD_H_

#include <signal.h>
#include <sys/types.h>

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/cli/lock/guard.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class Signals {
 public:
  struct Signal {
    bool stops() const;  // Whether the signal suspends, as Ctrl-Z does.

    int number = 0;            // 0: none.
    bool by_terminal = false;  // The whole process group received it.
  };

  // Starts catching signals. Call it before starting any thread, because
  // threads inherit the signal mask.
  static absl::StatusOr<Signals> Catch();
  Signals(Signals&& other) noexcept;
  Signals& operator=(Signals&&) = delete;
  ~Signals();

  // Waits for a signal. Returns number 0 after Wake or the timeout, and after a
  // signal has suspended this process. It also reaps ended children, because as
  // PID 1, trivet inherits every orphan. REQUIRES: there is no Child.
  Signal Next(absl::Duration timeout) const;

  // Like Next, but reaps no children, and also returns a signal that would
  // suspend this process. Pass such a signal to Suspend, which returns when
  // this process is continued.
  Signal NextOrStop(absl::Duration timeout) const;
  static void Suspend(Signal signal);

  // Interrupts Next. Thread-safe.
  void Wake() const;

  // Restores the original signal mask. Called in the child after fork.
  void Restore() const;

 private:
  Signals() = default;
  sigset_t before_{};
  int signals_ = -1;
  int wake_ = -1;
};

class Child {
 public:
  // Starts words[0], searching PATH. `variables`, each "NAME=value", override
  // the inherited environment. Returns kNotFound if the program does not exist,
  // kPermissionDenied if it cannot be executed, and the errors of Guard::Start.
  // The new process first calls `is_in_time`, which must be async-signal-safe;
  // false gives kDeadlineExceeded.
  static absl::StatusOr<Child> Start(const std::vector<std::string>& words,
                                     const std::vector<std::string>& variables,
                                     const Signals& signals,
                                     absl::FunctionRef<bool()> is_in_time);

  // Returns the error that Start would return, as far as that is known without
  // starting the program.
  static absl::Status CheckProgram(const std::string& program);

  // Returns an error that says which descendants Send would miss, if any.
  static absl::Status CheckReach();

  // Signals the command and its descendants. If one cannot be signalled because
  // it runs as another user (sudo), returns its pid.
  std::optional<pid_t> Send(Signals::Signal signal) const;

  // Stops the command and its descendants, in any process group, until SIGCONT.
  void Stop() const;

  // Returns the command's exit status, or 128 + N if signal N ended it. Returns
  // nullopt while the command runs. With `all`, or if a signal ended the
  // command, the result is also nullopt while a descendant runs.
  std::optional<int> TryWait(bool all);

 private:
  Child(Guard guard, bool has_group, const std::vector<pid_t>& inherited)
      : guard_(std::move(guard)),
        has_group_(has_group),
        inherited_(inherited.begin(), inherited.end()) {}

  // Returns the command and its descendants, or its process group as the
  // negative number that `kill` takes.
  std::vector<pid_t> Running() const;

  Guard guard_;
  bool has_group_;  // The command leads a process group.
  // The descendants that trivet has inherited from a shell that started it with
  // "exec". They are not signalled. If they leave orphans later, those orphans
  // count as the command's descendants.
  std::set<pid_t> inherited_;
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_CHILD_H_
