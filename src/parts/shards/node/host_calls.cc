// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/host_calls.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/status.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/node/shard_effects.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

HostCalls::HostCalls(const ShardOptions& options, std::string self)
    : self_(std::move(self)),
      slow_after_(options.ttl),
      forget_after_(2 * options.avoid_for + options.poll + options.ttl) {}

void HostCalls::OnCall(MonotonicTime now, const ShardEffects::Call& call) {
  if (call.kind == ShardEffects::Call::kLose) return;
  constexpr std::array kKinds = {Kind::kOpen, Kind::kOpen, Kind::kSend,
                                 Kind::kDrop, Kind::kSendAhead};
  Attempt attempt = {kKinds[call.kind], now};
  for (const std::string& node : call.nodes) {
    if (node != self_) attempt.peers.push_back(node);
  }
  running_.insert_or_assign(call.shard, std::move(attempt));
}

void HostCalls::OnCallDone(MonotonicTime now, ShardId shard,
                           const absl::Status& status) {
  std::optional<Attempt> attempt = Take(shard);
  if (!attempt.has_value()) return;
  // The node has begun to wait for the shard's passes while this call, a
  // SendAhead, was running. That wait goes on, so track it on its own.
  if (attempt->drain != 0)
    running_.emplace(shard, Attempt{Kind::kPass, now, {}, attempt->drain});
  const auto kind = static_cast<size_t>(attempt->kind);
  ++*std::array{&counters_.opens, &counters_.sends, &counters_.drops,
                &counters_.pieces}[kind];
  if (!status.ok()) {
    ++*std::array{&counters_.failed_opens, &counters_.failed_sends,
                  &counters_.failed_drops, &counters_.failed_pieces}[kind];
    return Fail(now, shard, *std::move(attempt), status);
  }
  if (attempt->kind == Kind::kSendAhead) return;  // The move may yet fail.
  failed_.erase({shard, false});
  // A successful Send or Drop also erases the recorded failure of the shard's
  // move. A successful Open does not, because a shard is opened again after
  // each cancelled move. That Open does not show that the move would work now.
  if (attempt->kind != Kind::kOpen) failed_.erase({shard, true});
}

void HostCalls::OnGate(MonotonicTime now, const ShardEffects::Gate& gate) {
  if (gate.drain != 0) {
    running_.try_emplace(gate.shard, Attempt{Kind::kPass, now})
        .first->second.drain = gate.drain;
    return;
  }
  const auto wait = running_.find(gate.shard);
  if (gate.access != ShardAccess::kWrite || wait == running_.end()) return;
  if (wait->second.kind != Kind::kPass) {  // A SendAhead is still running.
    wait->second.drain = 0;
    return;
  }
  Fail(now, gate.shard, std::move(wait->second),
       absl::DeadlineExceededError(
           "it outlasts ShardOptions::patience, so the shard cannot move"));
  running_.erase(wait);
}

void HostCalls::OnDrained(ShardId shard, uint64_t drain) {
  // The passes have ended. If the wait for them was already recorded as a
  // failure, erase that failure. The passes may have ended in time, and a busy
  // executor may only have delayed this call of OnDrained.
  const auto late = failed_.find({shard, true});
  if (late != failed_.end() && late->second.kind == Kind::kPass &&
      late->second.drain == drain)
    failed_.erase(late);
  const auto wait = running_.find(shard);
  if (wait == running_.end() || wait->second.drain != drain) return;
  wait->second.drain = 0;
  if (wait->second.kind == Kind::kPass) running_.erase(wait);
}

std::optional<HostCalls::Attempt> HostCalls::Take(ShardId shard) {
  auto entry = running_.extract(shard);
  if (entry.empty()) return std::nullopt;
  return std::move(entry.mapped());
}

void HostCalls::Fail(MonotonicTime now, ShardId shard, Attempt attempt,
                     absl::Status status) {
  const std::pair key(
      shard, attempt.kind != Kind::kOpen && attempt.kind != Kind::kDrop);
  const auto earlier = failed_.find(key);
  if (earlier != failed_.end() &&
      attempt.began < earlier->second.ended + forget_after_)
    attempt.began = earlier->second.began;
  attempt.ended = now;
  attempt.status = std::move(status);
  failed_.insert_or_assign(key, std::move(attempt));
}

std::vector<ShardHostError> HostCalls::Errors(MonotonicTime now,
                                              absl::Duration lasting) const {
  std::vector<std::pair<ShardId, const Attempt*>> found;
  for (const auto& [shard, attempt] : running_) {
    if (now >= attempt.began + slow_after_) found.emplace_back(shard, &attempt);
  }
  for (const auto& [key, attempt] : failed_) {
    // A missing method is a lasting failure from its first call on.
    const bool has_lasted = attempt.ended - attempt.began >= lasting ||
                            absl::IsUnimplemented(attempt.status);
    if (now < attempt.ended + forget_after_ && has_lasted)
      found.emplace_back(key.first, &attempt);
  }
  std::stable_sort(found.begin(), found.end(), [](auto a, auto b) {
    return a.second->ended > b.second->ended;
  });

  std::vector<ShardHostError> errors;
  std::set<ShardId> shown;
  for (const auto& [shard, attempt] : found) {
    if (!shown.insert(shard).second) continue;
    const char* const call =
        std::array{"Open", "Send", "Drop", "SendAhead",
                   "Pass"}[static_cast<size_t>(attempt->kind)];
    // The text must begin with the name of the call, because TopicOf in
    // node_format.cc parses its first word.
    std::string text = absl::StrCat(call, " of shard ", shard);
    if (!attempt->peers.empty()) {
      absl::StrAppend(&text, attempt->kind == Kind::kOpen ? " with " : " to ",
                      NodesText(attempt->peers));
    }
    const std::string age = AgeText(now - attempt->began);
    const absl::Status& cause = attempt->status;
    const std::string failure =
        cause.ok() || now < attempt->ended + slow_after_
            ? " has failed for " + age
            : absl::StrCat(" has failed for ",
                           AgeText(attempt->ended - attempt->began),
                           ", but was last tried ",
                           AgeText(now - attempt->ended), " ago");
    errors.push_back({shard, call, attempt->peers, now - attempt->began,
                      cause.ok() ? absl::DeadlineExceededError(absl::StrCat(
                                       text, " has not ended after ", age))
                                 : WithContext(text + failure, cause)});
  }
  return errors;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
