// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_renewals.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// The limit can double within one round trip, so this is well below half of a
// renewal's default timeout.
constexpr absl::Duration kQuickRenewal = absl::Milliseconds(500);

}  // namespace

void EtcdRenewals::Add(const std::string& lease, Start start, Done done) {
  Renewal renewal = {std::move(start), std::move(done)};
  {
    const MutexLock lock(&mu_);
    const auto [place, is_new] = waiting_.try_emplace(lease);
    if (is_new) order_.push_back(lease);
    std::swap(place->second, renewal);
  }
  if (renewal.done != nullptr) {
    std::move(renewal.done)(absl::UnavailableError(
        "etcd is too slow: the renewal was still queued when it was repeated"));
  }
  StartWaiting();
}

// Only one call runs the loop, because a renewal can fail inside `start`, and a
// long queue would then overflow the stack.
void EtcdRenewals::StartWaiting() {
  {
    const MutexLock lock(&mu_);
    if (std::exchange(is_starting_, true)) return;
  }
  while (true) {
    Renewal next;
    {
      const MutexLock lock(&mu_);
      is_starting_ = !order_.empty() && under_way_ < limit_;
      if (!is_starting_) return;
      ++under_way_;
      next = std::move(waiting_.extract(order_.front()).mapped());
      order_.pop_front();
    }
    std::move(next.start)(
        [this, began = PollLoop::Now(), done = std::move(next.done)](
            absl::StatusOr<std::optional<LeaseGrant>> reply) mutable {
          OnEnded(reply.ok() && PollLoop::Now() - began < kQuickRenewal);
          std::move(done)(std::move(reply));
        });
  }
}

void EtcdRenewals::OnEnded(bool was_quick) {
  {
    const MutexLock lock(&mu_);
    --under_way_;
    if (was_quick && !order_.empty()) ++limit_;
    if (!was_quick && limit_ > kLimitMin) --limit_;
  }
  StartWaiting();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
