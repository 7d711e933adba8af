// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/reporter.h"

#include <unistd.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Avoids stdio, because a thread that blocks while it holds stdio's lock would
// also block exit().
void WriteToStderr(std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
    if (written <= 0) return;
    text.remove_prefix(static_cast<size_t>(written));
  }
}

}  // namespace

struct Reporter::Queue {
  // Waits for text. Returns "" once the queue is closed and empty.
  std::string Take() {
    const internal::MutexLock lock(&mu);
    mu.Await(internal::When(this, &Queue::IsReady));
    drained = text.empty();
    return std::exchange(text, "");
  }
  bool IsReady() const { return closed || !text.empty(); }

  internal::Mutex mu;
  std::string text;
  bool closed = false;
  bool drained = false;
};

Reporter::Reporter() : queue_(std::make_shared<Queue>()) {
  status_ = thread_.Start([queue = queue_] {
    for (auto text = queue->Take(); !text.empty(); text = queue->Take()) {
      WriteToStderr(text);
    }
  });
}

Reporter::~Reporter() {
  if (!status_.ok()) return;
  const internal::MutexLock lock(&queue_->mu);
  queue_->closed = true;
  if (!queue_->mu.AwaitWithTimeout(internal::WhenSet(&queue_->drained),
                                   absl::Seconds(1)))
    thread_.Detach();
}

void Reporter::Print(const std::string& message) {
  const std::string line = absl::StrCat("trivet: ", message, "\n");
  if (!status_.ok()) return WriteToStderr(line);
  const internal::MutexLock lock(&queue_->mu);
  queue_->text += line;
}

void Reporter::PrintWarnings(const LockBackend& backend) {
  for (const std::string& warning : backend.SafetyWarnings()) {
    Print("warning: " + warning);
  }
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
