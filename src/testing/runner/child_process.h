// SPDX-License-Identifier: Apache-2.0
//
// ChildProcesses: runs functions concurrently in forked processes, each with a
// time limit, and collects their messages. A child counts as finished when its
// process exits, even if its descendants keep its pipes open.
//
// Thread safety: none; the program must have only one thread.

#ifndef TRIVET_SRC_TESTING_RUNNER_CHILD_PROCESS_H_
#define TRIVET_SRC_TESTING_RUNNER_CHILD_PROCESS_H_

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ChildProcesses {
 public:
  struct Notes;

  // A child's channel to its parent, separate from stdout and stderr.
  class TRIVET_EXPORT Parent {
   public:
    Parent(int pipe, Notes* notes) : pipe_(pipe), notes_(notes) {}

    // Sends arbitrary bytes. They arrive even if the child dies right
    // afterwards.
    void Send(std::string_view message) const;

    // Stores `message` in shared memory, without a system call, for the parent
    // to read when the child exits. Notes beyond 1 MiB are dropped until
    // ClearNotes.
    void Note(std::string_view message) const;
    void ClearNotes() const;

   private:
    int pipe_;
    Notes* notes_;
  };

  // A message from a child or, if `message` is unset, its exit.
  struct Event {
    uint64_t key = 0;
    std::optional<std::string> message;

    // Set on exit. `stderr_text` keeps only the tail of very long output.
    // `died` is like "signal 6" or "exit status 1", or empty after a clean
    // exit.
    std::vector<std::string> notes;
    std::string stderr_text;
    std::string died;
    bool timed_out = false;  // Killed at its time limit.
  };

  // Each child has `limit` from its start or its latest ResetDeadline(). Only
  // time during which the parent polls counts, so stopping the whole process
  // group causes no timeouts.
  explicit ChildProcesses(absl::Duration limit);
  ChildProcesses(const ChildProcesses&) = delete;
  ChildProcesses& operator=(const ChildProcesses&) = delete;
  ~ChildProcesses();  // Kills the remaining children.

  size_t running() const { return children_.size(); }

  // Runs `work` in a child, which does not outlive this process.
  absl::Status Start(uint64_t key,
                     absl::FunctionRef<void(const Parent& parent)> work);

  // Restarts the child's time limit. REQUIRES: the child is running.
  void ResetDeadline(uint64_t key);

  // Blocks until the next event. A child's messages arrive in order, before its
  // exit. REQUIRES: running() > 0.
  Event Await();

  // Kills the children with a key above `key`. They produce no more events.
  void KillAbove(uint64_t key);

 private:
  struct Unmap {
    void operator()(Notes* notes) const;
  };
  struct Child {
    uint64_t key;
    pid_t pid;
    int messages;  // Read ends of the pipes; -1 once closed.
    int errors;
    absl::Duration deadline;
    std::unique_ptr<Notes, Unmap> notes;
    std::string received;  // Length-prefixed messages.
    size_t consumed = 0;   // Bytes of `received` already parsed.
    std::string stderr_text;
    bool stderr_truncated = false;  // Its beginning was dropped.
    std::optional<int> status;      // From waitpid, after the exit.
  };
  static std::optional<std::string> TakeMessage(Child* child);
  static void Read(Child* child);
  static int Kill(Child* child);
  std::optional<Event> TakeEvent();
  Event Reap(size_t i, bool timed_out);
  void Poll();

  const absl::Duration limit_;
  absl::Duration polled_ = absl::ZeroDuration();  // The clock for deadlines.
  absl::Duration last_poll_;                      // On CLOCK_MONOTONIC.
  std::vector<Child> children_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RUNNER_CHILD_PROCESS_H_
