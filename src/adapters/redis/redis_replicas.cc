// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_replicas.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/assumptions.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void RedisReplicas::OnView(const RedisMasterView& view) {
  using Standing = RedisMasterView::Standing;
  if (view.replicas_up > view_.replicas_up ||
      view.standing == Standing::kFailingOver)
    Raise(view.replicas_up);
  view_ = view;
  if (!is_confirmed() || !silence_.has_value()) return;
  const Silence silence = *silence_;
  const absl::Duration patience = view.standing == Standing::kConfirmed
                                      ? silence.patience
                                      : kPromotionIsKnownAfter;
  if (view.asked_at < std::max(silence.seen_at, silence.began_at + patience))
    return;
  needed_ = silence.count;
  watched_at_ = view.asked_at;
  silence_.reset();
  catch_up_to_.reset();
}

void RedisReplicas::OnInfo(const RedisReplication& info, MonotonicTime now) {
  EndUnwatchedSkip(now);
  watched_at_ = now;
  // A replica that has just connected reports its offset up to a second later.
  const int in_contact = static_cast<int>(info.replica_offsets.size());
  if (in_contact > in_contact_) Raise(in_contact);
  in_contact_ = in_contact;
  const int64_t goal =
      std::min(catch_up_to_.value_or(info.offset), info.offset);
  catch_up_to_ = goal;
  Raise(static_cast<int>(
      std::count_if(info.replica_offsets.begin(), info.replica_offsets.end(),
                    [goal](int64_t offset) { return offset >= goal; })));
}

int RedisReplicas::Needed(MonotonicTime now) {
  EndUnwatchedSkip(now);
  return needed_;
}

bool RedisReplicas::OnWait(int count, MonotonicTime sent_at, MonotonicTime now,
                           absl::Duration patience) {
  if (count >= needed_) {
    silence_.reset();
    return true;
  }
  // Each further replica that falls silent may be the promoted one.
  if (!silence_.has_value() || count < silence_->count)
    silence_ = Silence{count, sent_at, now, kReplicaLagMax};
  silence_->count = count;
  silence_->patience = std::min(silence_->patience, patience);
  return false;
}

bool RedisReplicas::IsOverdue(MonotonicTime now) const {
  return silence_.has_value() && !is_confirmed() &&
         now >= silence_->began_at + kPromotionIsKnownAfter;
}

std::string RedisReplicas::Warning() const {
  return absl::StrCat(
      "grants reach only ", needed_, " of ", Known(),
      " replicas, so a fail-over can give a lock two holders; bring the others "
      "back, or remove them with SENTINEL RESET or CLUSTER FORGET");
}

int RedisReplicas::Known() const {
  return std::max(view_.replicas, in_contact_);
}

void RedisReplicas::Raise(int count) { needed_ = std::max(needed_, count); }

void RedisReplicas::EndUnwatchedSkip(MonotonicTime now) {
  if (now > watched_at_ + kReplicaProbeGapMax) Raise(Known());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
