// SPDX-License-Identifier: Apache-2.0
//
// Locks::Open for a URL. A program that uses it links the adapters of all
// stores. It is in a file of its own, so that other programs need not link
// those adapters.

#include <memory>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "src/internal/default_log.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

const char* EventNameOf(ConnectionEvent::Kind kind) {
  switch (kind) {
    case ConnectionEvent::Kind::kConnected:
      return "connected";
    case ConnectionEvent::Kind::kServerChanged:
      return "server_changed";
    case ConnectionEvent::Kind::kConnectionLost:
      return "connection_lost";
    case ConnectionEvent::Kind::kServerSkipped:
      break;
  }
  return "server_skipped";
}

}  // namespace

absl::StatusOr<std::unique_ptr<Locks>> Locks::Open(std::string_view url,
                                                   LocksOptions options) {
  ConnectionLog log = std::exchange(options.log, nullptr);
  const EventLog* const events =
      internal::WithDefaultLog(options.client).event_log;
  // Forward the store's connection events to the event log, through a
  // ConnectionLog callback. A store starts an extra thread for that callback,
  // so skip the forwarding if the event log would drop the events anyway.
  if (events->Accepts(LogEvent::Level::kInfo)) {
    log = [events, own = std::move(log)](const ConnectionEvent& event) {
      events->Write({LogEvent::Level::kInfo, "store", EventNameOf(event.kind),
                     event.message});
      if (own != nullptr) own(event);
    };
  }
  return OpenWith(std::move(options), [&](Executor* executor) {
    return OpenLockBackend(url, executor, std::move(log));
  });
}

TRIVET_NAMESPACE_END
}  // namespace trivet
