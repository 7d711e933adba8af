// SPDX-License-Identifier: Apache-2.0
//
// Reporter writes messages to standard error on a thread of its own. A blocked
// or broken standard error must not delay stopping a command.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_CLI_LOCK_REPORTER_H_
#define TRIVET_SRC_CLI_LOCK_REPORTER_H_

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "src/io/background_thread.h"
#include "src/lock/grace_period.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class Reporter {
 public:
  // Starts the thread. If the thread cannot start, Print writes directly.
  Reporter();

  // Waits up to a second for pending messages, then abandons them.
  ~Reporter();
  Reporter(const Reporter&) = delete;
  Reporter& operator=(const Reporter&) = delete;

  // Returns kResourceExhausted if the thread could not start.
  const absl::Status& status() const { return status_; }

  // Queues the line "trivet: MESSAGE".
  void Print(const std::string& message);

  // Queues the backend's safety warnings.
  void PrintWarnings(const LockBackend& backend);

  // Prints only the library's event for a store's grace period, which explains
  // a long wait. The tool has its own messages for all other events.
  const EventLog* event_log() const { return &event_log_; }
  bool has_seen_grace_period() const { return has_seen_grace_period_; }

 private:
  struct Queue;
  const std::shared_ptr<Queue> queue_;
  internal::BackgroundThread thread_;
  absl::Status status_;
  std::atomic<bool> has_seen_grace_period_{false};
  const EventLog event_log_{[this](const LogEvent& event) {
    if (event.name != internal::kGraceEvent) return;
    has_seen_grace_period_ = true;
    Print(event.message);
  }};
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_REPORTER_H_
