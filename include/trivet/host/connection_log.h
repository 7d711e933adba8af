// SPDX-License-Identifier: Apache-2.0
//
// ConnectionLog: a callback that is told when trivet's client for a store, such
// as Redis or etcd, makes or loses a connection.
//
//   ConnectionLog log = [](const ConnectionEvent& event) {
//     std::puts(event.message.c_str());
//   };
//
// Assign the callback to the field `log` of LocksOptions, or of the options of
// one store's client, such as EtcdOptions.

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
    // The client has moved to another server, as in a failover.
    kServerChanged,
    kConnectionLost,
    // The client has passed over a server that is unreachable, does not answer,
    // or cannot be used. The event is not repeated while the cause stays the
    // same.
    kServerSkipped,
  };

  Kind kind;
  std::string message;  // Names the server and the cause, never a password.
};

// Each client calls its ConnectionLog on a dedicated thread, with the events in
// order. The callback may therefore block without delaying a request. If 1,000
// events are queued, later ones are dropped, and the next message says how many
// were dropped. The client's destructor waits for the remaining calls. The
// callback must not throw, or destroy the client.
using ConnectionLog = std::function<void(const ConnectionEvent&)>;

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_CONNECTION_LOG_H_
