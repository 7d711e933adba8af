// SPDX-License-Identifier: Apache-2.0

#include "src/txn/describe.h"

#include <string>
#include <variant>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/txn/peer_table.h"
#include "src/txn/vote_cause.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Formats a struct as its type name followed by its fields.
class Describer {
 public:
  explicit Describer(const PeerTable& peers) : peers_(peers) {}

  std::string operator()(const PrepareRequest& m) const {
    return absl::StrCat("PrepareRequest", Id(m.txn), Horizon(m.horizon),
                        " work=", Literal(m.work), Optional("key", m.key),
                        m.is_look_up ? " look-up" : "",
                        m.after.empty() ? "" : " after=" + Describe(m.after),
                        Optional("trace", m.trace));
  }
  std::string operator()(const VoteReply& m) const {
    return absl::StrCat("VoteReply", Id(m.txn), " ", Describe(m.vote));
  }
  std::string operator()(const DecisionNotice& m) const {
    return absl::StrCat("DecisionNotice", Id(m.txn), " ", Describe(m.decision),
                        m.is_awaited ? " awaited" : "");
  }
  std::string operator()(const DecisionAck& m) const {
    return absl::StrCat("DecisionAck", Id(m.txn));
  }
  std::string operator()(const DecisionInquiry& m) const {
    return absl::StrCat("DecisionInquiry", Id(m.txn));
  }
  std::string operator()(const HorizonRequest& m) const {
    return absl::StrCat("HorizonRequest", Coordinator(m.coordinator),
                        m.seen ? " seen=" + Describe(*m.seen) : "");
  }
  std::string operator()(const HorizonNotice& m) const {
    return absl::StrCat("HorizonNotice", Coordinator(m.coordinator),
                        Horizon(m.horizon),
                        m.statement ? Describe(*m.statement) : "");
  }

  std::string operator()(const LogIdentity& r) const {
    return absl::StrCat("LogIdentity log=", r.id);
  }
  std::string operator()(const CommitDecided& r) const {
    std::string voters;
    for (const PeerId voter : r.yes_voters) {
      absl::StrAppend(&voters, voters.empty() ? "" : ",", peers_.Name(voter));
    }
    return absl::StrCat(
        "CommitDecided", Id(r.txn), " yes-voters=", voters,
        r.counts.empty() ? "" : " counts=", absl::StrJoin(r.counts, ","));
  }
  std::string operator()(const Ended& r) const {
    return absl::StrCat("Ended", Id(r.txn));
  }
  std::string operator()(const Forgotten& r) const {
    return absl::StrCat("Forgotten", Id(r.txn));
  }
  std::string operator()(const Prepared& r) const {
    return absl::StrCat("Prepared", Id(r.txn), " work=", Literal(r.work),
                        Optional("result", r.result));
  }
  std::string operator()(const Resolved& r) const {
    return absl::StrCat("Resolved", Id(r.txn), " ", Describe(r.decision));
  }
  std::string operator()(const Applied& r) const {
    return absl::StrCat("Applied", Id(r.txn));
  }
  std::string operator()(const HorizonPassed& r) const {
    return absl::StrCat("HorizonPassed", Coordinator(r.coordinator),
                        Horizon(r.horizon));
  }
  std::string operator()(const Heuristic& r) const {
    return absl::StrCat("Heuristic", Id(r.txn), " ", Describe(r.decision));
  }
  std::string operator()(const LogOwner& r) const {
    return absl::StrCat(
        "LogOwner participant=", r.participant,
        Optional("resource", r.resource),
        r.resource.empty()
            ? ""
            : absl::StrCat(" min=", r.epoch_min, " max=", r.epoch_max));
  }

 private:
  std::string Id(const TxnKey& txn) const {
    return absl::StrCat(" id=", Describe(txn, peers_));
  }
  std::string Coordinator(PeerId coordinator) const {
    return absl::StrCat(" coordinator=", peers_.Name(coordinator));
  }
  static std::string Horizon(TxnNumber horizon) {
    return absl::StrCat(" horizon=", Describe(horizon));
  }

  const PeerTable& peers_;
};

}  // namespace

std::string Literal(const std::string& text) {
  return absl::StrCat("\"", absl::CEscape(text), "\"");
}

std::string Optional(const char* field, const std::string& text) {
  return text.empty() ? "" : absl::StrCat(" ", field, "=", Literal(text));
}

std::string Describe(Decision decision) {
  return decision == Decision::kCommit ? "commit" : "abort";
}

std::string Describe(TxnNumber number) {
  return absl::StrCat(number.epoch, ".", number.sequence);
}

std::string Describe(const std::vector<TxnNumber>& numbers) {
  return absl::StrJoin(numbers, ",", [](std::string* text, TxnNumber number) {
    *text += Describe(number);
  });
}

std::string Describe(const CommitStatement& statement) {
  return absl::StrCat(" origin=", Describe(statement.origin),
                      " next=", Describe(statement.next),
                      " undecided=", Describe(statement.undecided),
                      " unacknowledged=", Describe(statement.unacknowledged),
                      " acknowledged=", statement.acknowledged);
}

std::string Describe(const Vote& vote) {
  if (vote.kind != Vote::kNo) {
    return (vote.kind == Vote::kYes ? "yes" : "read-only") +
           Optional("result", vote.result);
  }
  if (vote.obstacle == Vote::kFailingCommit)
    return "no failing-commit" + Optional("reason", vote.reason);
  const char* const no = vote.cause == Vote::kStoredRefusal
                             ? "no stored-refusal"
                         : vote.is_refusal                  ? "no refusal"
                         : vote.obstacle == Vote::kOverload ? "no overload"
                         : vote.obstacle == Vote::kHeldRow  ? "no held-row"
                                                            : "no";
  const bool has_code = vote.refusal_code != Vote().refusal_code;
  return no +
         (has_code ? absl::StrCat(" code=", static_cast<int>(vote.refusal_code))
                   : "") +
         Optional("reason", ReasonWithCause(vote.cause, vote.reason));
}

std::string Describe(const TxnKey& txn, const PeerTable& peers) {
  return TxnId{peers.Name(txn.coordinator), txn.number}.ToString();
}

std::string Describe(const TxnMessage& message, const PeerTable& peers) {
  return std::visit(Describer(peers), message);
}

std::string Describe(const TxnRecord& record, const PeerTable& peers) {
  return std::visit(Describer(peers), record);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
