// SPDX-License-Identifier: Apache-2.0
//
// The events and effects that both transaction machines share.
//
// Effects are independent of each other. If a message depends on a durable
// record, the machine emits it only after that record's Appended event. A
// driver, the code that passes events to a machine and performs its effects,
// therefore has one rule:
//
//   Perform the effects of a step in any order, or lose them in a crash. Log
//   writes keep their ticket order, also from step to step.
//
// For group commit, a driver may collect the effects of many steps in one
// TxnEffects, then make one append and one envelope per peer.
// examples/04_own_event_loop has a complete single-threaded driver.
//
// Thread safety: values.

#ifndef TRIVET_TXN_TXN_EFFECTS_H_
#define TRIVET_TXN_TXN_EFFECTS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Identifies the coordinator or participant that a machine runs.
struct RoleIdentity {
  // For a participant, its address. For a coordinator, its full name: the
  // address, '#', and the id in the log's LogIdentity (a new id if the log is
  // empty).
  std::string name;
  // The PeerId that stands for `name`.
  PeerId self{};
  Epoch epoch = 0;  // The result of LogStore::Claim.
  // For a participant: whether Resource::Fence returned OK.
  bool has_fence = false;
  // For a participant: whether Resource::FenceWithMarkers returned OK.
  bool has_markers = false;
};

// A record read back at recovery.
struct LoggedRecord {
  LogIndex index = 0;
  TxnRecord record;
};

// An UnfinishedBranch as a machine reports it.
struct PendingBranch {
  TxnKey txn;
  UnfinishedBranch::State state = UnfinishedBranch::kInDoubt;
  PeerId peer{};
  MonotonicTime since;
  absl::Status last_error = {};  // The last error of Resource::Apply.
};

// --- Events of both roles ----------------------------------------------------

// A message arrived. The machine trusts `from`, so it must be the sender that
// the transport reported. A coordinator is identified by its full name.
struct Received {
  PeerId from{};
  TxnMessage message;
};

// The write with `ticket` completed, and `index` is that record's position.
// kAborted means that the writer is fenced and the record was not written.
// After any other error, the record may have been written. Deliver one Appended
// per LogWrite, in ticket order; events out of order are ignored.
struct Appended {
  uint64_t ticket = 0;
  absl::StatusOr<LogIndex> index;
};

// Time has passed. Deliver it at NextWakeup().
struct Ticked {};

// --- Effects of both roles ---------------------------------------------------

// A record to append. A driver combines the writes of one TxnEffects into one
// append, forced if any of them is. A successful lazy write may not be durable.
struct LogWrite {
  uint64_t ticket = 0;  // Increases with every write, across steps.
  Durability durability = Durability::kForced;
  TxnRecord record;
};

// A message to send.
struct Outgoing {
  PeerId to{};
  TxnMessage message;
};

// The effects that both machines have: what to write, send and trim.
struct TRIVET_EXPORT TxnEffects {
  std::vector<LogWrite> writes;
  std::vector<Outgoing> messages;

  // Records before this index may be trimmed. 0 means no change.
  LogIndex trim_before = 0;

  // Set when the machine stops permanently. The driver must still report
  // results to callers, and may perform or drop the other effects. The machine
  // writes and sends nothing more. To recover, claim the log again and build a
  // new machine.
  std::optional<absl::Status> stopped;

  void Clear();  // Keeps the vectors' capacity.
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_EFFECTS_H_
