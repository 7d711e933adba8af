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
    kConnected,      // For the first time, or to the same server as before.
    kServerChanged,  // A fail-over, or a move to another listed server.
    kConnectionLost,
    kServerSkipped,  // It is unreachable, silent or unfit. Not repeated while
                     // the cause stays the same.
  };

  Kind kind;
  std::string message;  // Names the server and the cause, never a password.
};

// Each store calls it on a thread of its own, in order, so it may block without
// delaying a request. While 1,000 events wait, later ones are dropped, and the
// next message says how many. The store's destructor waits for the remaining
// calls. It must not throw, or destroy the store.
using ConnectionLog = std::function<void(const ConnectionEvent&)>;

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_CONNECTION_LOG_H_
