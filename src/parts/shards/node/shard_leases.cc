// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/shard_leases.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/lock/lease_timing.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/shard_machine.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status ShardLeases::Start(LockBackend* backend, Report report) {
  LockClientOptions options;
  options.lease = LeaseOptionsFor(ttl_, /*polls=*/4);
  options.event_log = event_log_;
  auto client =
      LockClient::Create(executor_, &capped_.emplace(backend), id_, options);
  if (!client.ok()) return client.status();
  {
    const MutexLock lock(&mu_);
    client_ = *std::move(client);
    backend_ = backend;
    report_ = std::move(report);
  }
  Tick();
  return absl::OkStatus();
}

void ShardLeases::Stop() {
  // `client` is declared before `lock`, so that the client is destroyed after
  // the mutex is released. The client's destructor runs callbacks that take the
  // mutex.
  std::unique_ptr<LockClient> client;
  const MutexLock lock(&mu_);
  node_.lease.reset();
  keeper_.lease.reset();
  client.swap(client_);
}

// Runs six times in each ttl. Reports the renewals of the leases to the
// ShardMachine, and repeats lock requests that failed.
void ShardLeases::Tick() {
  const MutexLock lock(&mu_);
  if (client_ == nullptr) return;
  Update();
  const MonotonicTime now = executor_->Now();
  if (!WatchesByListing()) {
    StartWatches({}, absl::InfiniteDuration());
  } else if (!watches_.empty() && !is_listing_ &&
             now > granted_at_ + 2 * ttl_) {
    // List the held leases only once two ttls have passed since this node's own
    // lease was granted. After an outage of the store, the other nodes need
    // that time to regain their leases, and would be missing from an earlier
    // list.
    is_listing_ = true;
    backend_->ListHeld(table_ + "/node/", now + ttl_,
                       [weak = weak_from_this(), executor = executor_](
                           absl::StatusOr<std::vector<HeldLease>> leases) {
                         if (weak.expired()) return;
                         executor->Post([weak, leases = std::move(leases)] {
                           if (const auto self = weak.lock())
                             self->OnListed(leases);
                         });
                       });
  }
  executor_->PostAt(now + ttl_ / 6, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Tick();
  });
}

void ShardLeases::OnListed(
    const absl::StatusOr<std::vector<HeldLease>>& leases) {
  const MutexLock lock(&mu_);
  is_listing_ = false;
  if (client_ == nullptr) return;
  if (!leases.ok()) {
    can_list_ = !IsPermanent(leases.status()) &&
                !absl::IsResourceExhausted(leases.status());
    return;
  }
  std::set<std::string> held;
  for (const HeldLease& lease : *leases) held.insert(lease.lock);
  StartWatches(held, ttl_);
}

void ShardLeases::Update() {
  Hold(table_ + "/node/" + id_, absl::InfiniteDuration(), &node_);
  if (node_.lease.has_value()) {
    // Read the clock before calling ValidFor. In the opposite order, `until`
    // could be later than the lease's real end.
    const MonotonicTime now = executor_->Now();
    state_.until = now + node_.lease->ValidFor();
    // In a large cluster, each node requests the keeper's lock only in randomly
    // chosen calls of Tick, and gives up after two ttls. The probability is
    // chosen so that about four nodes wait at a time.
    if (!IsCrowd()) {
      Hold(table_ + "/keeper", absl::InfiniteDuration(), &keeper_);
    } else if (keeper_.lease.has_value() ||
               RandomSeed() % (3 * members_) == 0) {
      Hold(table_ + "/keeper", 2 * ttl_, &keeper_);
    } else if (keeper_.waiting.has_value() && !keeper_.is_bounded) {
      keeper_.is_bounded = true;
      keeper_.waiting->Cancel();
    }
  } else {
    state_.until = MonotonicTime::InfinitePast();
    keeper_.lease.reset();
  }
  state_.is_keeper = keeper_.lease.has_value();
  // Here kDeadlineExceeded only means that another node holds the keeper's
  // lock. The lock store is thus answering, so an earlier error no longer
  // applies.
  if (node_.lease.has_value() && keeper_.waiting.has_value() &&
      absl::IsDeadlineExceeded(keeper_.waiting->status()))
    state_.error = absl::OkStatus();
  auto state = state_;
  if (state.error.ok() && node_.waiting.has_value()) {
    const absl::Status attempt = node_.waiting->status();
    if (!absl::IsDeadlineExceeded(attempt)) state.error = attempt;
  }
  report_(std::move(state));
}

void ShardLeases::Hold(const std::string& name, absl::Duration wait,
                       Request* request) {
  if (request->lease.has_value() && !request->lease->CheckHeld().ok())
    request->lease.reset();
  if (request->lease.has_value() || request->waiting.has_value()) return;
  request->is_bounded = wait != absl::InfiniteDuration();
  request->waiting = client_->LockAsync(
      name, wait, [this, request](absl::StatusOr<Lease> lease) {
        const MutexLock lock(&mu_);
        request->waiting.reset();
        if (!request->is_bounded || lease.ok() || IsPermanent(lease.status()))
          state_.error = lease.status();
        if (client_ == nullptr || !lease.ok()) return;
        if (request == &node_) {
          ++state_.grants;
          granted_at_ = executor_->Now();
        }
        request->lease.emplace(*std::move(lease))
            .OnLost([this](const absl::Status&) {
              const MutexLock relock(&mu_);
              if (client_ != nullptr) Update();
            });
        Update();
      });
}

void ShardLeases::Watch(const ShardEffects::Sessions& sessions) {
  const MutexLock lock(&mu_);
  if (client_ == nullptr) return;
  for (auto& [session, request] : std::exchange(watches_, {})) {
    if (sessions.count(session) > 0 &&
        (request.is_bounded || !WatchesByListing())) {
      watches_[session] = std::move(request);
    } else if (request.waiting.has_value()) {
      request.waiting->Cancel();
    }
  }
  for (const auto& [session, id] : sessions) watches_[session].id = id;
  if (!WatchesByListing()) StartWatches({}, absl::InfiniteDuration());
}

void ShardLeases::StartWatches(const std::set<std::string>& held,
                               absl::Duration wait) {
  for (auto& [key, request] : watches_) {
    const std::string name = table_ + "/node/" + request.id;
    if (request.waiting.has_value() || held.count(name) > 0) continue;
    request.is_bounded = wait != absl::InfiniteDuration();
    // The callback does not keep a granted lease, so the lock is released at
    // once. The watched node needs that lock when it restarts.
    request.waiting = client_->LockAsync(
        name, wait, [this, session = key](const absl::StatusOr<Lease>& lease) {
          const MutexLock lock(&mu_);
          const auto watch = watches_.find(session);
          if (client_ == nullptr || watch == watches_.end()) return;
          if (lease.ok())
            return report_(ShardMachine::LeaseEnded{watch->second.id, session});
          watch->second.waiting.reset();
        });
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
