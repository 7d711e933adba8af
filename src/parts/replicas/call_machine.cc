// SPDX-License-Identifier: Apache-2.0

#include "src/parts/replicas/call_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/shards/table/key_hash.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

// kLoadMax limits the total *load* of a node's unfinished calls. A call's load
// is the size of its payload plus a fixed overhead, so the limit allows about
// 32,000 small calls. The calls for one shard may use only a quarter of
// kLoadMax, so that a stalled shard leaves room for the other shards.
constexpr size_t kLoadMax = size_t{128} << 20;
size_t LoadOf(const Request& request) { return 4096 + request.work.size(); }

// kSoon is the retry delay if a shard has no leader, or if the leader has asked
// for a retry. RetryAfter adds a backoff of at most kBackoffMax to every delay.
constexpr absl::Duration kSoon = absl::Milliseconds(5);
constexpr absl::Duration kBackoffMax = absl::Seconds(1);

// The transmission time of one byte at 1 Mbit/s. A caller that gets no reply
// sends a *probe*, which asks whether the leader has the request. On some
// networks, a probe could overtake a large request. So the caller delays its
// first probe by this much for each byte of the request's payload.
constexpr absl::Duration kTimePerByte = absl::Microseconds(8);

// The pauses between two reads of the shard table. A table that has just
// changed is read again sooner, because handing a shard to another node changes
// the table several times in a row.
constexpr absl::Duration kPauseAfterSameTable = absl::Milliseconds(50);
constexpr absl::Duration kPauseAfterNewTable = absl::Milliseconds(10);

}  // namespace

void CallMachine::Step(MonotonicTime now, Event&& event, Effects* effects) {
  now_ = now;
  effects_ = effects;
  std::visit([this](auto& one) { this->On(std::move(one)); }, event);
  while (!due_.empty() && due_.begin()->first <= now) {
    Call& call = calls_.at(due_.begin()->second);
    wants_table_ = true;
    if (now < call.deadline) {
      Send(call);
      continue;
    }
    const std::string why =
        call.obstacle.empty() ? "has not answered" : "says: " + call.obstacle;
    Finish({call.request.call, absl::StatusCode::kDeadlineExceeded,
            call.leader.empty()
                ? "the shard has no leader; see `trivet shards status`"
                : absl::StrCat("the shard's leader ",
                               internal::Quoted(call.leader), " ", why)});
  }
  if (wants_table_ && reading_ == Reading::kIdle && now >= next_read_at_) {
    wants_table_ = false;
    reading_ = Reading::kRunning;
    effects->reads_table = true;
  }
}

MonotonicTime CallMachine::NextWakeup() const {
  const MonotonicTime never = MonotonicTime::InfiniteFuture();
  const bool will_read = wants_table_ && reading_ == Reading::kIdle;
  return std::min(will_read ? next_read_at_ : never,
                  due_.empty() ? never : due_.begin()->first);
}

size_t& CallMachine::LoadOfShard(const Request& request) {
  return loads_[internal::ShardOfKey(request.group, loads_.size())];
}

void CallMachine::On(Called event) {
  const uint64_t id = event.request.call;
  size_t& of_shard = LoadOfShard(event.request);
  if (load_ >= kLoadMax || of_shard >= kLoadMax / 4) {
    return effects_->finished.push_back(
        {id, absl::StatusCode::kResourceExhausted,
         absl::StrCat(
             calls_.size(), " calls wait on this node, which is too many",
             load_ < kLoadMax ? " for one shard" : "", "; try again later")});
  }
  load_ += LoadOf(event.request);
  of_shard += LoadOf(event.request);
  Send(calls_[id] = {std::move(event.request), event.deadline, now_});
}

void CallMachine::On(Reply reply) {
  const auto found = calls_.find(reply.call);
  if (found == calls_.end()) return;
  if (reply.code != absl::StatusCode::kUnavailable)
    return Finish(std::move(reply));
  Call& call = found->second;
  if (!reply.text.empty()) call.obstacle = std::move(reply.text);
  call.is_deferred = wants_table_ = true;
  RetryAfter(call, kSoon);
}

void CallMachine::On(TableRead /*event*/) {
  const uint64_t version = find_("").second;
  reading_ = Reading::kIdle;
  next_read_at_ =
      now_ + (version == version_ ? kPauseAfterSameTable : kPauseAfterNewTable);
  if (std::exchange(version_, version) == version) return;
  for (auto& [id, call] : calls_) {
    call.routed_at = now_;
    if (call.is_deferred || find_(call.request.group).first != call.leader)
      RetryAfter(call, absl::ZeroDuration());
  }
}

void CallMachine::Send(Call& call) {
  Request& request = call.request;
  const std::string before = call.leader;
  std::tie(call.leader, request.seen) = find_(request.group);
  if (call.leader != before) call.obstacle.clear();
  const bool may_be_there = call.leader == before && !call.is_deferred;
  call.is_deferred = false;
  if (call.leader.empty()) return RetryAfter(call, kSoon);
  request.milliseconds_left = static_cast<uint64_t>(
      std::max<int64_t>(absl::ToInt64Milliseconds(call.deadline - now_), 0));
  // R13: if the leader may already have the request, do not resend it. Send a
  // *probe*, which only asks whether the leader has the request. A reply is
  // more often delayed in a long queue than lost, and resending the request or
  // its result would only make that queue longer.
  if (may_be_there) {
    const Request probe = {Request::Verb::kProbe,
                           "",
                           request.group,
                           "",
                           request.call,
                           request.seen,
                           request.milliseconds_left};
    effects_->letters.push_back(LetterTo(call.leader, probe, probe.WaitMax()));
    return RetryAfter(call, kAskAgain);
  }
  effects_->letters.push_back(
      LetterTo(call.leader, request, request.WaitMax()));
  RetryAfter(call, kAskAgain + kTimePerByte * request.work.size());
}

void CallMachine::RetryAfter(Call& call, absl::Duration least) {
  due_.erase({call.due_at, call.request.call});
  const absl::Duration more =
      std::min((now_ - call.routed_at) / 2, kBackoffMax);
  call.due_at = std::min(now_ + least + more, call.deadline);
  due_.emplace(call.due_at, call.request.call);
}

void CallMachine::Finish(Reply reply) {
  const auto entry = calls_.extract(reply.call);
  const Call& call = entry.mapped();
  due_.erase({call.due_at, reply.call});
  load_ -= LoadOf(call.request);
  LoadOfShard(call.request) -= LoadOf(call.request);
  effects_->finished.push_back(std::move(reply));
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
