// SPDX-License-Identifier: Apache-2.0
//
// PageMachine: sends one *page* (batch of rows) at a time to all its receivers
// in parallel. A page is split into pieces, with one piece in flight per
// receiver. After a timeout, the machine does not resend the piece, but asks
// the receiver which bytes are missing. So a slow link never carries a piece
// twice.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_CHANGE_PAGE_MACHINE_H_
#define TRIVET_SRC_PARTS_CLUSTER_CHANGE_PAGE_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "src/parts/cluster/change/reminder.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// A Letter is a network frame that the ChangeDriver must send.
struct Letter {
  uint64_t kind = 0;
  std::string to;
  std::string payload;
};

class PageMachine {
 public:
  // The serial numbers of the pieces count up from `seed`. The seed must be
  // random, so that a late reply from before this node's restart does not match
  // a new piece.
  explicit PageMachine(uint64_t seed) : serial_(seed) {}

  bool is_idle() const { return streams_.empty(); }

  // Starts to send `page`, and abandons any earlier page.
  void Start(Page page, MonotonicTime now, std::vector<Letter>* out) {
    streams_.clear();
    for (auto& [node, piece] : page) {
      Stream& stream = streams_[node];
      stream.bytes = std::exchange(piece.bytes, {});
      stream.head = std::move(piece);
      stream.advanced_at = now;
      SendFrom(0, node, now, out);
    }
  }

  // Returns whether the reply confirms new bytes. A reply alone does not count
  // as progress, because a network that drops large pieces may still deliver
  // the small queries that AskAgain sends.
  bool OnReply(const std::string& node, const PieceReply& reply,
               MonotonicTime now, std::vector<Letter>* out) {
    const auto found = streams_.find(node);
    if (found == streams_.end() || found->second.head.serial != reply.serial)
      return false;
    Stream& stream = found->second;
    if (reply.offset >= stream.head.size) {
      streams_.erase(found);
      return true;
    }
    SendFrom(reply.offset, node, now, out);
    if (reply.offset <= stream.confirmed) return false;
    stream.confirmed = reply.offset;
    stream.advanced_at = now;
    return true;
  }

  // For each unanswered piece that was sent before `limit`, asks the receiver
  // how many bytes it has.
  void AskAgain(MonotonicTime limit, MonotonicTime now,
                std::vector<Letter>* out) {
    for (auto& [node, stream] : streams_) {
      if (stream.reminder.asked_at() < limit && stream.reminder.TakeTurn(now))
        out->push_back({Frame::kPiece, node, Seal(stream.head)});
    }
  }

  // Returns the name of a receiver that has confirmed no new bytes since the
  // time `limit`. Returns "" if there is no such receiver.
  std::string FindStalled(MonotonicTime limit) const {
    for (const auto& [node, stream] : streams_) {
      if (stream.advanced_at < limit) return node;
    }
    return "";
  }

 private:
  struct Stream {
    Piece head;  // This is the last piece sent, without its bytes.
    std::string bytes;
    Reminder reminder;
    // The highest offset that the receiver has confirmed.
    uint64_t confirmed = 0;
    MonotonicTime advanced_at;
  };

  void SendFrom(uint64_t offset, const std::string& node, MonotonicTime now,
                std::vector<Letter>* out) {
    constexpr size_t kPieceBytes = 256 << 10;
    Stream& stream = streams_.at(node);
    stream.head.offset = offset;
    stream.head.serial = ++serial_;
    stream.reminder = Reminder(now);
    Piece piece = stream.head;
    piece.bytes = stream.bytes.substr(offset, kPieceBytes);
    out->push_back({Frame::kPiece, node, Seal(piece)});
  }

  uint64_t serial_;
  std::map<std::string, Stream> streams_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_CHANGE_PAGE_MACHINE_H_
