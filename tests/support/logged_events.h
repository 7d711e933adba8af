// SPDX-License-Identifier: Apache-2.0
//
// LoggedEvents: collects the events of a ConnectionLog.

#ifndef TRIVET_TESTS_SUPPORT_LOGGED_EVENTS_H_
#define TRIVET_TESTS_SUPPORT_LOGGED_EVENTS_H_

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "tests/support/real_time.h"
#include "trivet/host/connection_log.h"

namespace trivet {

class LoggedEvents {
 public:
  // This object must outlive the store.
  ConnectionLog Log() {
    return [this](const ConnectionEvent& event) {
      state_.Update([&] { events_.push_back(event); });
    };
  }

  // Waits for an event of that kind whose message contains `text`.
  bool Await(ConnectionEvent::Kind kind, const std::string& text = "") {
    const auto matches = [&](const ConnectionEvent& event) {
      return event.kind == kind && absl::StrContains(event.message, text);
    };
    return state_.WaitFor(
        [&] { return std::any_of(events_.begin(), events_.end(), matches); });
  }

 private:
  SharedState state_;
  std::vector<ConnectionEvent> events_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_LOGGED_EVENTS_H_
