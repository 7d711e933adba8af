// SPDX-License-Identifier: Apache-2.0

#include "src/parts/roles/role_events.h"

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

RoleEvents::RoleEvents(const EventLog* log, Executor* executor,
                       const std::string& role)
    : executor_(executor),
      steps_(
          [log](const LogEvent& event) {
            if (event.level == LogEvent::Level::kDebug) log->Write(event);
          },
          LogEvent::Level::kDebug),
      log_(log, "txn", "role " + Quoted(role)) {}

void RoleEvents::StartPolling(Finder find) {
  find_ = std::move(find);
  if (log_.Accepts(LogEvent::Level::kError)) PollAfter(kProblemPoll);
}

void RoleEvents::PollAfter(absl::Duration delay) {
  executor_->PostAt(executor_->Now() + delay, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr || self->IsForked()) return;
    const CallGate::Scope open(&self->gate_);
    if (!open) return;
    if (const auto problems = self->find_()) {
      const MutexLock lock(&self->mu_);
      self->log_.Update(self->executor_->Now(), *problems);
      // Poll less often while there are no problems, so that the timer rarely
      // wakes an idle process.
      self->PollAfter(problems->empty() ? 3 * kProblemPoll : kProblemPoll);
    }
  });
}

void RoleEvents::Close() {
  gate_.Close();
  const MutexLock lock(&mu_);
  log_.Flush();
}

void RoleEvents::Note(LogEvent::Level level, const std::string& name,
                      std::string message) {
  const MutexLock lock(&mu_);
  log_.Note(executor_->Now(), level, name, std::move(message));
}

void RoleEvents::NoteStop(const absl::Status& why) const { LogStop(log_, why); }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
