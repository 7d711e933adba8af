// SPDX-License-Identifier: Apache-2.0

#include "trivet/host/process_log.h"

#include <atomic>
#include <cstddef>
#include <cstdlib>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/io/background_thread.h"
#include "src/io/standard_error.h"
#include "trivet/host/event_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::MutexLock;
using Level = LogEvent::Level;

// The callback that receives events, or null for stderr. It is not a member of
// LogQueue, so that a forked child keeps it.
std::atomic<const EventLog::Callback*> redirection{nullptr};

// The queue of events, and the thread that writes them.
class LogQueue : private internal::ForkGuard {
 public:
  // A forked child gets a new queue, because the inherited queue's mutex may be
  // locked.
  static LogQueue& OfThisProcess() {
    static std::atomic<LogQueue*> current{nullptr};
    LogQueue* seen = current;
    if (seen != nullptr && !seen->IsForked()) return *seen;
    auto fresh = std::make_unique<LogQueue>(seen);
    return current.compare_exchange_strong(seen, fresh.get()) ? *fresh.release()
                                                              : *seen;
  }

  explicit LogQueue(const LogQueue* parent) : parent_(parent) {}

  void Push(const LogEvent& event) {
    const MutexLock lock(&mu_);
    // Half of the queue is kept free for warnings and errors.
    if (lines_.size() >=
        kWaitingMax / (event.level < Level::kWarning ? 2 : 1)) {
      ++dropped_;
    } else {
      lines_.push_back({absl::Now(), event});
    }
    // The exit handler is registered at the first event, so that it runs before
    // the application's existing static variables are destroyed.
    if (!std::exchange(flushes_at_exit_, true) &&
        std::atexit([] { FlushProcessLog(); }) != 0)
      flushes_at_exit_ = false;
    StartWriter();
  }

  bool Flush() {
    const MutexLock lock(&mu_);
    StartWriter();
    mu_.AwaitWithTimeout(
        [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !has_writer_; },
        absl::Seconds(1));
    return !has_writer_ && lines_.empty();
  }

  void AwaitReturnOf(const EventLog::Callback* callback) {
    const MutexLock lock(&mu_);
    mu_.Await([this, callback]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return calling_ != callback;
    });
  }

 private:
  static constexpr size_t kWaitingMax = 10'000;

  struct Line {
    absl::Time time;
    LogEvent event;
  };

  // If the system has no thread left, the next event tries again.
  void StartWriter() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (has_writer_ || lines_.empty()) return;
    internal::BackgroundThread writer;
    has_writer_ = writer
                      .Start([this] {
                        while (WriteNext()) {
                        }
                      })
                      .ok();
    writer.Detach();
  }

  bool WriteNext() {
    Line line;
    const EventLog::Callback* callback = nullptr;
    {
      const MutexLock lock(&mu_);
      calling_ = nullptr;
      if (dropped_ > 0 && lines_.size() < kWaitingMax / 4) {
        lines_.push_back({absl::Now(),
                          {Level::kWarning, "log", "events_dropped",
                           absl::StrCat(std::exchange(dropped_, 0),
                                        " events were dropped, because the log "
                                        "was blocked or too slow")}});
      }
      has_writer_ = !lines_.empty();
      if (!has_writer_) return false;
      line = std::move(lines_.front());
      lines_.pop_front();
      callback = calling_ = redirection;
    }
    if (callback != nullptr) {
      (*callback)(line.event);
    } else {
      internal::WriteToStandardError(
          absl::StrCat(absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", line.time,
                                        absl::UTCTimeZone()),
                       " trivet ", line.event.ToString(), "\n"));
    }
    return true;
  }

  // Keeps the parent process's queue reachable, for leak checkers.
  [[maybe_unused]] const LogQueue* const parent_;
  internal::Mutex mu_;
  std::deque<Line> lines_ ABSL_GUARDED_BY(mu_);
  size_t dropped_ ABSL_GUARDED_BY(mu_) = 0;
  const EventLog::Callback* calling_ ABSL_GUARDED_BY(mu_) = nullptr;
  bool flushes_at_exit_ ABSL_GUARDED_BY(mu_) = false;
  bool has_writer_ ABSL_GUARDED_BY(mu_) = false;
};

// Returns nullopt if TRIVET_LOG is unset or invalid. An invalid value is also
// logged.
std::optional<Level> LevelFromEnvironment(const EventLog& log) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): trivet never sets a variable.
  const char* const value = std::getenv("TRIVET_LOG");
  const std::string name = absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(value == nullptr ? "" : value));
  if (name.empty()) return std::nullopt;
  if (name == "off") return Level::kOff;
  if (name == "error") return Level::kError;
  if (name == "warning") return Level::kWarning;
  if (name == "info") return Level::kInfo;
  if (name == "debug") return Level::kDebug;
  log.Write({Level::kWarning, "log", "invalid_level",
             "TRIVET_LOG is " + internal::Quoted(name) +
                 ", which is ignored; use off, error, warning, info or debug"});
  return std::nullopt;
}

struct DefaultLog {
  static DefaultLog& Get() {
    static auto* const instance = new DefaultLog();
    return *instance;
  }
  DefaultLog() { Prefer(Level::kWarning); }
  void Prefer(Level level) { log.set_level(from_environment.value_or(level)); }

  EventLog log{
      [](const LogEvent& event) { LogQueue::OfThisProcess().Push(event); }};
  const std::optional<Level> from_environment = LevelFromEnvironment(log);
};

}  // namespace

const EventLog* ProcessLog() { return &DefaultLog::Get().log; }

void RedirectProcessLog(EventLog::Callback callback, LogEvent::Level level) {
  FlushProcessLog();
  const std::unique_ptr<const EventLog::Callback> previous(redirection.exchange(
      callback == nullptr ? nullptr
                          : new EventLog::Callback(std::move(callback))));
  DefaultLog::Get().Prefer(level);
  if (previous != nullptr)
    LogQueue::OfThisProcess().AwaitReturnOf(previous.get());
}

bool FlushProcessLog() { return LogQueue::OfThisProcess().Flush(); }

TRIVET_NAMESPACE_END
}  // namespace trivet
