// SPDX-License-Identifier: Apache-2.0
//
// outbox.h explains the terms: letter, window, lane, bundle, ping and pong.

#include "src/parts/replicas/outbox.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/parts/replicas/messages.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

// The window is sized so that letters queue in the network for about this long.
// This time must be short, because one write by the user can suffer the delay
// several times. The write takes two round trips, and may first have to wait
// until earlier writes are replicated.
constexpr absl::Duration kQueueTime = absl::Milliseconds(150);

// The longest plausible round trip of an idle link. If even the fastest ping
// takes longer, the outbox attributes the excess to queueing, not to distance.
constexpr absl::Duration kDistanceMax = absl::Milliseconds(400);

// The outbox sends a ping each time that it has sent this many bytes. The
// window is never smaller than this, so a full window always contains a ping,
// and the reply to that ping frees space in the window.
constexpr uint64_t kBytesPerPing = uint64_t{64} << 10;
constexpr uint64_t kFirstWindow = uint64_t{512} << 10;

// Small requests and results are sent even when the window is full, so that
// they rarely wait. This constant limits the bytes that are sent in that way
// between two pongs.
constexpr size_t kOverdraftMax = size_t{16} << 10;

// The size limit of one lane's queue, beyond which messages are dropped.
// Without the limit, a flood of small requests could fill a leader's memory
// with their large results.
constexpr size_t kLaneBytesMax = size_t{64} << 20;

constexpr absl::Duration kAbandonAfter = absl::Seconds(30);

bool IsForACaller(const Letter& letter) {
  return letter.call < kFirstPing &&
         (letter.kind() == Kind::kRequest || letter.kind() == Kind::kReply);
}

// Pongs are sent even when the window is full, and so are small replication
// messages. These replication messages cannot flood the link, because a shard's
// leader waits for each replica's reply before it sends that replica more data.
bool SkipsTheWindow(const Letter& letter) {
  return !IsForACaller(letter) && letter.bytes.size() <= kSmallBytesMax;
}

// Replication gets the larger share of a busy link, because a late replication
// message holds up all writes of its shard, whereas a late request or result
// holds up only one call.
uint64_t CostOf(const Letter& letter) {
  constexpr uint64_t kCallerFactor = 8;
  return letter.bytes.size() * (IsForACaller(letter) ? kCallerFactor : 1);
}

// Chooses a lane by the letter's size, so that the sizes within a lane differ
// by less than a factor of four. Replication messages have their own lanes,
// with negative numbers.
int LaneOf(const Letter& letter) {
  int lane = 0;
  for (size_t size = letter.bytes.size(); size > 0; size /= 4) ++lane;
  return IsForACaller(letter) ? lane : -lane;
}

}  // namespace

Outbox::Outbox(MonotonicTime now, size_t bundle_bytes)
    : bundle_bytes_(bundle_bytes),
      window_(kFirstWindow),
      moved_at_(now),
      round_trip_min_(kDistanceMax) {
  SendPing(now, 0);  // This ping times the link while it is still empty.
}

bool Outbox::IsAbandoned(MonotonicTime now) const {
  return now > moved_at_ + kAbandonAfter;
}

// --- Waiting letters --------------------------------------------------------

void Outbox::Add(MonotonicTime now, Letter letter) {
  // R13: drop the new letter if a letter of the same kind is already queued for
  // the same call. The new letter is then either a duplicate, or a *probe* that
  // asks whether the queued request has arrived. The probe must not overtake
  // the request, because the request would then seem lost and be sent again.
  const std::pair call(letter.kind(), letter.call);
  if (waiting_calls_.count(call) > 0) return;
  if (SkipsTheWindow(letter)) return AddToBundle(std::move(letter.bytes));
  if (lanes_.empty() && HasRoom())
    return Transmit(now, std::move(letter.bytes));
  if (letter.bytes.size() <= kSmallBytesMax && overdraft_ < kOverdraftMax) {
    overdraft_ += letter.bytes.size();
    return Transmit(now, std::move(letter.bytes));
  }
  Lane& lane = lanes_[LaneOf(letter)];
  if (lane.bytes >= kLaneBytesMax) return;
  if (lane.letters.empty()) lane.served = served_;
  lane.bytes += letter.bytes.size();
  const MonotonicTime expires_at = now + letter.wait_max;
  lane.letters.push_back({std::move(letter), expires_at});
  waiting_calls_.insert(call);
}

std::vector<Outbox::Messages> Outbox::TakeBundles(MonotonicTime now) {
  while (!lanes_.empty() && HasRoom()) ServeNextLane(now);
  // Ping again, because the window would stay full for ever if all unanswered
  // pings were lost.
  if (!HasRoom() && now >= pinged_at_ + kAskAgain) SendPing(now, 0);
  room_in_bundle_ = 0;
  return std::exchange(bundles_, {});
}

void Outbox::ServeNextLane(MonotonicTime now) {
  const auto served_after_next = [](const Lane& lane) {
    return lane.served + CostOf(lane.letters.front().letter);
  };
  const auto chosen = std::min_element(
      lanes_.begin(), lanes_.end(), [&](const auto& a, const auto& b) {
        return served_after_next(a.second) < served_after_next(b.second);
      });
  Lane& lane = chosen->second;
  Waiting& next = lane.letters.front();
  waiting_calls_.erase({next.letter.kind(), next.letter.call});
  lane.bytes -= next.letter.bytes.size();
  if (now <= next.expires_at) {
    served_ = lane.served = served_after_next(lane);
    Transmit(now, std::move(next.letter.bytes));
  }
  lane.letters.pop_front();
  if (lane.letters.empty()) lanes_.erase(chosen);
}

// --- The window -------------------------------------------------------------

void Outbox::Transmit(MonotonicTime now, std::string message) {
  sent_ += message.size();
  moved_at_ = now;
  AddToBundle(std::move(message));
  if (sent_ >= pinged_ + kBytesPerPing) SendPing(now, sent_ - arrived_);
}

// A ping is always the last message of its bundle. Otherwise the pong would be
// delayed by the time that the rest of the bundle takes to arrive.
void Outbox::SendPing(MonotonicTime now, uint64_t in_flight) {
  pings_[next_ping_] = {now, sent_, in_flight};
  pinged_ = sent_;
  pinged_at_ = now;
  if (bundles_.empty()) bundles_.emplace_back();
  bundles_.back().push_back(PackPing({next_ping_++, round_trip_}));
  room_in_bundle_ = 0;
}

void Outbox::AddToBundle(std::string message) {
  if (message.size() > room_in_bundle_) {
    bundles_.emplace_back();
    room_in_bundle_ = bundle_bytes_;
  }
  room_in_bundle_ -= std::min(room_in_bundle_, message.size());
  bundles_.back().push_back(std::move(message));
}

absl::Duration Outbox::OnPong(MonotonicTime now, uint64_t ping) {
  const auto found = pings_.find(ping);
  if (found == pings_.end()) return absl::ZeroDuration();
  const OpenPing answered = found->second;
  pings_.erase(pings_.begin(), std::next(found));
  arrived_ = answered.sent;
  overdraft_ = 0;
  round_trip_ = now - answered.sent_at;
  round_trip_min_ = std::min(round_trip_min_, round_trip_);
  if (answered.in_flight > 0) ResizeWindow(answered.in_flight);
  return round_trip_;
}

// The link has carried `in_flight` bytes in `round_trip_`, so the new window is
// the number of bytes that the link would carry in the time `target`. The
// constant kBytesPerPing is added so that this node's window and the other
// node's window converge to the same size.
void Outbox::ResizeWindow(uint64_t in_flight) {
  constexpr double kGrowthMax = 4;
  const absl::Duration target = round_trip_min_ + kQueueTime;
  const double factor =
      std::min(absl::FDivDuration(target, round_trip_), kGrowthMax);
  const uint64_t fitting =
      static_cast<uint64_t>(static_cast<double>(in_flight) * factor) +
      kBytesPerPing;
  // Shrink the window only after a slow round trip. A fast round trip with few
  // bytes in flight does not show the link's capacity.
  window_ = round_trip_ > target ? fitting : std::max(window_, fitting);
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
