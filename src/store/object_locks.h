// SPDX-License-Identifier: Apache-2.0
//
// The VersionedStore and the LockBackend of an HTTP store, both built on the
// store's ObjectSession.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_OBJECT_LOCKS_H_
#define TRIVET_SRC_STORE_OBJECT_LOCKS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/io/http_client.h"
#include "src/lock/backend_checks.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/lease_timing.h"
#include "src/store/lane_registers.h"
#include "src/store/lanes.h"
#include "src/store/lease_registers.h"
#include "src/store/object_session.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using ObjectLanes = Lanes<ObjectSession>;

template <typename Store>
using ObjectRegisters = LaneRegisters<Store, ObjectSession>;

struct ObjectStore {
  std::shared_ptr<ObjectLanes> lanes;
  std::shared_ptr<const HttpTarget> target;
};

// Each lane gets a `Session` that is constructed from `settings`.
template <typename Session, typename Settings>
ObjectStore MakeObjectStore(const Settings& settings) {
  return {MakeForkSafe<ObjectLanes>(
              size_t{8}, settings.options.answer_timeout,
              [settings] { return std::make_unique<Session>(settings); },
              /*spares=*/size_t{4}),
          settings.target};
}

// `Backend` derives from LockBackend.
template <typename Backend>
class ObjectLocks final : public Backend {
 public:
  using GrantDone = LockBackend::Done<std::optional<LeaseGrant>>;

  ObjectLocks(Executor* executor, const ObjectStore& store)
      : lanes_(*store.lanes),
        target_(*store.target),
        registers_(store.lanes),
        owner_(MakeForkSafe<Leases>(executor, &registers_)) {}

  ~ObjectLocks() override {
    this->ShutDownClients();
    this->AwaitLastReleases();
  }

  LockBackendTraits Traits() const override { return leases_.Traits(); }

  uint64_t Progress() const override { return lanes_.progress(); }

  std::vector<std::string> SafetyWarnings() const override {
    if (!target_.has_wrong_date) return {};
    return {target_.name +
            ": the Date of replies is wrong or cannot be checked, so only a "
            "caller that waits can take a dead holder's lock; correct the "
            "proxy's clock, and on Kubernetes allow dry runs"};
  }

  // The methods below check for a fork before they use `leases_`, because its
  // mutex may stay locked for ever in a forked child.
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               GrantDone done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    leases_.Acquire(key, ttl, deadline, std::move(done));
  }

  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             GrantDone done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    std::string name = CasRegisterKey(key.lock);
    registers_.BeginRenewal(name, RenewalTimeoutFor(key.lock, ttl));
    leases_.Renew(key, ttl, deadline,
                  [this, name = std::move(name), done = std::move(done)](
                      absl::StatusOr<std::optional<LeaseGrant>> reply) mutable {
                    registers_.EndRenewal(name);
                    std::move(done)(std::move(reply));
                  });
  }

  void Release(const LeaseKey& key, MonotonicTime deadline,
               LockBackend::Done<bool> done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    ++lanes_.signals().releases;
    leases_.Release(
        key, deadline,
        [this, done = std::move(done)](absl::StatusOr<bool> reply) mutable {
          --lanes_.signals().releases;
          std::move(done)(std::move(reply));
        });
  }

  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               LockBackend::Done<std::optional<LeaseHolder>> done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    leases_.Inspect(key, deadline, std::move(done));
  }

  void ListHeld(const std::string& prefix, MonotonicTime,
                LockBackend::Done<std::vector<HeldLease>> done) override {
    lanes_.AddSlow(
        [prefix](ObjectSession& session) { return session.ListHeld(prefix); },
        std::move(done));
  }

  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline,
                  LockBackend::Done<bool> done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    leases_.BreakLease(key, token, deadline, std::move(done));
  }

  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                LockBackend::Done<std::vector<int>> done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    leases_.FindHeld(prefix, count, deadline, std::move(done));
  }

  void ReadClock(const LeaseKey& key, MonotonicTime,
                 LockBackend::Done<absl::Time> done) override {
    if (lanes_.IsForked()) return std::move(done)(lanes_.CheckNotForked());
    registers_.ReadClock(CasRegisterKey(key.lock), std::move(done));
  }

 private:
  class Leases final : public CasLockBackend {
   public:
    using CasLockBackend::CasLockBackend;

    LockBackendTraits Traits() const override {
      LockBackendTraits traits = CasLockBackend::Traits();
      traits.ttl_min = absl::Seconds(1);
      traits.ttl_max = kStoreTtlMax;
      return traits;
    }
  };

  ObjectLanes& lanes_;
  const HttpTarget& target_;  // Owned by `lanes_`.
  LeaseRegisters registers_;
  const std::shared_ptr<Leases> owner_;
  // Callbacks that run while `owner_` is being destroyed use this reference,
  // because they must not access the shared_ptr then.
  Leases& leases_ = *owner_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_OBJECT_LOCKS_H_
