// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_lease_pool.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_errors.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/io/poll_loop.h"
#include "src/store/assumptions.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Adds slack to `ttl`, so that requests within the slack can share the lease.
absl::Duration LengthFor(absl::Duration ttl) {
  const absl::Duration slack = std::max(absl::Seconds(1), ttl / 10);
  return absl::Ceil(ttl + slack, absl::Seconds(1));
}

// The expiry time in milliseconds since boot, followed by 21 random bits that
// separate machines with the same uptime.
int64_t LeaseIdFor(MonotonicTime ends_at) {
  const int64_t since_start =
      absl::ToInt64Milliseconds(ends_at - MonotonicTime());
  return since_start << 21 | static_cast<int64_t>(RandomSeed() >> 43);
}

// The number of lease ids that are reserved for each cron job. A lease is
// handed out until its slack is used up, which takes an eleventh of its life.
// So one of the job's ids always has a usable lease or is free.
constexpr int64_t kIdsPerJob = 13;

int64_t FirstIdOfJob(std::string_view job) {
  return (int64_t{1} << 62) + int64_t{Crc32c(job)} * kIdsPerJob;
}

}  // namespace

absl::Duration EtcdLease::LeftAt(MonotonicTime now) const {
  return std::min((ends_at - now) * kEtcdClockRate, ttl);
}

void EtcdLeasePool::Get(absl::Duration ttl, MonotonicTime now, Done done) {
  const absl::Duration length = LengthFor(ttl);
  const EtcdLease newest = NewestOf(length);
  if (newest.id != 0 && newest.LeftAt(now) >= ttl) {
    return std::move(done)(newest);
  }
  {
    const MutexLock lock(&mu_);
    std::vector<Waiter>& waiters = buckets_[length].waiters;
    waiters.push_back({ttl, now, std::move(done)});
    if (waiters.size() > 1) return;  // A grant is already in flight.
  }
  Grant(length);
}

// Collects etcd's answers about the time left on each lease id of one job.
struct EtcdLeasePool::Search {
  // Returns true for the last answer. A negative ttl means an unused id.
  bool Add(int64_t id, int64_t ttl_seconds) {
    const absl::Duration left = absl::Seconds(ttl_seconds);
    const MutexLock lock(&mu);
    if (left > longest.ttl) longest = {id, left, now + left / kEtcdClockRate};
    if (ttl_seconds < 0 && (unused == 0 || id < unused)) unused = id;
    return ++answers == kIdsPerJob;
  }

  absl::Duration ttl;
  MonotonicTime now;
  Done done;
  Mutex mu;  // For the fields below, until the last answer.
  int64_t answers = 0;
  EtcdLease longest;
  int64_t unused = 0;
};

void EtcdLeasePool::GetForJob(std::string_view job, absl::Duration ttl,
                              MonotonicTime now, Done done) {
  const int64_t first = FirstIdOfJob(job);
  EtcdLease known;
  {
    const MutexLock lock(&mu_);
    known = latest_of_jobs_;
  }
  if (known.id >= first && known.id < first + kIdsPerJob &&
      known.LeftAt(now) >= ttl)
    return std::move(done)(known);
  const auto search = std::make_shared<Search>();
  search->ttl = ttl;
  search->now = now;
  search->done = std::move(done);
  using Response = trivet_etcd::LeaseTimeToLiveResponse;
  for (int64_t id = first; id < first + kIdsPerJob; ++id) {
    trivet_etcd::LeaseTimeToLiveRequest request;
    request.set_id(id);
    client_->Send<Response>(
        EtcdClient::kLeaseTimeToLive, request,
        [this, id, search](const absl::StatusOr<Response>& time) {
          if (search->Add(id, time.ok() ? time->ttl() : 0)) EndSearch(search);
        });
  }
}

// Uses the job's longest lease, or requests a new one under an unused id. If
// that fails, as when another process was faster, Get supplies the lease.
void EtcdLeasePool::EndSearch(const std::shared_ptr<Search>& search) {
  auto use = [this, search](const absl::StatusOr<EtcdLease>& lease) {
    if (!lease.ok() || lease->id == 0 ||
        lease->LeftAt(search->now) < search->ttl)
      return Get(search->ttl, search->now, std::move(search->done));
    {
      const MutexLock lock(&mu_);
      latest_of_jobs_ = *lease;
    }
    std::move(search->done)(lease);
  };
  if (search->longest.ttl > search->ttl || search->unused == 0)
    return use(search->longest);
  SendGrant(search->unused, LengthFor(search->ttl), std::move(use));
}

EtcdLease EtcdLeasePool::NewestOf(absl::Duration length) {
  const MutexLock lock(&mu_);
  const auto at = buckets_.find(length);
  return at == buckets_.end() ? EtcdLease() : at->second.newest;
}

void EtcdLeasePool::Grant(absl::Duration length) {
  SendGrant(LeaseIdFor(PollLoop::Now() + length / kEtcdClockRate), length,
            [this, length](const absl::StatusOr<EtcdLease>& lease) {
              HandleGrant(lease, length);
            });
}

void EtcdLeasePool::SendGrant(int64_t id, absl::Duration length, Done done) {
  const EtcdLease lease = {id, length,
                           PollLoop::Now() + length / kEtcdClockRate};
  trivet_etcd::LeaseGrantRequest request;
  request.set_ttl(absl::ToInt64Seconds(length));
  request.set_id(id);
  client_->Send<trivet_etcd::LeaseGrantResponse>(
      EtcdClient::kLeaseGrant, request,
      [lease, done = std::move(done)](
          const absl::StatusOr<trivet_etcd::LeaseGrantResponse>&
              grant) mutable {
        if (!grant.ok()) return std::move(done)(grant.status());
        // etcd may grant a longer ttl.
        const bool valid =
            grant->id() == lease.id && absl::Seconds(grant->ttl()) >= lease.ttl;
        if (valid) return std::move(done)(lease);
        std::move(done)(absl::DataLossError(absl::StrCat(
            "etcd: the server has granted another lease than the requested one",
            kPartialEtcdAdvice)));
      });
}

void EtcdLeasePool::HandleGrant(const absl::StatusOr<EtcdLease>& lease,
                                absl::Duration length) {
  std::vector<Waiter> waiters;
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PollLoop::Now();
    waiters.swap(buckets_[length].waiters);
    if (lease.ok()) buckets_[length].newest = *lease;
    for (auto at = buckets_.begin(); at != buckets_.end();) {
      const bool expired =
          at->second.newest.ends_at <= now && at->second.waiters.empty();
      at = expired ? buckets_.erase(at) : std::next(at);
    }
  }
  for (Waiter& waiter : waiters) {
    if (!lease.ok()) {
      std::move(waiter.done)(lease.status());
    } else {
      // A waiter that arrived late may need a newer lease.
      Get(waiter.ttl, waiter.now, std::move(waiter.done));
    }
  }
}

void EtcdLeasePool::Forget(int64_t id) {
  const MutexLock lock(&mu_);
  if (latest_of_jobs_.id == id) latest_of_jobs_ = EtcdLease();
  for (auto& [length, bucket] : buckets_) {
    if (bucket.newest.id == id) bucket.newest = EtcdLease();
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
