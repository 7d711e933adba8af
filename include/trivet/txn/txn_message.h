// SPDX-License-Identifier: Apache-2.0
//
// The messages of presumed-abort two-phase commit.
//
//   coordinator                          participant
//        | -- PrepareRequest(work) ----------> |
//        | <----------------------- VoteReply -|
//        | -- DecisionNotice ----------------> |
//        | <--------------------- DecisionAck -|   (commit only)
//        | <----------------- DecisionInquiry -|   (participant in doubt)
//        | <----------------- HorizonRequest - |   (no recent horizon)
//        | -- HorizonNotice -----------------> |
//
// The *horizon* is the transaction number below which a participant may forget
// its finished transactions; see PrepareRequest.
//
// HorizonRequest and HorizonNotice have a second use, in the opposite
// direction. After a restart or a failover, a coordinator sends a
// HorizonRequest to ask a participant for an audit (audit.h). The participant
// replies with a HorizonNotice once the audit has passed. In this use, both
// messages carry the first transaction number of the restarted coordinator.
//
// The protocol (src/txn/DESIGN.md) tolerates lost, duplicated, delayed and
// reordered messages.
//
// Each message is encoded as a frame with a version number (src/txn/codec.h),
// and one envelope of the transport can carry many frames. The encoding is
// stable; tests/golden/txn_message_v1 checks that it does not change.
//
// Thread safety: all types are plain values, and so thread-compatible.

#ifndef TRIVET_TXN_TXN_MESSAGE_H_
#define TRIVET_TXN_TXN_MESSAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "trivet/config.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A number that stands for the name of a coordinator or participant. A
// participant's name is its address. A coordinator's name is its address, '#',
// and the id of its log.
//
// The code that runs a CoordinatorMachine or ParticipantMachine assigns these
// numbers. A PeerId is valid only within one process, so encoded messages and
// log records contain the names.
enum class PeerId : uint32_t {};

// A TxnId that has a PeerId in place of the coordinator's name.
struct TxnKey {
  PeerId coordinator{};
  TxnNumber number;

  friend bool operator==(const TxnKey& a, const TxnKey& b) {
    return a.number == b.number && a.coordinator == b.coordinator;
  }
  friend bool operator!=(const TxnKey& a, const TxnKey& b) { return !(a == b); }
  friend bool operator<(const TxnKey& a, const TxnKey& b) {
    return a.coordinator != b.coordinator ? a.coordinator < b.coordinator
                                          : a.number < b.number;
  }
  template <typename H>
  friend H AbslHashValue(H h, const TxnKey& key) {
    return H::combine(std::move(h), key.coordinator, key.number);
  }
};

// Asks a participant to prepare `work` and vote.
//
// `horizon` is the smallest transaction number for which the coordinator may
// still need a vote or an ack from this participant. The participant may forget
// finished transactions below the horizon. The participant also rejects each
// PrepareRequest whose number is below the horizon, so it cannot mistake a late
// duplicate for new work.
struct PrepareRequest {
  TxnKey txn;
  TxnNumber horizon;
  std::string work;
  std::string key = {};  // The idempotency key, or empty.
  // If true, the participant runs no work, and only looks up `key` with
  // Resource::FindKey. It votes read-only with the stored result, or no with
  // the cause Vote::kKeyNotFound.
  bool is_look_up = false;
  // The commits that this participant has not acknowledged, oldest first. The
  // list is filled only if `key` is set. The participant applies those commits
  // before it runs `work`, so that `work` sees their changes.
  std::vector<TxnNumber> after = {};
  std::string trace = {};  // See CommitOptions.
};

// Answers a PrepareRequest. Only a participant's first vote counts.
struct VoteReply {
  TxnKey txn;
  Vote vote;
};

// Announces the decision. A commit is resent until acknowledged. An abort is
// sent once, and again in reply to each inquiry.
struct DecisionNotice {
  TxnKey txn;
  Decision decision = Decision::kAbort;
  // Whether a caller waits for the ack of this commit.
  bool is_awaited = false;
};

// Confirms that the participant has applied a commit, and has recorded that
// fact in its log.
struct DecisionAck {
  TxnKey txn;
};

// Asks for the decision. Sent by a participant that is in doubt.
struct DecisionInquiry {
  TxnKey txn;
};

// Asks for a HorizonNotice. A participant sends this request if it needs a
// newer horizon in order to forget its finished transactions. It also sends the
// request if it needs a CommitStatement, the coordinator's count of commits,
// for an audit.
struct HorizonRequest {
  PeerId coordinator{};
  // If `seen` is set, the request asks for a CommitStatement. The participant
  // then has evidence that the coordinator has issued all transaction numbers
  // below `seen`. If `seen` is above the coordinator's next number, the
  // coordinator stops, because its log has lost records or another process has
  // taken over.
  std::optional<TxnNumber> seen = std::nullopt;
};
// Announces a coordinator's horizon, with a CommitStatement if one was
// requested.
struct HorizonNotice {
  PeerId coordinator{};
  TxnNumber horizon;
  std::optional<CommitStatement> statement = std::nullopt;
};

using TxnMessage =
    std::variant<PrepareRequest, VoteReply, DecisionNotice, DecisionAck,
                 DecisionInquiry, HorizonRequest, HorizonNotice>;

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_MESSAGE_H_
