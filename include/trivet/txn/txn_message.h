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
// The last two also travel the other way: a new term asks for an audit with a
// HorizonRequest, and the participant's HorizonNotice says that it has passed.
// Both carry the first number of that term. Release 0.8 ignores them.
//
// The protocol (src/txn/DESIGN.md) tolerates lost, duplicated, delayed and
// reordered messages.
//
// A payload is a sequence of versioned frames, so one envelope can carry many
// messages. The encoding (src/txn/codec.h) spells out names and is stable
// (tests/golden/txn_message_v1).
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

// A role's name, interned by the machine's driver. A PeerId is valid only
// within the process; messages and records are encoded with names. A
// coordinator's name includes its log's id. A participant's name is its
// address.
enum class PeerId : uint32_t {};

// A TxnId with the coordinator's name interned.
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

// Asks a participant to prepare `work` and vote. The coordinator needs nothing
// more from this participant for numbers below `horizon`. The participant
// refuses requests below the horizon, so that it cannot mistake a late
// duplicate for new work.
struct PrepareRequest {
  TxnKey txn;
  TxnNumber horizon;
  std::string work;
  std::string key = {};  // This and the next: see RunOptions.
  bool is_look_up = false;
  // With a key: the commits that this participant has not acknowledged, oldest
  // first. It applies them before it runs `work`.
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

// Confirms that the participant has applied a commit, and has logged that.
struct DecisionAck {
  TxnKey txn;
};

// Asks for the decision. Sent by a participant that is in doubt.
struct DecisionInquiry {
  TxnKey txn;
};

// Asks for a HorizonNotice. Sent by a participant that needs a newer horizon to
// forget its finished transactions, or a statement for an audit.
struct HorizonRequest {
  PeerId coordinator{};
  // If set, asks for a statement. The participant knows that all numbers below
  // this one have been issued.
  std::optional<TxnNumber> seen = std::nullopt;
};
// Announces a coordinator's horizon, with a statement if one was requested.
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
