// SPDX-License-Identifier: Apache-2.0
//
// Outbox: flow control for the *letters* (encoded messages) to one other node
// (R12).
//
// The user's network is a queue that trivet cannot reorder. If large letters
// filled that queue, the acknowledgements of replicated writes would wait
// behind them, and a healthy node would look dead. So the outbox limits the
// bytes in the network to a *window*, and queues the other letters here, where
// small letters can overtake large ones. The outbox sends pings between the
// letters. The reply to a ping, a *pong*, shows that the earlier letters are no
// longer in the network.
//
// The outbox does no I/O, reads no clock, and is thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_OUTBOX_H_
#define TRIVET_SRC_PARTS_REPLICAS_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/parts/replicas/messages.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class Outbox {
 public:
  using Messages = std::vector<std::string>;

  // A *bundle* is a list of messages that are sent together. The outbox starts
  // a new bundle when the next message would take the current one over
  // `bundle_bytes`.
  Outbox(MonotonicTime now, size_t bundle_bytes);

  // Queues `letter` for TakeBundles. Delivery is not guaranteed: for example,
  // the outbox drops a letter that has waited for too long.
  void Add(MonotonicTime now, Letter letter);

  // Handles the reply to a ping. Returns the round-trip time, or zero if the
  // ping was not outstanding.
  absl::Duration OnPong(MonotonicTime now, uint64_t ping);

  // Returns the messages that are ready to send, divided into bundles. The
  // outbox needs no timer to drain its queues. As long as a letter is queued,
  // its sender gets no answer and keeps retrying. Each retry leads to another
  // call of this method.
  std::vector<Messages> TakeBundles(MonotonicTime now);

  // Returns true if the outbox should be deleted, because for a long time it
  // has sent no letter that counts against the window. Such a silence suggests
  // that the link is idle or that the other node is gone.
  bool IsAbandoned(MonotonicTime now) const;

 private:
  struct Waiting {
    Letter letter;
    MonotonicTime expires_at;
  };

  // A Lane is a queue for letters of similar size and purpose. The lanes share
  // the link by weighted fair queueing. `served` is the lane's virtual time: it
  // grows by the cost (see CostOf) of each letter that the lane sends.
  struct Lane {
    uint64_t served = 0;
    size_t bytes = 0;
    std::deque<Waiting> letters = {};
  };

  struct OpenPing {
    MonotonicTime sent_at;
    // The total number of bytes that were sent before this ping.
    uint64_t sent = 0;
    // The number of bytes that were still in the network when the ping was
    // sent. OnPong uses this number to resize the window, unless it is zero. It
    // is set to zero for the first ping, and for a ping that is sent because
    // earlier pings got no answer.
    uint64_t in_flight = 0;
  };

  bool HasRoom() const { return sent_ - arrived_ < window_; }
  void ServeNextLane(MonotonicTime now);
  void Transmit(MonotonicTime now, std::string message);
  void SendPing(MonotonicTime now, uint64_t in_flight);
  void AddToBundle(std::string message);
  void ResizeWindow(uint64_t in_flight);

  const size_t bundle_bytes_;
  std::vector<Messages> bundles_;
  size_t room_in_bundle_ = 0;

  std::map<int, Lane> lanes_;  // No lane is empty.
  uint64_t served_ = 0;        // A new lane starts at this virtual time.
  std::set<std::pair<Kind, uint64_t>> waiting_calls_;

  // Running totals of bytes. `sent_` counts the bytes given to the network,
  // `pinged_` those sent before the latest ping, and `arrived_` those that are
  // known to have arrived or been lost.
  uint64_t sent_ = 0;
  uint64_t pinged_ = 0;
  uint64_t arrived_ = 0;

  uint64_t window_;
  size_t overdraft_ = 0;

  std::map<uint64_t, OpenPing> pings_;
  uint64_t next_ping_ = kFirstPing;
  MonotonicTime pinged_at_;
  MonotonicTime moved_at_;
  absl::Duration round_trip_;
  absl::Duration round_trip_min_;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_OUTBOX_H_
