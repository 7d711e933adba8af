// SPDX-License-Identifier: Apache-2.0
//
// SimLockBackend: calls a LockBackend on another simulated host over the
// network.
//
//   SimHost& server = sim.AddHost("locks");
//   MemoryLockBackend leases(server.executor());   // on the server's clock
//   // and in a process on another host:
//   SimLockBackend backend(&host, "locks", &leases);
//   auto client = LockClient::Create(host.executor(), &backend, "host-7", {});
//
// Requests and replies may be delayed or lost. If only the reply is lost, the
// request has still taken effect. The class works with any LockBackend. It
// ignores the `deadline` arguments. Instead, a call without a reply fails with
// kUnavailable after FaultOptions::call_timeout. AwaitRelease() is the
// exception: it never times out.
//
// Thread safety: none, as in every Simulation.

#ifndef TRIVET_TESTING_SIM_LOCK_BACKEND_H_
#define TRIVET_TESTING_SIM_LOCK_BACKEND_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
class PendingCalls;
}  // namespace internal

namespace testing {

class TRIVET_EXPORT SimLockBackend : public LockBackend {
 public:
  // Forwards calls from `host` to `backend`, which runs on the host named
  // `service`. Does not own `host` or `backend`; both must outlive every
  // simulation event that uses them.
  SimLockBackend(SimHost* host, std::string service, LockBackend* backend);

  // Completes pending calls with kUnavailable and drops pending AwaitRelease()
  // callbacks.
  ~SimLockBackend() override;

  LockBackendTraits Traits() const override;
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
  template <typename T, typename Invoke>
  void Call(const LeaseKey& key, Done<T> done, Invoke invoke);

  SimHost* const host_;
  const std::string service_;
  LockBackend* const backend_;
  const std::shared_ptr<internal::PendingCalls> pending_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_SIM_LOCK_BACKEND_H_
