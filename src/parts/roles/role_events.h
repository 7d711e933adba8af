// SPDX-License-Identifier: Apache-2.0
//
// RoleEvents: logs the events and problems of one candidate. The same
// RoleEvents object is used for all terms, so a problem that ends one term
// after another is logged only once.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_ROLE_EVENTS_H_
#define TRIVET_SRC_PARTS_ROLES_ROLE_EVENTS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RoleEvents : public std::enable_shared_from_this<RoleEvents>,
                   private ForkGuard {
 public:
  // Returns the current problems, or nullopt once the candidate has stopped.
  using Finder = std::function<std::optional<std::vector<Problem>>()>;

  RoleEvents(const EventLog* log, Executor* executor, const std::string& role);

  // Calls `find` on the executor regularly, and logs the problems that it
  // returns. The calls end when Close returns.
  void StartPolling(Finder find);
  void Close();

  void Note(LogEvent::Level level, const std::string& name,
            std::string message);
  void NoteStop(const absl::Status& why) const;

  // Returns the EventLog for each term's Coordinator or Participant. That log
  // forwards only debug events, which are the steps of transactions. It drops
  // the other events, because this class logs the role's problems itself.
  // Returns null if the constructor's `log` does not accept debug events.
  const EventLog* log_for_terms() const {
    return log_.Accepts(LogEvent::Level::kDebug) ? &steps_ : nullptr;
  }

 private:
  void PollAfter(absl::Duration delay);

  Executor* const executor_;
  const EventLog steps_;
  Finder find_;
  CallGate gate_;
  // Guards the calls of those methods of `log_` that are not thread-safe.
  Mutex mu_;
  ProblemLog log_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_ROLE_EVENTS_H_
