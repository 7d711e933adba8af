// SPDX-License-Identifier: Apache-2.0

#include "src/parts/replicas/store/link.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

// A large Sync (a replication request) can take long on a slow network. So its
// timeout doubles each time it expires, up to this limit.
constexpr absl::Duration kPiecePatienceMax = absl::Seconds(8);

// The delay before the next Sync grows by this much with each failure.
constexpr absl::Duration kPausePerFailure = absl::Milliseconds(20);

// R12: returns the time to add to a Sync's timeout, to allow for queueing.
// Messages are never split, so on a slow link one large message can delay a
// Sync or its reply although the peer is healthy. A Sync can wait for one round
// trip in the Outbox, and for another in the network, so the result is two
// round trips.
//
// R14: this node's own handler likewise delays the Sync in one turn, and the
// reading of the reply in the next turn.
absl::Duration TimeInQueues(const Context& context, const Context::Peer& peer) {
  const absl::Duration ping = peer.slow_ping.At(context.now);
  const absl::Duration handler = context.slow_handler.At(context.now);
  return 2 * std::min(ping + handler, RecentDelay::kMax);
}

}  // namespace

void Link::Push(const ShardStamp& stamp, const Copy& copy) {
  if (!MayAsk() || IsAt(copy.live().at)) return;
  if (!known_.has_value()) return Ask({0, stamp});
  absl::StatusOr<Piece> piece = copy.Cut(*known_);
  if (!piece.ok())
    return Fail(absl::StrCat("gets no data, because on its leader ",
                             piece.status().message()));
  Ask({0, stamp, *std::move(piece)});
}

void Link::Pull(const ShardStamp& stamp, const Copy& copy) {
  if (MayAsk()) Ask({0, stamp, std::nullopt, copy.progress()});
}

void Link::Ask(Sync sync) {
  sync.call = call_ = ++context_.last_call;
  asked_at_ = context_.now;
  next_at_ = context_.now + kAskAgain;
  context_.letters.push_back(LetterTo(node_, sync));
  sent_bytes_ = context_.letters.back().bytes.size();
  is_large_ = sync.wanted.has_value() ||
              sent_bytes_ > context_.settings.piece_bytes / 4;
}

bool Link::OnSynced(const Synced& synced) {
  constexpr int kStallsMax = 5;
  if (call_ == 0 || synced.call != call_) return false;
  if (!synced.refusal.empty()) {
    Fail("refuses the data: " + synced.refusal);
    return false;
  }
  const bool has_stalled =
      known_ == synced.progress && !synced.piece.has_value();
  stalls_ = has_stalled ? stalls_ + 1 : 0;
  if (stalls_ >= kStallsMax) {
    Fail(
        "answers, but the data does not arrive; check that the network carries "
        "messages of 2 MiB");
    return false;
  }
  Context::Peer& peer = context_.peers[node_];
  peer.answered_at = next_at_ = context_.now;
  if (is_large_ && context_.now - asked_at_ < kAskAgain)
    peer.piece_patience = kPatience;
  known_ = synced.progress;
  call_ = 0;
  failures_ = 0;
  return true;
}

// A Sync does not time out as long as the peer keeps answering the Syncs of
// other shards. Those answers show that the peer is alive, and that this Sync
// is merely queued.
absl::Status Link::Poll(const ShardStamp& stamp) {
  if (call_ != 0 && context_.now >= next_at_) {
    Context::Peer& peer = context_.peers[node_];
    const absl::Duration patience = is_large_ ? peer.piece_patience : kPatience;
    if (context_.now < std::max(asked_at_, peer.answered_at) + patience +
                           TimeInQueues(context_, peer)) {
      next_at_ = context_.now + kAskAgain;
      context_.letters.push_back(LetterTo(node_, Sync{call_, stamp}));
    } else {
      if (is_large_)
        peer.piece_patience = std::min(2 * patience, kPiecePatienceMax);
      Fail("does not answer; check its log, handler, network and disk");
    }
  }
  return std::exchange(error_, absl::OkStatus());
}

void Link::Fail(const std::string& why) {
  error_ = absl::UnavailableError(
      absl::StrCat("node ", internal::Quoted(node_), " ", why));
  known_.reset();
  call_ = 0;
  next_at_ = context_.now + std::min(kPausePerFailure * ++failures_, kAskAgain);
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
