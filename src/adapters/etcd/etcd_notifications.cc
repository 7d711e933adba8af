// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_notifications.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_queue.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using trivet_etcd::KeyValue;
using trivet_etcd::RangeRequest;
using trivet_etcd::RangeResponse;
using trivet_etcd::WatchEvent;

// A wait that fails sooner than this does not wake the waiter, which would
// otherwise retry in a busy loop.
constexpr absl::Duration kNotifyFailureAfter = absl::Seconds(1);

}  // namespace

void EtcdNotifications::Await(const EtcdQueue& queue, const std::string& entry,
                              Hint hint) {
  Wait wait{queue, entry, 0};
  const Waiter previous = Take(entry);
  if (previous.watch != 0) client_->Unwatch(previous.watch);
  {
    const MutexLock lock(&mu_);
    wait.number = ++last_number_;
    Waiter& waiter = waiters_[entry];
    waiter.number = wait.number;
    waiter.hint = std::move(hint);
    waiter.since = PollLoop::Now();
  }
  ReadEntry(wait);
}

void EtcdNotifications::Cancel(const std::string& entry) {
  const Waiter gone = Take(entry);
  if (gone.watch != 0) client_->Unwatch(gone.watch);
}

std::optional<EtcdTurn> EtcdNotifications::TakeTurn(const std::string& entry) {
  const MutexLock lock(&mu_);
  const auto at = waiters_.find(entry);
  if (at == waiters_.end() || !at->second.turn.has_value()) return std::nullopt;
  std::optional<EtcdTurn> turn = std::move(at->second.turn);
  waiters_.erase(at);  // Notify has already called its hint.
  return turn;
}

void EtcdNotifications::ReadEntry(const Wait& wait) {
  RangeRequest request;
  request.set_key(wait.entry);
  client_->Send<RangeResponse>(
      EtcdClient::kRange, request,
      [this, wait](const absl::StatusOr<RangeResponse>& own) {
        if (!own.ok()) return Fail(wait);
        // The entry is gone, so the waiter must join the queue again.
        if (own->kvs().empty()) return Notify(wait, {});
        if (EtcdQueueEntry(own->kvs(0)).is_broken) return Fail(wait);
        FindPredecessor(wait, own->kvs(0));
      });
}

void EtcdNotifications::FindPredecessor(const Wait& wait, const KeyValue& own) {
  client_->Send<RangeResponse>(
      EtcdClient::kRange, wait.queue.LastBefore(own.create_revision()),
      [this, wait, own](const absl::StatusOr<RangeResponse>& predecessor) {
        if (!predecessor.ok()) return Fail(wait);
        const int64_t revision = predecessor->header().revision();
        const KeyValue* const entry = wait.queue.EntryIn(*predecessor);
        if (entry == nullptr) return Notify(wait, EtcdTurn{own, revision});
        Watch(wait, own, entry->key(), revision + 1);
      });
}

void EtcdNotifications::Watch(const Wait& wait, const KeyValue& own,
                              const std::string& predecessor,
                              int64_t revision) {
  {
    // Holding mu_ ensures that Cancel either finds the watch or prevents it.
    const MutexLock lock(&mu_);
    Waiter* const waiter = Find(wait);
    if (waiter == nullptr) return;
    waiter->watch = client_->Watch(
        predecessor, revision, [this, wait, own](const WatchEvent* deletion) {
          if (deletion == nullptr) return Fail(wait);
          // A holder is the head of the queue, so its successor is the head
          // now.
          if (EtcdQueueEntry(deletion->prev_kv()).state ==
              EtcdQueueEntry::kHeld) {
            return Notify(wait, EtcdTurn{own, deletion->kv().mod_revision()});
          }
          FindPredecessor(wait, own);
        });
    if (waiter->watch != 0) return;
  }
  FindPredecessor(wait, own);  // The connection was lost meanwhile.
}

void EtcdNotifications::Notify(const Wait& wait, std::optional<EtcdTurn> turn) {
  Hint hint;
  {
    const MutexLock lock(&mu_);
    Waiter* const waiter = Find(wait);
    if (waiter == nullptr) return;
    hint = std::exchange(waiter->hint, nullptr);
    waiter->turn = std::move(turn);
    if (!waiter->turn.has_value()) waiters_.erase(wait.entry);
  }
  std::move(hint)();
}

void EtcdNotifications::Fail(const Wait& wait) {
  {
    const MutexLock lock(&mu_);
    const Waiter* const waiter = Find(wait);
    if (waiter == nullptr) return;
    if (waiter->since + kNotifyFailureAfter > PollLoop::Now()) return;
  }
  Notify(wait, {});
}

EtcdNotifications::Waiter EtcdNotifications::Take(const std::string& entry) {
  const MutexLock lock(&mu_);
  const auto at = waiters_.find(entry);
  if (at == waiters_.end()) return {};
  Waiter taken = std::move(at->second);
  waiters_.erase(at);
  return taken;
}

// Returns null if the wait was notified, replaced or cancelled.
EtcdNotifications::Waiter* EtcdNotifications::Find(const Wait& wait) {
  const auto at = waiters_.find(wait.entry);
  if (at == waiters_.end() || at->second.number != wait.number ||
      at->second.hint == nullptr) {
    return nullptr;
  }
  return &at->second;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
