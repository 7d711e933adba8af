// SPDX-License-Identifier: Apache-2.0
//
// The names of the log events that one part writes and another part acts on.
// Users' alerts match these names, so they never change.

#ifndef TRIVET_SRC_INTERNAL_EVENT_NAMES_H_
#define TRIVET_SRC_INTERNAL_EVENT_NAMES_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace event_name {

// The events of a coordinator or participant.
inline constexpr char kAuditFailing[] = "audit_failing";
inline constexpr char kInDoubt[] = "in_doubt";
inline constexpr char kLogStalled[] = "log_stalled";
inline constexpr char kMixed[] = "mixed";
inline constexpr char kOtherLog[] = "other_log";
inline constexpr char kPeerSilent[] = "peer_silent";
inline constexpr char kScanFailing[] = "scan_failing";
inline constexpr char kStopped[] = "stopped";
inline constexpr char kUnacknowledged[] = "unacknowledged";
inline constexpr char kUnapplied[] = "unapplied";

// An event of a LockClient.
inline constexpr char kStoreFailing[] = "store_failing";

// The event for the end of a problem has the problem's name plus this suffix.
inline constexpr char kEnded[] = "_ended";

}  // namespace event_name
}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_EVENT_NAMES_H_
