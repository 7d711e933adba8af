// SPDX-License-Identifier: Apache-2.0
//
// OwnerLink: the state that this node keeps about one *owner*, which is another
// node that owns rows and to which this node forwards attempts of requests. An
// OwnerLink holds the owner's latest *ticket* (a timestamp that each forwarded
// attempt must carry), and decides which attempts must use two-phase commit
// instead (F5), or wait for a ticket (F8).
//
// No I/O, no clock, no threads. Thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_FORWARD_OWNER_LINK_H_
#define TRIVET_SRC_PARTS_CLUSTER_FORWARD_OWNER_LINK_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "src/parts/cluster/forward/messages.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class OwnerLink {
 public:
  enum class Path { kForward, kTwoPhases, kWait };

  // While no ticket is valid, this link lets one more attempt run in two phases
  // after each such interval.
  static constexpr absl::Duration kFetchInterval = absl::Milliseconds(250);

  // Returns the path of the next attempt. After kTwoPhases, the caller must
  // call BeginTwoPhases. After kWait, it should ask again when a two-phase
  // attempt has ended, and after kFetchInterval.
  Path Choose(MonotonicTime now) {
    if (now >= forward_until_) return ChooseWithoutTicket(now);
    if (is_renewing_ || now < forward_until_ - kForwardFor / 2)
      return Path::kForward;
    is_renewing_ = true;
    return Path::kTwoPhases;
  }

  // The caller must call OnTwoPhases when the attempt ends.
  void BeginTwoPhases() { ++in_two_phases_; }

  // `granted` is the ticket that came with the owner's vote. `granted` is
  // nullopt if the attempt has not committed.
  void OnTwoPhases(MonotonicTime now, absl::Duration took,
                   const std::optional<Ticket>& granted) {
    is_renewing_ = false;
    --in_two_phases_;
    last_end_ = now;
    if (!granted.has_value()) {
      if (fetch_.has_value()) ++fetch_->failures;
      return;
    }
    fetch_.reset();
    forward_until_ = now + kForwardFor;
    Keep(now, took, *granted);
  }

  void OnAnswer(MonotonicTime now, absl::Duration took, const Ticket& next) {
    if (next.term == ticket_.term) return Keep(now, took, next);
    // The ticket has a new term, so the owner may have restarted. If the owner
    // has restarted from a backup, it may have lost data. Only a two-phase
    // commit can detect that loss, so stop forwarding until the next two-phase
    // commit.
    forward_until_ = MonotonicTime::InfinitePast();
  }

  // Converts `time` from this node's clock to the owner's clock. The estimate
  // errs on the early side, so that a deadline never expires later on the owner
  // than on this node.
  uint64_t OwnersTimeAt(MonotonicTime time) const {
    const auto since = static_cast<uint64_t>(
        absl::ToInt64Microseconds(time - ticket_arrived_at_));
    return ticket_.time + since - since / 100 * kClockRateErrorPercent;
  }

  const Ticket& ticket() const { return ticket_; }
  absl::Duration round_trip() const { return round_trip_; }

 private:
  // How long attempts may be forwarded after each two-phase commit with the
  // owner. Nodes detect data loss by comparing their counts of two-phase
  // commits, and those counts do not include forwarded commits. So if the owner
  // loses nothing but forwarded commits, no node notices. A short period limits
  // the size of such a loss.
  static constexpr absl::Duration kForwardFor = absl::Seconds(1);

  // OwnersTimeAt assumes that the owner's clock runs at most this many percent
  // slower than this node's clock. If the owner's clock is slower still, an
  // attempt can commit shortly after its call has timed out. Even then, the
  // attempt never commits twice.
  static constexpr uint64_t kClockRateErrorPercent = 2;

  // The state of the attempts that try to get a ticket while none is valid.
  struct Fetch {
    MonotonicTime began;
    int64_t failures = 0;  // These attempts have ended without a ticket.
  };

  // F8: a two-phase commit locks its rows for a round trip. If every attempt
  // took that path, a hot row would get such a long queue that each ticket
  // expired before the next one came. So at first only one attempt runs. It may
  // be blocked or refused, so each failure and each interval admit one more.
  Path ChooseWithoutTicket(MonotonicTime now) {
    const bool was_idle = in_two_phases_ == 0 && now > last_end_ + kForwardFor;
    if (!fetch_.has_value() || was_idle) fetch_ = Fetch{now};
    const int64_t admitted =
        1 + fetch_->failures + (now - fetch_->began) / kFetchInterval;
    return in_two_phases_ < admitted ? Path::kTwoPhases : Path::kWait;
  }

  void Keep(MonotonicTime now, absl::Duration took, const Ticket& next) {
    round_trip_ = took;
    if (next.term == ticket_.term && next.time <= ticket_.time) return;
    ticket_ = next;
    ticket_arrived_at_ = now;
  }

  Ticket ticket_;
  MonotonicTime ticket_arrived_at_;
  MonotonicTime forward_until_ = MonotonicTime::InfinitePast();
  // Before forward_until_ is reached, one attempt uses two-phase commit instead
  // of being forwarded, because its commit extends forward_until_. This flag is
  // true while that attempt runs.
  bool is_renewing_ = false;
  int64_t in_two_phases_ = 0;
  // When the latest two-phase attempt ended.
  MonotonicTime last_end_ = MonotonicTime::InfinitePast();
  std::optional<Fetch> fetch_;
  absl::Duration round_trip_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_FORWARD_OWNER_LINK_H_
