// SPDX-License-Identifier: Apache-2.0
//
// EventLog: the callback to which trivet reports what is going wrong.
//
//   const EventLog events([](const LogEvent& event) {
//     std::puts(event.ToString().c_str());
//   });
//   LockClientOptions options;
//   options.event_log = &events;
//
// Most programs use ProcessLog, in process_log.h, and need no EventLog of their
// own. src/manual/operate/logging.md lists the events.
//
// Thread safety: thread-safe.

#ifndef TRIVET_HOST_EVENT_LOG_H_
#define TRIVET_HOST_EVENT_LOG_H_

#include <atomic>
#include <functional>
#include <string>
#include <utility>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// One line of the log.
struct TRIVET_EXPORT LogEvent {
  enum class Level {
    // Each grant and release of a lock, and each step of a transaction.
    kDebug,
    kInfo,     // Connections and elections.
    kWarning,  // Work is delayed or at risk, and trivet keeps trying.
    kError,    // An operator must act.
    kOff,      // No event has this level.
  };

  // Returns "LEVEL PART.NAME: MESSAGE".
  std::string ToString() const;

  Level level = Level::kWarning;

  // `part` and `name` stay the same in later releases, so alerts can match
  // them. When a problem ends, trivet logs an event with the same level, and
  // with "_ended" appended to the name.
  std::string part;  // Such as "lock".
  std::string name;  // Such as "store_failing".

  // A description for people. It never contains a control character, a password
  // or the payload of a transaction.
  std::string message;
};

class TRIVET_EXPORT EventLog {
 public:
  using Callback = std::function<void(const LogEvent&)>;

  // `callback` receives the events at or above `level`. The callback runs on
  // executors and on trivet's threads, so it must be thread-safe. It must not
  // block, throw, or destroy the object that reports the event. A null callback
  // drops all events.
  explicit EventLog(Callback callback,
                    LogEvent::Level level = LogEvent::Level::kWarning)
      : callback_(std::move(callback)), level_(level) {}

  // Changes the level. If you lower the level, objects that already use this
  // log may still omit the events below the previous level.
  void set_level(LogEvent::Level level) { level_ = level; }

  // Returns whether an event of `level` reaches the callback.
  bool Accepts(LogEvent::Level level) const {
    return level >= level_.load(std::memory_order_relaxed) &&
           callback_ != nullptr;
  }

  // Passes `event` to the callback if Accepts(event.level) is true. The message
  // is first cut after 2,000 bytes, and its control characters are escaped.
  void Write(LogEvent event) const;

 private:
  const Callback callback_;
  std::atomic<LogEvent::Level> level_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_EVENT_LOG_H_
