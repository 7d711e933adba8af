// SPDX-License-Identifier: Apache-2.0
//
// QuorumLockBackend: leases on a majority of independent backends, so that some
// of them may be down. For efficiency, not for correctness.
//
//   auto backend = QuorumLockBackend::Create(&executor, {&one, &two, &three});
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
//                      +--> member 1   granted --+
//   Acquire, Renew, ---+--> member 2   granted --+--> 2 of 3: granted
//   Release            +--> member 3   silent
//
// The algorithm is Redlock (S. Sanfilippo, "Distributed Locks with Redis").
// Every call goes to all N members at once, and is answered as soon as it is
// decided: a majority, N / 2 + 1, has agreed, or none can any more. So
// (N - 1) / 2 members may be dead or slow, and nobody waits for them.
//
//   so many refused that there is no majority    nullopt
//   a majority granted                           a grant, of the shortest ttl
//     only when that ttl had passed already      kUnavailable
//   too many failed, or the deadline came        kUnavailable: how many did
//
// A grant counts from the request, as each of the members' does. A repeated
// Acquire asks all members again; when it fails, what was granted before stays.
// Any other Acquire that is not granted is released on every member, also on
// those that answer later. So that such a release cannot end what is granted
// next, members know each attempt by a lease id of its own. A renewal needs a
// majority, and takes nothing on members that have lost the lease.
//
// What it cannot keep:
//   Exclusive   ends when members forget: one that loses its leases in a
//               restart must stay away for a ttl before it answers again.
//   Fenced      not at all: FenceStrength::kNone. Every token is 0, which every
//               FencingGate refuses. What must not be written by two needs one
//               backend with a fence.
//   A refusal   may also be of several who got in each other's way. Nobody
//               holds the lock then; ask again after a random while, as
//               LockClient does.
//
// Waiting is by polling, in no order. Traits() are the strictest of the
// members'. Errors besides the above: kInvalidArgument (a name or a ttl is out
// of bounds), kFailedPrecondition (in a forked child).
//
// Thread safety: thread-safe. Callbacks run inside the call, where a member
// answers, or on the executor, with no lock held; they may destroy the backend.

#ifndef TRIVET_ADAPTERS_QUORUM_QUORUM_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_QUORUM_QUORUM_LOCK_BACKEND_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {

class TRIVET_EXPORT QuorumLockBackend : public LockBackend {
 public:
  // Does not own its arguments, which must outlive it. The executor is for its
  // clock, by which deadlines are meant, and for one timer at a time.
  // kInvalidArgument: there is no executor; fewer than 3 members; one is
  // nullptr or there twice; or their Traits() leave no ttl or no name that all
  // of them take.
  static absl::StatusOr<std::unique_ptr<QuorumLockBackend>> Create(
      Executor* executor, std::vector<LockBackend*> members);

  // Answers what is unfinished with kUnavailable; what that asks for again too,
  // inside the call. When it has returned no member is called any more: what
  // one grants later is not released, and runs out by itself.
  ~QuorumLockBackend() override;

  LockBackendTraits Traits() const override;
  std::vector<std::string> SafetyWarnings() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;

 private:
  class Impl;
  explicit QuorumLockBackend(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_QUORUM_QUORUM_LOCK_BACKEND_H_
