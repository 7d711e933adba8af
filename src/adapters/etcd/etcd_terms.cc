// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_terms.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/net/poll_loop.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/random.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// How much faster than ours etcd's clock may be: far more than clocks are.
constexpr double kClockRate = 1.1;

// Longer than `ttl`, by what others may come later and still share it.
absl::Duration LengthFor(absl::Duration ttl) {
  const absl::Duration more = std::max(absl::Seconds(1), ttl / 10);
  return absl::Ceil(ttl + more, absl::Seconds(1));
}

// Milliseconds since the machine was started, and 21 random bits: other
// machines are as old.
int64_t NumberFor(MonotonicTime ends_at) {
  const int64_t since_start =
      absl::ToInt64Milliseconds(ends_at - MonotonicTime());
  return since_start << 21 | static_cast<int64_t>(RandomSeed() >> 43);
}

}  // namespace

absl::Duration EtcdTerm::LeftAt(MonotonicTime now) const {
  return std::min((ends_at - now) * kClockRate, ttl);
}

void EtcdTerms::Get(absl::Duration ttl, MonotonicTime now, Done done) {
  const absl::Duration length = LengthFor(ttl);
  const EtcdTerm newest = NewestOf(length);
  if (newest.lease != 0 && newest.LeftAt(now) >= ttl) {
    return std::move(done)(newest);
  }
  {
    const MutexLock lock(&mu_);
    std::vector<Waiter>& waiters = lengths_[length].waiters;
    waiters.push_back({ttl, now, std::move(done)});
    if (waiters.size() > 1) return;  // Somebody has asked.
  }
  Grant(length);
}

EtcdTerm EtcdTerms::NewestOf(absl::Duration length) {
  const MutexLock lock(&mu_);
  const auto at = lengths_.find(length);
  return at == lengths_.end() ? EtcdTerm() : at->second.newest;
}

void EtcdTerms::Grant(absl::Duration length) {
  EtcdTerm term;
  term.ttl = length;
  term.ends_at = PollLoop::Now() + length / kClockRate;
  term.lease = NumberFor(term.ends_at);
  trivet_v0_1_etcd::LeaseGrantRequest request;
  request.set_ttl(absl::ToInt64Seconds(length));
  request.set_id(term.lease);
  client_->Ask<trivet_v0_1_etcd::LeaseGrantResponse>(
      EtcdClient::kLeaseGrant, request,
      [this, term](
          const absl::StatusOr<trivet_v0_1_etcd::LeaseGrantResponse>& grant) {
        if (!grant.ok()) return Granted(grant.status(), term.ttl);
        // It may give more.
        const bool given = grant->id() == term.lease &&
                           absl::Seconds(grant->ttl()) >= term.ttl;
        if (!given) return Granted(EtcdClient::Senseless(), term.ttl);
        Granted(term, term.ttl);
      });
}

void EtcdTerms::Granted(const absl::StatusOr<EtcdTerm>& term,
                        absl::Duration length) {
  std::vector<Waiter> waiters;
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PollLoop::Now();
    waiters.swap(lengths_[length].waiters);
    if (term.ok()) lengths_[length].newest = *term;
    for (auto at = lengths_.begin(); at != lengths_.end();) {
      const bool over =
          at->second.newest.ends_at <= now && at->second.waiters.empty();
      at = over ? lengths_.erase(at) : std::next(at);
    }
  }
  for (Waiter& waiter : waiters) {
    if (!term.ok()) {
      std::move(waiter.done)(term.status());
    } else {
      // Who came late may need another one.
      Get(waiter.ttl, waiter.now, std::move(waiter.done));
    }
  }
}

void EtcdTerms::Forget(int64_t lease) {
  const MutexLock lock(&mu_);
  for (auto& [length, of_it] : lengths_) {
    if (of_it.newest.lease == lease) of_it.newest = EtcdTerm();
  }
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
