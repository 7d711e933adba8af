// SPDX-License-Identifier: Apache-2.0

#include "src/shards/shard_leases.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/plain_mutex.h"
#include "src/lock/lease_timing.h"
#include "src/shards/shard_effects.h"
#include "src/shards/shard_machine.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status ShardLeases::Start(LockBackend* backend, Report report) {
  LockClientOptions options;
  options.lease = LeaseOptionsFor(ttl_, /*polls=*/4);
  auto client = LockClient::Create(executor_, backend, id_, options);
  if (!client.ok()) return client.status();
  {
    const PlainLock lock(&mu_);
    client_ = *std::move(client);
    report_ = std::move(report);
  }
  Tick();
  return absl::OkStatus();
}

void ShardLeases::Stop() {
  std::unique_ptr<LockClient>
      client;  // Runs callbacks, so it is destroyed unlocked.
  const PlainLock lock(&mu_);
  node_.lease.reset();
  keeper_.lease.reset();
  client.swap(client_);
}

// Picks up renewals, and repeats requests that failed.
void ShardLeases::Tick() {
  const PlainLock lock(&mu_);
  if (client_ == nullptr) return;
  Update();
  StartWatches();
  executor_->PostAt(executor_->Now() + ttl_ / 6, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Tick();
  });
}

void ShardLeases::Update() {
  Hold(table_ + "/node/" + id_, &node_);
  if (node_.lease.has_value()) {
    const MonotonicTime now =
        executor_->Now();  // Before ValidFor reads the clock.
    state_.until = now + node_.lease->ValidFor();
    Hold(table_ + "/keeper", &keeper_);
  } else {
    state_.until = MonotonicTime::InfinitePast();
    keeper_.lease.reset();
  }
  state_.is_keeper = keeper_.lease.has_value();
  report_(state_);
}

void ShardLeases::Hold(const std::string& name, Request* request) {
  if (request->lease.has_value() && !request->lease->CheckHeld().ok())
    request->lease.reset();
  if (request->lease.has_value() || request->waiting.has_value()) return;
  request->waiting =
      client_->LockAsync(name, absl::InfiniteDuration(),
                         [this, request](absl::StatusOr<Lease> lease) {
                           const PlainLock lock(&mu_);
                           request->waiting.reset();
                           state_.error = lease.status();
                           if (client_ == nullptr || !lease.ok()) return;
                           if (request == &node_) ++state_.grants;
                           request->lease.emplace(*std::move(lease))
                               .OnLost([this](const absl::Status&) {
                                 const PlainLock relock(&mu_);
                                 if (client_ != nullptr) Update();
                               });
                           Update();
                         });
}

void ShardLeases::Watch(const ShardEffects::Sessions& sessions) {
  const PlainLock lock(&mu_);
  if (client_ == nullptr) return;
  for (auto& [session, request] : std::exchange(watches_, {})) {
    if (sessions.count(session) > 0) {
      watches_[session] = std::move(request);
    } else if (request.waiting.has_value()) {
      request.waiting->Cancel();
    }
  }
  for (const auto& [session, id] : sessions) watches_[session].id = id;
  StartWatches();
}

void ShardLeases::StartWatches() {
  for (auto& [key, request] : watches_) {
    if (request.waiting.has_value()) continue;
    // The lease is released at once, so that the node can restart.
    request.waiting = client_->LockAsync(
        table_ + "/node/" + request.id, absl::InfiniteDuration(),
        [this, session = key](const absl::StatusOr<Lease>& lease) {
          const PlainLock lock(&mu_);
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
