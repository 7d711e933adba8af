// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_replicas.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/adapters/redis/assumptions.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Without a WAIT, a replica reports its offset only this often.
constexpr absl::Duration kReplicaReportInterval = absl::Seconds(1);

// A skipped replica is awaited again once it lags by less than this.
constexpr absl::Duration kCaughtUpLagMax = absl::Milliseconds(500);
static_assert(kCaughtUpLagMax < kReplicaLagMax);

// WAIT says how many replicas have a write, but not which. Offsets only rise,
// so the `count` replicas with the highest offsets in a later INFO have the
// write. Returns the lowest of their offsets.
int64_t ConfirmedOffset(const RedisReplication& info, int count) {
  if (count < 1 || static_cast<size_t>(count) > info.online.size())
    return std::numeric_limits<int64_t>::max();
  std::vector<int64_t> offsets;
  offsets.reserve(info.online.size());
  for (const auto& [address, replica] : info.online)
    offsets.push_back(replica.offset);
  std::sort(offsets.begin(), offsets.end(), std::greater<>());
  return offsets[static_cast<size_t>(count) - 1];
}

}  // namespace

void RedisMasterView::Merge(const RedisMasterView& other) {
  for (const auto& [address, replica] : other.replicas) {
    replicas[address].is_up |= replica.is_up;
    replicas[address].is_promotable |= replica.is_promotable;
  }
  hidden = std::max(hidden, other.hidden);
}

// --- Events ------------------------------------------------------------------

void RedisReplicas::OnView(const RedisMasterView& view) {
  view_ = view;
  if (view.standing != RedisMasterView::Standing::kFailingOver) return;
  failing_over_at_ = view.asked_at;
  unwatched_until_ = unwatched_until_.value_or(view.asked_at);
}

bool RedisReplicas::OnInfo(const RedisReplication& info,
                           const std::optional<Wait>& wait,
                           absl::Duration patience, MonotonicTime now) {
  if (now > watched_at_ + kReplicaProbeGapMax) unwatched_until_ = now;
  watched_at_ = now;
  patience_ = std::min(patience, kReplicaLagMax);
  ReadOffsets(info, now);
  if (wait.has_value()) ReadWait(info, *wait);
  SkipSilentReplicas();
  if (unwatched_until_.has_value() && RulesOutPromotionUntil(*unwatched_until_))
    unwatched_until_.reset();
  return wait.has_value() && HaveReached(ConfirmedOffset(info, wait->count));
}

void RedisReplicas::ReadOffsets(const RedisReplication& info,
                                MonotonicTime now) {
  for (auto& [address, replica] : replicas_) {
    if (replica.offset.has_value() && info.online.count(address) == 0) {
      replica.offset.reset();
      replica.silence = Silence{info.offset, now, now};
    }
  }
  for (const auto& [address, seen] : info.online) {
    if (!seen.is_in_contact && replicas_.count(address) == 0) continue;
    Replica& replica = replicas_[address];
    const bool is_promotable = IsPromotable(address);
    // A restart of the master can lower its offset.
    const bool has_caught_up =
        replica.silence.has_value() &&
        seen.offset >= std::min(replica.silence->goal, info.offset);
    if (!replica.offset.has_value() || has_caught_up || !is_promotable)
      replica = {};
    replica.offset = seen.offset;
    // The goal of a skipped replica keeps moving, because a replica that lags
    // steadily would reach any fixed goal.
    const bool needs_goal = !replica.silence.has_value() ||
                            (replica.is_skipped &&
                             now >= replica.silence->seen_at + kCaughtUpLagMax);
    if (is_promotable && seen.offset < info.offset && needs_goal)
      replica.silence = Silence{info.offset, now + kReplicaReportInterval, now};
  }
}

void RedisReplicas::ReadWait(const RedisReplication& info, const Wait& wait) {
  const int64_t confirmed = ConfirmedOffset(info, wait.count);
  bool have_all = true;
  int others = wait.count;
  for (auto& [address, replica] : replicas_) {
    if (!IsAwaited(address)) continue;
    if (replica.offset >= confirmed) {
      replica.silence.reset();
      --others;
      continue;
    }
    have_all = false;
    std::optional<Silence>& silence = replica.silence;
    if (silence.has_value())
      silence->began_at = std::min(silence->began_at, wait.sent_at);
  }
  ahead_ = have_all ? 0 : std::max(others, 0);
}

void RedisReplicas::SkipSilentReplicas() {
  for (auto at = replicas_.begin(); at != replicas_.end();) {
    Replica& replica = at->second;
    if (replica.silence.has_value()) {
      const Silence silence = *replica.silence;
      replica.is_skipped |= view_.asked_at >= silence.began_at + patience_ &&
                            RulesOutPromotionUntil(silence.seen_at);
    }
    if (replica.is_skipped && !replica.offset.has_value() &&
        view_.replicas.count(at->first) == 0) {
      at = replicas_.erase(at);
    } else {
      ++at;
    }
  }
}

// --- Questions ---------------------------------------------------------------

bool RedisReplicas::HaveReached(int64_t offset) const {
  return !IsInDoubt() &&
         std::all_of(replicas_.begin(), replicas_.end(), [&](const auto& one) {
           return !IsAwaited(one.first) || one.second.offset >= offset;
         });
}

int RedisReplicas::Needed() const {
  const auto awaited =
      std::count_if(replicas_.begin(), replicas_.end(),
                    [this](const auto& one) { return IsAwaited(one.first); });
  return awaited == 0 ? 0 : static_cast<int>(awaited) + ahead_;
}

// A disconnected replica with priority 0 counts too, because its priority may
// just have been changed.
bool RedisReplicas::IsInDoubt() const {
  return unwatched_until_.has_value() ||
         std::any_of(replicas_.begin(), replicas_.end(), [](const auto& one) {
           return !one.second.is_skipped && !one.second.offset.has_value();
         });
}

bool RedisReplicas::AreNone(MonotonicTime now) const {
  return replicas_.empty() && view_.replicas.empty() && view_.hidden == 0 &&
         !IsInDoubt() && now <= watched_at_ + kReplicaProbeGapMax;
}

bool RedisReplicas::AwaitsDiscovery() const {
  return IsInDoubt() ||
         std::any_of(replicas_.begin(), replicas_.end(), [&](const auto& one) {
           const std::optional<Silence>& silence = one.second.silence;
           return !one.second.is_skipped && silence.has_value() &&
                  watched_at_ >= silence->began_at + patience_ / 2;
         });
}

bool RedisReplicas::IsOverdue(MonotonicTime now) const {
  MonotonicTime since = unwatched_until_.value_or(now);
  for (const auto& [address, replica] : replicas_) {
    const std::optional<Silence>& silence = replica.silence;
    if (!replica.is_skipped && silence.has_value())
      since = std::min(since, silence->began_at);
  }
  return !is_confirmed() && now >= since + kPromotionIsKnownAfter;
}

std::string RedisReplicas::Warning() const {
  if (watched_at_ == MonotonicTime::InfinitePast()) return "";
  std::set<std::string> skipped;
  size_t unlisted = 0;
  for (const auto& [address, replica] : replicas_) {
    if (replica.is_skipped && IsPromotable(address)) skipped.insert(address);
    if (view_.replicas.count(address) == 0) ++unlisted;
  }
  std::vector<std::string> unseen;
  bool is_down = false;
  for (const auto& [address, listed] : view_.replicas) {
    if (!listed.is_promotable || IsAwaited(address)) continue;
    if (replicas_.count(address) == 0) unseen.push_back(address);
    is_down |= !listed.is_up;
  }
  // The master may know the same replicas under other addresses.
  if (unseen.size() + view_.hidden > unlisted) {
    skipped.insert(unseen.begin(), unseen.end());
    if (unseen.empty()) skipped.insert("with replica-announced no");
  }
  if (skipped.empty()) return "";
  return absl::StrCat(
      "grants do not reach the replica ",
      absl::CHexEscape(absl::StrJoin(skipped, " or the replica ")),
      ", so a failover to it can give a lock two holders; ",
      is_down
          ? "start it again, or run SENTINEL RESET if it was removed for good"
          : "start no failover until it has caught up, which a former master "
            "does by itself if it is running");
}

bool RedisReplicas::IsPromotable(const std::string& address) const {
  const auto listed = view_.replicas.find(address);
  return listed == view_.replicas.end() || listed->second.is_promotable;
}

bool RedisReplicas::IsAwaited(const std::string& address) const {
  const auto found = replicas_.find(address);
  return found != replicas_.end() && !found->second.is_skipped &&
         IsPromotable(address);
}

bool RedisReplicas::RulesOutPromotionUntil(MonotonicTime time) const {
  time = std::max(time, failing_over_at_);
  if (view_.standing == RedisMasterView::Standing::kConfirmed)
    return view_.asked_at >= time;
  return is_confirmed() && view_.asked_at >= time + kPromotionIsKnownAfter;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
