// SPDX-License-Identifier: Apache-2.0
//
// LockBackendWrapper: a LockBackend that forwards every call to another
// backend, its *target*. Derive from the wrapper to change or observe some
// methods. All other methods are forwarded to the target, including methods
// that a later version of trivet adds.
//
// Destroy the LockClients that use the wrapper first, then the wrapper, then
// the target. The target may still complete calls after the wrapper is
// destroyed. A callback that an override passes to the target must therefore
// not refer to the wrapper.
//
// Thread safety: the same as the target's.

#ifndef TRIVET_LOCK_LOCK_BACKEND_WRAPPER_H_
#define TRIVET_LOCK_LOCK_BACKEND_WRAPPER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/internal/call_hint.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT LockBackendWrapper : public LockBackend {
 public:
  // Does not own `target`, which must outlive the last call.
  explicit LockBackendWrapper(LockBackend* target) : target_(target) {}

  LockBackendTraits Traits() const override { return target_->Traits(); }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    if (const auto intent = TakeIntent()) {
      target_->AcquireWithIntent(key, ttl, *intent, deadline, std::move(done));
    } else {
      target_->Acquire(key, ttl, deadline, std::move(done));
    }
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    target_->Renew(key, ttl, deadline, std::move(done));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    target_->Release(key, deadline, std::move(done));
  }
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override {
    target_->AwaitRelease(key, std::move(done));
  }
  void AwaitLoss(const LeaseKey& key,
                 absl::AnyInvocable<void(absl::Status) &&> done) override {
    target_->AwaitLoss(key, std::move(done));
  }
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override {
    target_->Inspect(key, deadline, std::move(done));
  }
  std::vector<std::string> SafetyWarnings() const override {
    return target_->SafetyWarnings();
  }
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override {
    target_->ListHeld(prefix, deadline, std::move(done));
  }
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override {
    target_->BreakLease(key, token, deadline, std::move(done));
  }
  uint64_t Progress() const override { return target_->Progress(); }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    target_->FindHeld(prefix, count, deadline, std::move(done));
  }
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override {
    target_->ReadClock(key, deadline, std::move(done));
  }

  // Calls this object's Acquire, so an override of Acquire sees every request.
  // Acquire has no parameter for `intent`, so the wrapper remembers `intent`
  // until that call returns. If the override calls LockBackendWrapper::Acquire
  // within that time, the target receives the request as AcquireWithIntent,
  // with the same intent.
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override {
    const internal::CallHint<AcquireIntent>::Scope scope(&intent_, intent);
    Acquire(key, ttl, deadline, std::move(done));
  }

 protected:
  LockBackend* target() const { return target_; }

  // Returns the intent of the running Acquire call if that call came through
  // AcquireWithIntent, and otherwise nullopt. Within one Acquire call, only the
  // first TakeIntent returns the intent. An override of Acquire needs
  // TakeIntent if the override calls the target directly, or saves the request
  // to forward it later.
  std::optional<AcquireIntent> TakeIntent() const { return intent_.Take(); }

 private:
  LockBackend* NextToAwaitReleases() override { return target_; }

  LockBackend* target_;
  // Carries the intent from AcquireWithIntent to TakeIntent.
  internal::CallHint<AcquireIntent> intent_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LOCK_BACKEND_WRAPPER_H_
