// SPDX-License-Identifier: Apache-2.0
//
// RecordedLog: an EventLog that keeps its events. Thread-safe.

#ifndef TRIVET_TESTS_SUPPORT_RECORDED_LOG_H_
#define TRIVET_TESTS_SUPPORT_RECORDED_LOG_H_

#include <algorithm>
#include <string>
#include <vector>

#include "tests/support/real_time.h"
#include "trivet/host/event_log.h"

namespace trivet {

class RecordedLog : public EventLog {
 public:
  explicit RecordedLog(LogEvent::Level level = LogEvent::Level::kWarning)
      : EventLog(
            [this](const LogEvent& event) {
              state_.Update([&] { events_.push_back(event); });
            },
            level) {}

  // Each is "PART.NAME".
  std::vector<std::string> Names() {
    std::vector<std::string> names;
    state_.Update([&] {
      for (const LogEvent& event : events_) names.push_back(NameOf(event));
    });
    return names;
  }

  std::string Text() {
    std::string text;
    state_.Update([&] {
      for (const LogEvent& event : events_) text += event.ToString() + "\n";
    });
    return text;
  }

  bool Await(const std::string& name) {
    const auto matches = [&](const LogEvent& event) {
      return NameOf(event) == name;
    };
    return state_.WaitFor(
        [&] { return std::any_of(events_.begin(), events_.end(), matches); });
  }

 private:
  static std::string NameOf(const LogEvent& event) {
    return event.part + "." + event.name;
  }

  SharedState state_;
  std::vector<LogEvent> events_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_RECORDED_LOG_H_
