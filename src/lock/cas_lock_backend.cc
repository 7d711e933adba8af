// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/cas_lock_backend.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/status.h"
#include "src/lock/backend_checks.h"
#include "src/lock/cas_register.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::BackendDestroyedError;
using internal::CasRegister;
using GrantDone = LockBackend::Done<std::optional<LeaseGrant>>;
using HolderDone = LockBackend::Done<std::optional<LeaseHolder>>;

constexpr size_t kCachedVersionsMax = 16'384;

// Limits the compare-and-set attempts of one call.
constexpr int kConflictsMax = 16;

constexpr absl::Duration kTtlMax = absl::Nanoseconds(INT64_MAX);

enum class Method { kAcquire, kRenew, kRelease };

// An LRU cache of when this process first saw each register's current version.
// Eviction is safe: it only restarts the wait for a takeover.
class VersionAgeCache {
 public:
  // Records that a read returned `version` at `now`. A new version's age counts
  // from `since`. Returns the age, or zero if a later version is already known.
  absl::Duration Observe(const std::string& key, uint64_t version,
                         MonotonicTime since, MonotonicTime now) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) {
      recent_.push_front({key, version, since});
      by_key_.emplace(key, recent_.begin());
      if (recent_.size() > kCachedVersionsMax) {
        by_key_.erase(recent_.back().key);
        recent_.pop_back();
      }
      return now - since;
    }
    recent_.splice(recent_.begin(), recent_, found->second);
    Entry& entry = recent_.front();
    if (version > entry.version) {
      entry.version = version;
      entry.since = since;
    }
    return version == entry.version ? now - entry.since : absl::ZeroDuration();
  }

  void Forget(const std::string& key) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return;
    recent_.erase(found->second);
    by_key_.erase(found);
  }

 private:
  struct Entry {
    std::string key;
    uint64_t version;
    MonotonicTime since;
  };

  std::list<Entry> recent_;  // Most recently used first.
  std::unordered_map<std::string, std::list<Entry>::iterator> by_key_;
};

}  // namespace

// Every call is a read-modify-write of the register:
//
//   Start -> Read -> OnRead -> Finish
//              ^        `----> Write -> OnWritten -> Finish
//              `----- conflict -----------'
class CasLockBackend::Impl
    : public std::enable_shared_from_this<CasLockBackend::Impl> {
 public:
  Impl(Executor* executor, VersionedStore* store)
      : executor_(executor), store_(store) {}

  void Start(Method method, const LeaseKey& key, absl::Duration ttl,
             MonotonicTime deadline, GrantDone done);
  void Inspect(const LeaseKey& key, HolderDone done);
  void Close();

 private:
  struct Call {
    Method method = Method::kAcquire;
    LeaseKey key;
    absl::Duration ttl;
    MonotonicTime deadline;
    std::string store_key;
    int conflicts = 0;
    uint64_t number = 0;

    // The result of an Inspect, which only reads. Null for other calls.
    std::optional<LeaseHolder>* holder = nullptr;
    GrantDone done;
  };
  using CallPtr = std::shared_ptr<Call>;

  void Begin(const CallPtr& call);
  void Read(const CallPtr& call);
  void OnRead(const CallPtr& call, absl::StatusOr<VersionedValue> content);
  std::optional<CasRegister> NextValue(const Call& call, uint64_t version,
                                       const CasRegister& seen);
  void Write(const CallPtr& call, uint64_t version, const CasRegister& lease);
  void OnWritten(const CallPtr& call, const CasRegister& lease,
                 const absl::Status& written);
  void Finish(const CallPtr& call,
              absl::StatusOr<std::optional<LeaseGrant>> result);
  bool HasExpired(const Call& call, uint64_t version, const CasRegister& seen);

  Executor* const executor_;
  VersionedStore* const store_;
  internal::CallGate gate_;

  absl::Mutex mu_;
  VersionAgeCache ages_ ABSL_GUARDED_BY(mu_);
  uint64_t last_call_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, CallPtr> calls_ ABSL_GUARDED_BY(mu_);
};

void CasLockBackend::Impl::Start(Method method, const LeaseKey& key,
                                 absl::Duration ttl, MonotonicTime deadline,
                                 GrantDone done) {
  const auto call = std::make_shared<Call>();
  call->method = method;
  call->key = key;
  call->ttl = ttl;
  call->deadline = deadline;
  call->store_key = internal::CasRegisterKey(key.lock);
  call->done = std::move(done);
  Begin(call);
}

// Reports the stored holder, even if its lease has expired.
void CasLockBackend::Impl::Inspect(const LeaseKey& key, HolderDone done) {
  const auto holder = std::make_shared<std::optional<LeaseHolder>>();
  const auto call = std::make_shared<Call>();
  call->key = key;
  call->store_key = internal::CasRegisterKey(key.lock);
  call->holder = holder.get();
  call->done =
      [holder, done = std::move(done)](
          const absl::StatusOr<std::optional<LeaseGrant>>& read) mutable {
        if (!read.ok()) return std::move(done)(read.status());
        std::move(done)(std::move(*holder));
      };
  Begin(call);
}

void CasLockBackend::Impl::Begin(const CallPtr& call) {
  if (!gate_.IsOpen())
    return std::exchange(call->done, nullptr)(BackendDestroyedError());
  {
    const internal::MutexLock lock(&mu_);
    call->number = ++last_call_;
    calls_.emplace(call->number, call);
  }
  Read(call);
}

void CasLockBackend::Impl::Read(const CallPtr& call) {
  store_->Get(call->store_key, [weak = weak_from_this(),
                                call](absl::StatusOr<VersionedValue> content) {
    const auto self = weak.lock();
    if (self == nullptr || !self->gate_.Enter()) return;
    self->OnRead(call, std::move(content));
    self->gate_.Leave();
  });
}

void CasLockBackend::Impl::OnRead(const CallPtr& call,
                                  absl::StatusOr<VersionedValue> content) {
  if (!content.ok()) return Finish(call, content.status());
  const absl::StatusOr<CasRegister> seen =
      internal::DecodeCasRegister(*content);
  if (!seen.ok()) return Finish(call, seen.status());
  if (call->holder != nullptr) {
    if (!seen->IsFree())
      *call->holder = LeaseHolder{seen->owner, {0, seen->token}};
    return Finish(call, std::nullopt);
  }
  const std::optional<CasRegister> next =
      NextValue(*call, content->version, *seen);
  if (!next.has_value()) return Finish(call, std::nullopt);
  Write(call, content->version, *next);
}

// Returns the register's next value, or nullopt to leave it unchanged.
std::optional<CasRegister> CasLockBackend::Impl::NextValue(
    const Call& call, uint64_t version, const CasRegister& seen) {
  const bool ours = seen.lease_id == call.key.lease_id;
  if (call.method == Method::kRelease) {
    if (!ours) return std::nullopt;
    return CasRegister();
  }
  if (ours) {
    // A repeated Acquire also renews. The ttl never shrinks, because the holder
    // may still rely on the longer one.
    CasRegister renewed = seen;
    renewed.ttl = std::max(seen.ttl, call.ttl);
    ++renewed.beat;
    return renewed;
  }
  if (call.method == Method::kRenew) return std::nullopt;
  if (!seen.IsFree() && !HasExpired(call, version, seen)) return std::nullopt;
  // Tokens must increase, not just differ: a resource orders holders by them.
  const uint64_t token = version + 1;
  return CasRegister{call.key.lease_id, call.key.owner, call.ttl, token, 0};
}

bool CasLockBackend::Impl::HasExpired(const Call& call, uint64_t version,
                                      const CasRegister& seen) {
  const MonotonicTime now = executor_->Now();
  // Count from the reply: the holder may have written after the read was sent.
  const internal::MutexLock lock(&mu_);
  return ages_.Observe(call.store_key, version, /*since=*/now, now) >= seen.ttl;
}

void CasLockBackend::Impl::Write(const CallPtr& call, uint64_t version,
                                 const CasRegister& lease) {
  store_->CompareAndSet(call->store_key, version,
                        internal::EncodeCasRegister(lease),
                        [weak = weak_from_this(), call,
                         lease](const absl::StatusOr<uint64_t>& written) {
                          const auto self = weak.lock();
                          if (self == nullptr || !self->gate_.Enter()) return;
                          self->OnWritten(call, lease, written.status());
                          self->gate_.Leave();
                        });
}

void CasLockBackend::Impl::OnWritten(const CallPtr& call,
                                     const CasRegister& lease,
                                     const absl::Status& written) {
  if (written.ok()) {
    {
      const internal::MutexLock lock(&mu_);
      ages_.Forget(call->store_key);
    }
    return Finish(call, LeaseGrant{FencingToken{0, lease.token}, lease.ttl});
  }
  if (!absl::IsAborted(written)) return Finish(call, written);
  // A conflict is not a refusal: an earlier request for this lease may have
  // won.
  if (++call->conflicts < kConflictsMax && executor_->Now() < call->deadline) {
    return Read(call);
  }
  Finish(
      call,
      absl::UnavailableError(
          "concurrent writes to the lock's register kept conflicting; retry"));
}

void CasLockBackend::Impl::Finish(
    const CallPtr& call, absl::StatusOr<std::optional<LeaseGrant>> result) {
  GrantDone done = std::move(call->done);  // Frees its captures on return.
  {
    const internal::MutexLock lock(&mu_);
    calls_.erase(call->number);
  }
  std::move(done)(std::move(result));
}

void CasLockBackend::Impl::Close() {
  gate_.Close();
  std::vector<CallPtr> calls;
  {
    const internal::MutexLock lock(&mu_);
    calls.reserve(calls_.size());
    for (const auto& [number, call] : calls_) calls.push_back(call);
  }
  for (const CallPtr& call : calls) Finish(call, BackendDestroyedError());
}

// --- CasLockBackend ----------------------------------------------------------

// Avoids make_shared: weak pointers in pending calls would pin the memory.
CasLockBackend::CasLockBackend(Executor* executor, VersionedStore* store)
    : impl_(new Impl(executor, store)) {}

CasLockBackend::~CasLockBackend() { impl_->Close(); }

LockBackendTraits CasLockBackend::Traits() const {
  LockBackendTraits traits;
  traits.fence = FenceStrength::kMonotonic;  // Versions are never reused.
  traits.ttl_max = kTtlMax;
  traits.lock_name_max = internal::kLockNameMax;
  return traits;
}

void CasLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                             MonotonicTime deadline,
                             Done<std::optional<LeaseGrant>> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, ttl, internal::kOwnerMax);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Start(Method::kAcquire, key, ttl, deadline, std::move(done));
}

void CasLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                           MonotonicTime deadline,
                           Done<std::optional<LeaseGrant>> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, ttl, internal::kOwnerMax);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Start(Method::kRenew, key, ttl, deadline, std::move(done));
}

void CasLockBackend::Release(const LeaseKey& key, MonotonicTime deadline,
                             Done<bool> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, kTtlMax, internal::kOwnerMax);
  if (!valid.ok()) return std::move(done)(valid);
  // Reports true also if the lease had already ended.
  impl_->Start(
      Method::kRelease, key, kTtlMax, deadline,
      [done = std::move(done)](
          const absl::StatusOr<std::optional<LeaseGrant>>& freed) mutable {
        if (!freed.ok()) return std::move(done)(freed.status());
        std::move(done)(true);
      });
}

void CasLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                             Done<std::optional<LeaseHolder>> done) {
  const absl::Status valid = internal::CheckLockName(Traits(), key.lock);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Inspect(key, std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
