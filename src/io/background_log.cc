// SPDX-License-Identifier: Apache-2.0

#include "src/io/background_log.h"

#include <atomic>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/fork_generation.h"
#include "src/io/batch_thread.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class EventQueue : public ForkGuard {
 public:
  absl::Status Start(ConnectionLog log) {
    return thread_.Start(
        [this, log = std::move(log)](std::vector<ConnectionEvent>* batch) {
          for (const ConnectionEvent& event : *batch) {
            log(event);
            --waiting_;
          }
        });
  }

  void Push(ConnectionEvent event) {
    if (IsForked()) return;
    if (waiting_ >= kWaitingMax) {
      ++dropped_;
      return;
    }
    if (const size_t dropped = dropped_.exchange(0); dropped > 0) {
      absl::StrAppend(&event.message, " (", dropped,
                      " earlier events were dropped: the log is too slow)");
    }
    ++waiting_;
    thread_.Push(std::move(event));
  }

 private:
  static constexpr size_t kWaitingMax = 1000;

  std::atomic<size_t> waiting_{0};
  std::atomic<size_t> dropped_{0};
  BatchThread<ConnectionEvent> thread_;
};

}  // namespace

absl::Status MoveToBackground(ConnectionLog* log) {
  if (*log == nullptr) return absl::OkStatus();
  const auto queue = MakeForkSafe<EventQueue>();
  return queue->Start(std::exchange(
      *log, [queue](const ConnectionEvent& event) { queue->Push(event); }));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
