// SPDX-License-Identifier: Apache-2.0
//
// DrainingBackend: owns a backend, and lets its last releases finish before
// destroying it. Otherwise a process that exits right after dropping a Lease,
// or after a failed wait, could leave locks held for their ttl.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_
#define TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/mutex_lock.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DrainingBackend final : public LockBackend {
 public:
  explicit DrainingBackend(std::unique_ptr<LockBackend> backend)
      : backend_(std::move(backend)) {}

  // Waits as long as the store is heard from each second.
  ~DrainingBackend() override {
    const MutexLock lock(&mu_);
    uint64_t seen = 0;
    const auto has_answer = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return answers_ > seen;
    };
    constexpr int kSlowSecondsMax = 10;
    for (int slow = 0; answers_ < requests_ && slow < kSlowSecondsMax;) {
      seen = answers_;
      const uint64_t progress = backend_->Progress();
      if (mu_.AwaitWithTimeout(absl::Condition(&has_answer), absl::Seconds(1)))
        continue;
      slow = backend_->Progress() == progress ? kSlowSecondsMax : slow + 1;
    }
    is_closed_ = false;  // The backend takes no more requests.
  }

  // Call it before destroying the client. Its last release may overtake an
  // Acquire, so each that is answered from now on is released here.
  void Close() { is_closed_ = true; }

  LockBackend* inner() const { return backend_.get(); }

  // The methods that a LockClient calls.
  LockBackendTraits Traits() const override { return backend_->Traits(); }
  uint64_t Progress() const override { return backend_->Progress(); }
  std::vector<std::string> SafetyWarnings() const override {
    return backend_->SafetyWarnings();
  }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    backend_->Acquire(key, ttl, deadline,
                      Counted(key, deadline, std::move(done)));
  }
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override {
    backend_->AcquireWithIntent(key, ttl, intent, deadline,
                                Counted(key, deadline, std::move(done)));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    backend_->Renew(key, ttl, deadline, std::move(done));
  }
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override {
    backend_->AwaitRelease(key, std::move(done));
  }
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override {
    backend_->Inspect(key, deadline, std::move(done));
  }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    backend_->FindHeld(prefix, count, deadline, std::move(done));
  }
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override {
    backend_->ReadClock(key, deadline, std::move(done));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    ++requests_;
    backend_->Release(
        key, deadline,
        [this, done = std::move(done)](absl::StatusOr<bool> reply) mutable {
          std::move(done)(std::move(reply));
          CountAnswer();
        });
  }

 private:
  Done<std::optional<LeaseGrant>> Counted(
      const LeaseKey& key, MonotonicTime deadline,
      Done<std::optional<LeaseGrant>> done) {
    ++requests_;
    return [this, &key, deadline, done = std::move(done)](
               absl::StatusOr<std::optional<LeaseGrant>> reply) mutable {
      if (reply.ok() && is_closed_) {
        const auto own = std::make_shared<const LeaseKey>(key);
        Release(*own, deadline + absl::Seconds(1),
                [own](const absl::StatusOr<bool>&) {});
      }
      std::move(done)(std::move(reply));
      CountAnswer();
    };
  }

  void CountAnswer() {
    const MutexLock lock(&mu_);
    ++answers_;
  }

  std::atomic<bool> is_closed_{false};
  std::atomic<uint64_t> requests_{0};  // Acquire and Release.
  absl::Mutex mu_;
  uint64_t answers_ ABSL_GUARDED_BY(mu_) = 0;
  const std::unique_ptr<LockBackend>
      backend_;  // Last: its destructor calls back.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_
