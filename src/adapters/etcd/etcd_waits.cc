// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_waits.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_place.h"
#include "src/adapters/net/poll_loop.h"
#include "src/internal/mutex_lock.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

using trivet_v0_1_etcd::KeyValue;
using trivet_v0_1_etcd::RangeRequest;
using trivet_v0_1_etcd::RangeResponse;
using trivet_v0_1_etcd::WatchEvent;

// Who has waited that long may ask again.
constexpr absl::Duration kAsksAgain = absl::Seconds(1);

}  // namespace

void EtcdWaits::Await(const EtcdLine& line, const std::string& place,
                      Hint hint) {
  Wait wait{line, place, 0};
  const Waiter before = Take(place);
  if (before.watch != 0) client_->Unwatch(before.watch);
  {
    const MutexLock lock(&mu_);
    wait.number = ++waits_;
    Waiter& waiter = waiters_[place];
    waiter.number = wait.number;
    waiter.hint = std::move(hint);
    waiter.since = PollLoop::Now();
  }
  Look(wait);
}

void EtcdWaits::GiveUp(const std::string& place) {
  const Waiter gone = Take(place);
  if (gone.watch != 0) client_->Unwatch(gone.watch);
}

std::optional<EtcdTurn> EtcdWaits::TakeTurn(const std::string& place) {
  const MutexLock lock(&mu_);
  const auto at = waiters_.find(place);
  if (at == waiters_.end() || !at->second.turn.has_value()) return std::nullopt;
  std::optional<EtcdTurn> turn = std::move(at->second.turn);
  waiters_.erase(at);  // Its hint was given with the turn.
  return turn;
}

// Where it stands.
void EtcdWaits::Look(const Wait& wait) {
  RangeRequest request;
  request.set_key(wait.place);
  client_->Ask<RangeResponse>(
      EtcdClient::kRange, request,
      [this, wait](const absl::StatusOr<RangeResponse>& mine) {
        if (!mine.ok()) return Fail(wait);
        if (mine->kvs().empty()) return Tell(wait, {});  // Has to come again.
        LookBefore(wait, mine->kvs(0));
      });
}

void EtcdWaits::LookBefore(const Wait& wait, const KeyValue& mine) {
  client_->Ask<RangeResponse>(
      EtcdClient::kRange, wait.line.LastBefore(mine.create_revision()),
      [this, wait, mine](const absl::StatusOr<RangeResponse>& before) {
        if (!before.ok()) return Fail(wait);
        const int64_t revision = before->header().revision();
        if (before->kvs().empty()) return Tell(wait, EtcdTurn{mine, revision});
        Watch(wait, mine, before->kvs(0).key(), revision + 1);
      });
}

void EtcdWaits::Watch(const Wait& wait, const KeyValue& mine,
                      const std::string& before, int64_t revision) {
  {
    const MutexLock lock(&mu_);  // GiveUp finds the watch or prevents it.
    Waiter* const waiter = Find(wait);
    if (waiter == nullptr) return;
    waiter->watch = client_->Watch(
        before, revision, [this, wait, mine](const WatchEvent* end) {
          if (end == nullptr) return Fail(wait);
          // Who held the lock was the first; so the next one is now.
          if (EtcdPlace(end->prev_kv()).state == EtcdPlace::kHeld) {
            return Tell(wait, EtcdTurn{mine, end->kv().mod_revision()});
          }
          LookBefore(wait, mine);
        });
    if (waiter->watch != 0) return;
  }
  LookBefore(wait, mine);  // The connection was lost meanwhile.
}

void EtcdWaits::Tell(const Wait& wait, std::optional<EtcdTurn> turn) {
  Hint hint;
  {
    const MutexLock lock(&mu_);
    Waiter* const waiter = Find(wait);
    if (waiter == nullptr) return;
    hint = std::exchange(waiter->hint, nullptr);
    waiter->turn = std::move(turn);
    if (!waiter->turn.has_value()) waiters_.erase(wait.place);
  }
  std::move(hint)();
}

void EtcdWaits::Fail(const Wait& wait) {
  {
    const MutexLock lock(&mu_);
    const Waiter* const waiter = Find(wait);
    if (waiter == nullptr) return;
    if (waiter->since + kAsksAgain > PollLoop::Now()) return;
  }
  Tell(wait, {});
}

EtcdWaits::Waiter EtcdWaits::Take(const std::string& place) {
  const MutexLock lock(&mu_);
  const auto at = waiters_.find(place);
  if (at == waiters_.end()) return {};
  Waiter taken = std::move(at->second);
  waiters_.erase(at);
  return taken;
}

// nullptr: it has been told, or has given up.
EtcdWaits::Waiter* EtcdWaits::Find(const Wait& wait) {
  const auto at = waiters_.find(wait.place);
  if (at == waiters_.end() || at->second.number != wait.number ||
      at->second.hint == nullptr) {
    return nullptr;
  }
  return &at->second;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
