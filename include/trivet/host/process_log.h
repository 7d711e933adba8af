// SPDX-License-Identifier: Apache-2.0
//
// ProcessLog: the process's default EventLog, which writes to stderr.
//
// The classes Locks, Databases, Node, ShardNode, ElectedCoordinator and
// ElectedParticipant use this log unless their options name another log.
// LockClient, Coordinator and Participant log only if you pass them an
// EventLog:
//
//   CoordinatorOptions options;
//   options.event_log = ProcessLog();
//
// The environment variable TRIVET_LOG sets the level: off, error, warning (the
// default), info or debug.
//
// A separate thread writes the events, or passes them to the callback of
// RedirectProcessLog. A blocked stderr or callback therefore delays nothing
// else. The thread exists only while events are queued. If thousands of events
// are queued, later events are dropped, and the log then says how many were
// dropped.
//
// Thread safety: thread-safe. A forked child keeps its parent's callback.

#ifndef TRIVET_HOST_PROCESS_LOG_H_
#define TRIVET_HOST_PROCESS_LOG_H_

#include "trivet/config.h"
#include "trivet/host/event_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Returns the process's log, which is never destroyed.
TRIVET_EXPORT const EventLog* ProcessLog();

// Sends the process's log to `callback`, or to stderr again if `callback` is
// null. `level` applies unless TRIVET_LOG is set. The callback gets one event
// at a time. It may block, but must not throw or call this function. It may run
// while the process exits, so it must own every object that it uses.
//
// This function first calls FlushProcessLog, and waits for a running call of
// the previous callback.
TRIVET_EXPORT void RedirectProcessLog(
    EventLog::Callback callback,
    LogEvent::Level level = LogEvent::Level::kWarning);

// Waits for up to a second until all events are written, and returns false on
// timeout. exit() flushes the log automatically. Call this function before
// _exit() or abort().
TRIVET_EXPORT bool FlushProcessLog();

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_PROCESS_LOG_H_
