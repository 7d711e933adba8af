// SPDX-License-Identifier: Apache-2.0
//
// The wire formats with which a node forwards one attempt of a request (a `Try`
// in the code) to the *owner*, the node that owns all of the request's *groups*
// (partitions of rows).

#ifndef TRIVET_SRC_PARTS_CLUSTER_FORWARD_MESSAGES_H_
#define TRIVET_SRC_PARTS_CLUSTER_FORWARD_MESSAGES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/cluster/messages.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// A Ticket is a timestamp that an owner issues. Each forwarded attempt carries
// a ticket, which proves that the attempt was sent after the ticket's time.
struct Ticket {
  // The term changes whenever the owner restarts or gets a new NodeTable. The
  // owner accepts only tickets of its current term.
  uint64_t term = 0;
  // The number of microseconds since the owner started.
  uint64_t time = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.term, self.time);
  }
};

// When the owner votes yes in a two-phase commit, it adds a Ticket to the
// vote's results, which are a map from group names (ByGroup). The Ticket's key
// in that map is the empty name, which no request can use. That key is a part
// of the format, because a node must tell the ticket from the results.
inline constexpr char kTicketGroup[] = "";

// One attempt of a request, on its way to the owner of its groups. The owner
// runs the attempt as a transaction with a single branch, whose payload is this
// whole message.
struct ForwardedTry {
  Verb verb = Verb::kForwarded;
  // The TryAnswer repeats this number, so that the forwarding node can match
  // the answer to the attempt.
  uint64_t serial = 0;
  Ticket ticket;
  // The deadline is on the owner's clock, like Ticket::time.
  uint64_t deadline = 0;
  std::string key;
  std::string trace;
  // The encoded GroupOrder, which has the request's payloads.
  std::string order;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.verb, self.serial, self.ticket, self.deadline, self.key,
          self.trace, self.order);
  }
};

// The owner's reply to a ForwardedTry. Once the owner has replied, no duplicate
// of the attempt can commit (F3).
struct TryAnswer {
  // The node that forwarded the attempt treats an unknown Kind as kReturned.
  enum class Kind {
    // The owner has not committed the attempt. The node that forwarded it
    // should run it with two-phase commit instead.
    kReturned,
    kCommitted,  // `text` is the branch's result.
    kRefused,    // `text` is the reason.
  };

  uint64_t serial = 0;
  Ticket ticket;
  Kind kind = Kind::kReturned;
  std::string text;

  // The next three fields are copied from the Outcome of the attempt.
  TxnId id;
  bool key_has_committed = false;
  absl::StatusCode refusal_code = absl::StatusCode::kOk;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.serial, self.ticket, self.kind, self.text, self.id.coordinator,
          self.id.number, self.key_has_committed, self.refusal_code);
  }
};

// The payload of a frame is a list of ForwardedTry or TryAnswer messages. The
// messages are encoded separately, so that a later release can append fields to
// each message.
using Bundle = std::vector<std::string>;

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_FORWARD_MESSAGES_H_
