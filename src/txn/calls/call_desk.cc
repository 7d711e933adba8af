// SPDX-License-Identifier: Apache-2.0
//
// Labels such as FE-1 refer to the rules in src/txn/DESIGN.md.

#include "src/txn/calls/call_desk.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/outcome.h"
#include "src/txn/request_checks.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/executor.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// How long a stamp is accepted (FE-3). Any value is safe, because a refusal is
// remembered until all earlier stamps have expired. A client that was idle for
// longer needs one more round trip, to get a new stamp.
constexpr uint64_t kStampLifeMicros = 60'000'000;

RemoteReply::Kind KindOfResult(const absl::StatusOr<Outcome>& result) {
  if (result.ok())
    return result->is_refusal ? RemoteReply::kRefused : RemoteReply::kCommitted;
  // The coordinator returns these two codes only when its term has ended.
  const bool has_ended = absl::IsCancelled(result.status()) ||
                         absl::IsUnavailable(result.status());
  return has_ended ? RemoteReply::kNotServing : RemoteReply::kFailed;
}

}  // namespace

CallDesk::CallDesk(const Coordinator& role, const Executor* clock, With with)
    : epoch_(RoleAccess::EpochOf(role)),
      limits_(RoleAccess::LimitsOf(role)),
      clock_(clock),
      with_(std::move(with)),
      began_(clock->Now()) {}

void CallDesk::Serve(RemoteCall call, Done done) {
  const absl::Duration timeout = call.timeout;
  // Only a copy that might commit has to wait for the other copies with its
  // key. A look-up cannot commit, and an invalid call must fail at once (RQ-9).
  const bool takes_turns =
      !call.options.is_look_up &&
      CheckRequest(call.coordinator, call.options, call.branches, limits_).ok();
  Copy copy = {std::move(call), clock_->Now() + timeout, std::move(done),
               takes_turns};
  if (!takes_turns) {
    Start(&copy);
    return;
  }
  {
    const MutexLock lock(&mu_);
    const auto [line, is_first] = waiting_.try_emplace(copy.call.options.key);
    if (!is_first) return line->second.push_back(std::move(copy));  // FE-1
  }
  RunInTurn(std::move(copy));
}

void CallDesk::RunInTurn(Copy copy) {
  const std::string key = copy.call.options.key;
  while (!Start(&copy) && TakeNext(key, &copy)) {
  }
}

bool CallDesk::Start(Copy* copy) {
  RemoteCall& call = copy->call;
  const bool is_stale = !call.options.is_look_up && IsStale(call);
  bool is_open = false;
  with_([&](Coordinator& role) {
    is_open = RoleAccess::EpochOf(role) == epoch_;  // FE-2
    if (!is_open || is_stale) return;
    const RunOptions options = call.options;
    auto branches = std::move(call.branches);
    const absl::Duration left = copy->deadline - clock_->Now();
    RoleAccess::Request(
        role, options, std::move(branches),
        absl::Ceil(std::max(left, absl::ZeroDuration()), absl::Milliseconds(1)),
        [self = shared_from_this(),
         ran = std::move(*copy)](absl::StatusOr<Outcome> result) mutable {
          self->Answer(&ran, std::move(result));
          const std::string key = ran.call.options.key;
          if (ran.takes_turns && self->TakeNext(key, &ran))
            self->RunInTurn(std::move(ran));
        });
  });
  if (is_open && !is_stale) return true;
  RemoteReply reply = {RemoteReply::kNotServing,
                       absl::UnavailableError("it is between two terms")};
  if (is_open) {
    const MutexLock lock(&mu_);
    reply = {RemoteReply::kNewStamp,
             absl::UnavailableError("the call's stamp is outdated"),
             NewStamp()};
  }
  std::move(copy->done)(reply);
  return false;
}

void CallDesk::Answer(Copy* copy, absl::StatusOr<Outcome> result) {
  const RunOptions& options = copy->call.options;
  if (result.ok() && options.is_look_up && result->cause == Vote::kKeyNotFound)
    result->refusal_code = absl::StatusCode::kNotFound;
  const RemoteReply::Kind kind = KindOfResult(result);
  RemoteReply reply = {kind, std::move(result)};
  {
    const MutexLock lock(&mu_);
    reply.stamp = NewStamp();
    if (kind == RemoteReply::kRefused && !options.is_look_up) {
      refusals_.erase(std::exchange(refused_at_[options.key], last_stamp_));
      refusals_[last_stamp_] = options.key;
    }
  }
  std::move(copy->done)(reply);
}

bool CallDesk::TakeNext(const std::string& key, Copy* next) {
  const MutexLock lock(&mu_);
  std::deque<Copy>& line = waiting_[key];
  if (line.empty()) {
    waiting_.erase(key);
    return false;
  }
  *next = std::move(line.front());
  line.pop_front();
  return true;
}

bool CallDesk::IsStale(const RemoteCall& call) {
  const auto [epoch, stamp] = call.stamp;
  const MutexLock lock(&mu_);
  const uint64_t now = NewStamp().second;
  if (epoch != epoch_) return true;                                // FE-2
  if (stamp > now || now - stamp > kStampLifeMicros) return true;  // FE-3
  const auto refused = refused_at_.find(call.options.key);
  return refused != refused_at_.end() && stamp < refused->second;  // FE-3
}

Stamp CallDesk::NewStamp() {
  const auto elapsed =
      static_cast<uint64_t>(absl::ToInt64Microseconds(clock_->Now() - began_));
  last_stamp_ = std::max(last_stamp_ + 1, elapsed);
  while (!refusals_.empty() &&
         last_stamp_ - refusals_.begin()->first > kStampLifeMicros)
    refused_at_.erase(refusals_.extract(refusals_.begin()).mapped());
  return {epoch_, last_stamp_};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
