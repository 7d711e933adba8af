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
// HorizonRequest and HorizonNotice also travel in the opposite direction. A
// coordinator that has begun a new epoch sends a HorizonRequest to ask for an
// audit (see audit.h). The participant replies with a HorizonNotice once the
// audit has passed. Both messages then carry the first transaction number of
// the new epoch. Release 0.8 ignores both messages when they travel in this
// opposite direction.
//
// The protocol (src/txn/DESIGN.md) tolerates lost, duplicated, delayed and
// reordered messages.
//
// A payload is a sequence of versioned frames, so one envelope can carry many
// messages. The encoding (src/txn/codec.h) contains the roles' names, not
// PeerIds, and is stable (tests/golden/txn_message_v1).
//
// Thread safety: values.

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

// A number that stands for a role's name. The code that drives a state machine
// assigns these numbers. A PeerId is valid only within the process; messages
// and records are encoded with names. A coordinator's name includes its log's
// id. A participant's name is its address.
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
// finished branches below the horizon. The participant also rejects each
// PrepareRequest whose number is below the horizon, so it cannot mistake a late
// duplicate for new work.
struct PrepareRequest {
  TxnKey txn;
  TxnNumber horizon;
  std::string work;
  // `key` and `is_look_up` are as in RunOptions.
  std::string key = {};
  bool is_look_up = false;
  // If `key` is set, this lists the commits that this participant has not
  // acknowledged, oldest first. The participant applies those commits before it
  // runs `work`.
  std::vector<TxnNumber> after = {};
  std::string trace = {};  // See RunOptions.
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
// request if it needs a CommitStatement for an audit.
struct HorizonRequest {
  PeerId coordinator{};
  // If `seen` is set, the request asks for a CommitStatement. The participant
  // knows that the coordinator has issued all transaction numbers below `seen`.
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
