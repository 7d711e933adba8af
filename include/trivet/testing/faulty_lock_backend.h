// SPDX-License-Identifier: Apache-2.0
//
// FaultyLockBackend: injects a simulation's faults between a client and your
// own LockBackend. The backend runs in the client's process:
//
//   MyLockBackend mine;
//   FaultyLockBackend backend(&host, "locks", &mine);
//   auto client = LockClient::Create(host.executor(), &backend, "host-7", {});
//
// Requests and replies are delayed or lost according to FaultOptions. A call
// with no reply fails with kUnavailable after FaultOptions::call_timeout. If
// only the reply was lost, the request has taken effect. Before each renewal,
// the wrapper ends the lease with the probability FaultOptions::lease_lost. The
// process may crash at every call.
//
// For a backend that runs on a separate host, use SimLockBackend.
//
// Thread safety: none. A Simulation is single-threaded.

#ifndef TRIVET_TESTING_FAULTY_LOCK_BACKEND_H_
#define TRIVET_TESTING_FAULTY_LOCK_BACKEND_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
class PendingCalls;
}  // namespace internal

namespace testing {

class TRIVET_EXPORT FaultyLockBackend : public LockBackendWrapper {
 public:
  // The wrapper belongs to the current process of `host`. Does not own its
  // arguments; `backend` must live as long as the process. `name` appears in
  // the SimFault::id of each injected fault.
  FaultyLockBackend(SimHost* host, std::string name, LockBackend* backend);

  // Completes all pending calls with kUnavailable.
  ~FaultyLockBackend() override;

  LockBackendTraits Traits() const override;
  std::vector<std::string> SafetyWarnings() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override;
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override;
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override;
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override;
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override;
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override;

 private:
  // Returns null, and not the wrapped backend as other wrappers do. Otherwise
  // the wrapped backend's destructor would block until the Release calls of
  // this wrapper's clients are answered. A simulation has only one thread,
  // which must not block.
  LockBackend* NextToAwaitReleases() override { return nullptr; }

  template <typename T, typename Send>
  void Call(const LeaseKey& key, Done<T> done, Send send);

  SimHost* const host_;
  Executor* const executor_;
  const std::string name_;
  const std::shared_ptr<internal::PendingCalls> pending_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_FAULTY_LOCK_BACKEND_H_
