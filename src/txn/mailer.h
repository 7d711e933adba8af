// SPDX-License-Identifier: Apache-2.0
//
// Mailer: batches a machine's messages into envelopes by peer, and sends them.
// The envelopes keep to the transport's limit. DESIGN.md lists what happens to
// a single message that exceeds the limit, under "The transport's limit".
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_MAILER_H_
#define TRIVET_SRC_TXN_MAILER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "src/internal/call_watch.h"
#include "src/txn/peer_table.h"
#include "src/txn/route_limits.h"
#include "src/txn/shared_peers.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Mailer {
 public:
  // Only an envelope with a single message may exceed this size.
  static constexpr size_t kEnvelopeBytesMax = RouteLimits::kBatchBytesMax;

  // The role of the recipients. The Mailer needs to know it, because a
  // coordinator's name ends in a log id, which is not part of its address.
  enum class Peers { kParticipants, kCoordinators };

  struct Sent {
    size_t envelopes = 0;
    // For each PrepareRequest that was too large to be sent, a no vote that the
    // coordinator's machine must receive in place of the participant's vote.
    std::vector<Received> no_votes;
    // Warnings for the event log, about messages that the transport refuses. No
    // caller gets an error for those messages.
    std::vector<std::string> warnings;
  };

  // Does not own `transport`, or `watch`, which may be null.
  Mailer(Transport* transport, const std::string& from, Peers peers,
         const CallWatch* watch = nullptr)
      : transport_(transport),
        from_(from),
        peers_(peers),
        watch_(watch),
        limits_(transport, from, watch) {}

  // Sends each peer's messages in order. Checks `keep_sending` before each
  // envelope, because a call to the transport may destroy the role.
  Sent Send(MonotonicTime now, const std::vector<Outgoing>& messages,
            const SharedPeers& peers, absl::FunctionRef<bool()> keep_sending);

  RouteLimits& limits() { return limits_; }

 private:
  struct Route {
    std::string address;
    RouteLimits::Limit limit;
    // The index of the batch that Pack is filling for this peer.
    std::optional<size_t> last_batch;
  };

  struct Batch {
    Envelope envelope;
    RouteLimits::Limit limit;
    const Outgoing* first;
    bool has_decision = false;
  };

  using Routes = std::unordered_map<PeerId, Route>;

  Routes FindRoutes(MonotonicTime now, const std::vector<Outgoing>& messages,
                    const SharedPeers& peers);
  std::vector<Batch> Pack(const std::vector<Outgoing>& messages, Routes* routes,
                          const PeerTable& table) const;
  bool FitSingleMessage(const SharedPeers& peers, Batch* batch,
                        Sent* sent) const;
  void WarnIfRefused(const Batch& batch, Sent* sent) const;

  Transport* const transport_;
  const std::string from_;
  const Peers peers_;
  const CallWatch* const watch_;
  RouteLimits limits_;
};

// Returns the frames of `message`.
TRIVET_EXPORT std::string PayloadOf(const TxnMessage& message,
                                    const SharedPeers& peers);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_MAILER_H_
