// SPDX-License-Identifier: Apache-2.0
//
// FaultyResource: injects a simulation's faults into your own Resource. Create
// it inside a process of a SimHost:
//
//   MyResource mine;
//   FaultyResource resource(&host, "shard-a", &mine, /*error=*/0.05);
//   auto shard = Participant::Open(host.executor(), host.transport(), &log,
//                                  &resource, "shard-a", {});
//
// The constructor's argument `error` is the probability that a call fails. A
// failing Prepare votes no, and a failing ListPrepared or Apply reports
// kUnavailable. A failed Apply may or may not have taken effect. The Resource
// contract allows all these failures, so a participant must tolerate them.
// PrepareOnce fails like Prepare. The methods that take no `done` callback are
// forwarded without faults. Identify is forwarded only after a call of
// ExposeIdentity.
//
// The process may crash before and after your resource handles a call that
// takes a `done` callback. Each call of `done` is delayed by up to
// FaultOptions::sync_max.
//
// Thread safety: none. A Simulation is single-threaded.

#ifndef TRIVET_TESTING_FAULTY_RESOURCE_H_
#define TRIVET_TESTING_FAULTY_RESOURCE_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/testing/sim_host.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/resource_wrapper.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT FaultyResource : public ResourceWrapper {
 public:
  // The wrapper belongs to the current process of `host`. Does not own its
  // arguments; `resource` must live as long as the process. `name` appears in
  // the SimFault::id of each injected fault.
  // REQUIRES: `error` is in 0..1.
  FaultyResource(SimHost* host, std::string name, Resource* resource,
                 double error);
  ~FaultyResource() override;

  // Makes the wrapper forward Identify, which otherwise returns kUnimplemented.
  // After this call, open the participant with Participant::OpenAsync. If the
  // resource has an identity, Participant::Open blocks until it has written
  // that identity to the log, and a simulated process must not block.
  void ExposeIdentity() { exposes_identity_ = true; }

  absl::StatusOr<Identity> Identify(const std::string& participant) override;
  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override;
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override;
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override;
  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override;
  void FindKey(
      std::string key,
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>
          done) override;

 private:
  class FaultyMarkers;

  trivet::internal::Markers* markers() override;
  template <typename T>
  absl::AnyInvocable<void(T) &&> Delayed(absl::AnyInvocable<void(T) &&> done);

  SimHost* const host_;
  Executor* const executor_;
  const std::string name_;
  const double error_;
  bool exposes_identity_ = false;
  // Null if the wrapped resource has no markers.
  std::unique_ptr<FaultyMarkers> markers_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_FAULTY_RESOURCE_H_
