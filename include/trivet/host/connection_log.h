// SPDX-License-Identifier: Apache-2.0
//
// ConnectionLog: receives what happens to a store's connections.
//
//   ConnectionLog log = [](const ConnectionEvent& event) {
//     std::puts(event.message.c_str());
//   };
//
// Set it as `log` in LocksOptions, or in the options of a network store.

#ifndef TRIVET_HOST_CONNECTION_LOG_H_
#define TRIVET_HOST_CONNECTION_LOG_H_

#include <functional>
#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A connection that was made or lost, or a server that was changed or skipped.
struct ConnectionEvent {
  enum class Kind {
    // The client has connected for the first time, or has reconnected to the
    // same server.
    kConnected,
    // The client has moved to another server, as in a fail-over.
    kServerChanged,
    kConnectionLost,
    // A server is unreachable, does not answer, or cannot be used. The event is
    // not repeated while the cause stays the same.
    kServerSkipped,
  };

  Kind kind;
  std::string message;  // Names the server and the cause, never a password.
};

// Each store calls its ConnectionLog on a dedicated thread, with the events in
// order. The callback may therefore block without delaying a request. If 1,000
// events are queued, later ones are dropped, and the next message says how many
// were dropped. The store's destructor waits for the remaining calls. The
// callback must not throw, or destroy the store.
using ConnectionLog = std::function<void(const ConnectionEvent&)>;

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_CONNECTION_LOG_H_
