// SPDX-License-Identifier: Apache-2.0
//
// The events and effects that CoordinatorMachine and ParticipantMachine share.
// These state machines do no I/O. In each *step*, a machine takes one *event*,
// such as a received message. It returns *effects*, such as messages to send
// and log records to write.
//
// Effects are independent of each other. If a message depends on a durable
// record, the machine emits it only after that record's Appended event. A
// driver has to follow only one rule:
//
//   The effects of a step may be performed in any order, or lost in a crash.
//   Only log writes must keep the order of their LogWrite::ticket, both within
//   a step and from one step to the next.
//
// For group commit, a driver may collect the effects of many steps in one
// TxnEffects, then make one append and one envelope per peer.
// examples/04_own_event_loop has a complete single-threaded driver.
//
// Thread safety: all types are plain values, and so thread-compatible.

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
  // The name of the coordinator or participant. For a participant, this is its
  // transport address. For a coordinator, this is its *full name*: the address,
  // '#', and the id from the log's LogIdentity record. If the coordinator's log
  // is empty, choose a new id.
  std::string name;
  // The number that stands for `name` in events and effects. The driver assigns
  // such a number to each name.
  PeerId self{};
  // The number under which this process has become the log's only writer, as
  // LogStore::Claim returned it.
  Epoch epoch = 0;
  // For a participant: whether Resource::Fence returned OK.
  bool has_fence = false;
  // For a participant: whether the resource keeps markers; see audit.h.
  bool has_markers = false;
};

// A record that was read from the log at start-up, with its position in the
// log.
struct LoggedRecord {
  LogIndex index = 0;
  TxnRecord record;
};

// A branch that a machine has not finished. It is like UnfinishedBranch, but
// has PeerIds in place of names, and a start time in place of an age.
struct PendingBranch {
  TxnKey txn;
  UnfinishedBranch::State state = UnfinishedBranch::kInDoubt;
  PeerId peer{};
  MonotonicTime since;
  absl::Status last_error = {};  // The last error of Resource::Apply.
};

// --- Events of both machines -------------------------------------------------

// A message arrived. The machine trusts `from`, so `from` must be the sender
// that the transport reported. For a coordinator, `from` must stand for its
// full name (see RoleIdentity::name), not just its address.
struct Received {
  PeerId from{};
  TxnMessage message;
};

// The LogWrite with this `ticket` has completed, and `index` is that record's
// position in the log. The error kAborted means that another writer has claimed
// the log, and that the record was not written. After any other error, the
// record may have been written. Deliver one Appended per LogWrite, in ticket
// order; events out of order are ignored.
struct Appended {
  uint64_t ticket = 0;
  absl::StatusOr<LogIndex> index;
};

// Time has passed. Deliver this event at the time that the machine's
// NextWakeup() returns.
struct Ticked {};

// --- Effects of both machines ------------------------------------------------

// A record to append to the log. A driver combines the writes of one TxnEffects
// into one append. That append must be kForced (synced to disk) if any of the
// writes is kForced. A kLazy write may not be durable even after it has
// succeeded.
struct LogWrite {
  // The write's serial number, which increases with every write of the machine.
  // The driver passes it back in Appended.
  uint64_t ticket = 0;
  Durability durability = Durability::kForced;
  TxnRecord record;
  // Whether a caller waits for this write, although records of its type can
  // otherwise wait for a later sync (see LogStore::AppendWithNextSync).
  bool is_awaited = false;
};

// A message to send.
struct Outgoing {
  PeerId to{};
  TxnMessage message;
};

// The effects that both machines have: the records to write, the messages to
// send, and the old records to delete.
struct TRIVET_EXPORT TxnEffects {
  std::vector<LogWrite> writes;
  std::vector<Outgoing> messages;

  // The driver may delete the log's records before this index, with
  // LogStore::Trim. 0 means that there is nothing new to delete.
  LogIndex trim_before = 0;

  // The reason why the machine has stopped permanently, if it has. The driver
  // must still report results to callers, and may perform or drop the other
  // effects. The machine writes and sends nothing more. To recover, claim the
  // log again and build a new machine.
  std::optional<absl::Status> stopped;

  // If the machine has stopped because it found lost data: the part of the
  // message of `stopped` that describes the loss, without the advice.
  std::string loss;

  void Clear();  // Keeps the vectors' capacity.
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_EFFECTS_H_
