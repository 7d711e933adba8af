// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/faulty_resource.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/testing/faults/own_faults.h"
#include "src/txn/audit/markers.h"
#include "src/txn/participant/branch_trace.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/resource_wrapper.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

absl::Status Failed() {
  return absl::UnavailableError("the resource has failed");
}

void PrepareIn(Resource* resource, const TxnId& id, Resource::KeyedWork request,
               absl::AnyInvocable<void(Vote) &&> done) {
  if (request.key.empty())
    return resource->Prepare(id, std::move(request.work), std::move(done));
  resource->PrepareOnce(id, std::move(request), std::move(done));
}

}  // namespace

// Wraps `done` to run later in a separate task. The process may crash before
// that task, when the resource has acted but the caller has no result yet.
template <typename T>
absl::AnyInvocable<void(T) &&> FaultyResource::Delayed(
    absl::AnyInvocable<void(T) &&> done) {
  const absl::Duration delay = internal::DrawDuration(
      host_, "resource answer", name_, host_->faults().sync_max);
  return
      [executor = executor_, delay, done = std::move(done)](T reply) mutable {
        executor->PostAt(
            executor->Now() + delay,
            [done = std::move(done), reply = std::move(reply)]() mutable {
              std::move(done)(std::move(reply));
            });
      };
}

// Lets an audit fail like ListPrepared.
class FaultyResource::FaultyMarkers final : public trivet::internal::Markers {
 public:
  FaultyMarkers(FaultyResource* owner, Markers* target)
      : owner_(*owner), target_(*target) {}

  void ExpectFence(Epoch epoch, std::vector<TxnId> waivers) override {
    target_.ExpectFence(epoch, std::move(waivers));
  }

  void Audit(const std::string& coordinator, AuditRequest request,
             AuditDone done) override {
    if (!owner_.host_->PassCrashPoint()) return;
    auto reply = owner_.Delayed(std::move(done));
    if (owner_.host_->Strikes("resource audit error", owner_.error_,
                              owner_.name_))
      return std::move(reply)(Failed());
    target_.Audit(coordinator, std::move(request), std::move(reply));
  }

  absl::StatusOr<trivet::internal::RepairAccess> OpenForRepair(
      const std::string& participant) override {
    return target_.OpenForRepair(participant);
  }

 private:
  FaultyResource& owner_;
  Markers& target_;
};

FaultyResource::FaultyResource(SimHost* host, std::string name,
                               Resource* resource, double error)
    : ResourceWrapper(resource),
      host_(host),
      executor_(host->executor()),
      name_(std::move(name)),
      error_(error) {
  TRIVET_INVARIANT(error >= 0 && error <= 1, "FaultyResource: error in 0..1");
  if (auto* const own = trivet::internal::ResourceAccess::MarkersOf(resource))
    markers_ = std::make_unique<FaultyMarkers>(this, own);
}

FaultyResource::~FaultyResource() = default;

trivet::internal::Markers* FaultyResource::markers() { return markers_.get(); }

absl::StatusOr<Resource::Identity> FaultyResource::Identify(
    const std::string& participant) {
  if (exposes_identity_) return target()->Identify(participant);
  return absl::UnimplementedError(
      "FaultyResource forwards Identify only after ExposeIdentity()");
}

void FaultyResource::ListPrepared(
    absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done) {
  if (!host_->PassCrashPoint()) return;
  auto reply = Delayed(std::move(done));
  if (host_->Strikes("resource list error", error_, name_)) {
    std::move(reply)(Failed());
    return;
  }
  target()->ListPrepared(std::move(reply));
}

void FaultyResource::FindKey(
    std::string key,
    absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>
        done) {
  if (!host_->PassCrashPoint()) return;
  target()->FindKey(std::move(key), Delayed(std::move(done)));
}

void FaultyResource::Prepare(const TxnId& id, std::string work,
                             absl::AnyInvocable<void(Vote) &&> done) {
  FaultyResource::PrepareOnce(
      id, {"", std::move(work), /*stores_refusal=*/false}, std::move(done));
}

void FaultyResource::PrepareOnce(const TxnId& id, KeyedWork request,
                                 absl::AnyInvocable<void(Vote) &&> done) {
  if (!host_->PassCrashPoint()) return;
  auto reply = Delayed(std::move(done));
  if (!host_->Strikes("resource refusal", error_, name_)) {
    PrepareIn(target(), id, std::move(request), std::move(reply));
    return;
  }
  // A no vote means that nothing stays prepared, even from before a crash, so
  // abort first. If the abort fails, forward the Prepare instead. That needs a
  // separate task, because this callback may run in the resource's destructor.
  target()->Apply(
      id, Decision::kAbort, /*work=*/"",
      [resource = target(), executor = executor_, id = id,
       trace = TraceOfBranch(id), request = std::move(request),
       reply = std::move(reply)](const absl::Status& aborted) mutable {
        if (aborted.ok()) {
          std::move(reply)(Vote{Vote::kNo, "the resource has failed"});
          return;
        }
        executor->PostAt(
            executor->Now(),
            [resource, id = std::move(id), trace = std::move(trace),
             request = std::move(request), reply = std::move(reply)]() mutable {
              const trivet::internal::BranchTrace traced(&id, &trace);
              PrepareIn(resource, id, std::move(request), std::move(reply));
            });
      });
}

void FaultyResource::Apply(const TxnId& id, Decision decision, std::string work,
                           absl::AnyInvocable<void(absl::Status) &&> done) {
  if (!host_->PassCrashPoint()) return;
  auto reply = Delayed(std::move(done));
  const bool is_done = host_->Draw("resource apply error", name_) % 2 != 0;
  if (!host_->Strikes("resource apply error", error_, name_)) {
    target()->Apply(id, decision, std::move(work), std::move(reply));
    return;
  }
  if (!is_done) {
    std::move(reply)(Failed());
    return;
  }
  target()->Apply(id, decision, std::move(work),
                  [reply = std::move(reply)](const absl::Status&) mutable {
                    std::move(reply)(Failed());
                  });
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
