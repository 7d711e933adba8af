// SPDX-License-Identifier: Apache-2.0
//
// DrainingBackend: owns a backend, and lets its last releases finish before
// destroying it. Otherwise a process that exits right after dropping a Lease
// could leave the lock held for its ttl.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_FACADES_BACKENDS_DRAINING_BACKEND_H_
#define TRIVET_SRC_FACADES_BACKENDS_DRAINING_BACKEND_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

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

  ~DrainingBackend() override {
    const MutexLock lock(&mu_);
    const auto is_zero = [](size_t* count) { return *count == 0; };
    mu_.AwaitWithTimeout(absl::Condition(+is_zero, &releases_),
                         absl::Seconds(1));
  }

  LockBackend* inner() const { return backend_.get(); }

  // The methods that a LockClient calls.
  LockBackendTraits Traits() const override { return backend_->Traits(); }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    backend_->Acquire(key, ttl, deadline, std::move(done));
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
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    {
      const MutexLock lock(&mu_);
      ++releases_;
    }
    backend_->Release(
        key, deadline,
        [this, done = std::move(done)](absl::StatusOr<bool> reply) mutable {
          std::move(done)(std::move(reply));
          const MutexLock lock(&mu_);
          --releases_;
        });
  }

 private:
  absl::Mutex mu_;
  size_t releases_ ABSL_GUARDED_BY(mu_) = 0;  // In flight.
  const std::unique_ptr<LockBackend>
      backend_;  // Last: its destructor calls back.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_BACKENDS_DRAINING_BACKEND_H_
