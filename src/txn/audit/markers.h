// SPDX-License-Identifier: Apache-2.0
//
// Markers: the side of a resource that lets a participant notice a lost commit.
// trivet's own resources return it from the private Resource::markers, and
// follow the rules under "Markers and audits" in src/txn/DESIGN.md.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_AUDIT_MARKERS_H_
#define TRIVET_SRC_TXN_AUDIT_MARKERS_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ResourceData;
using RepairAccess = std::shared_ptr<ResourceData>;

class TRIVET_EXPORT Markers {
 public:
  using AuditDone = absl::AnyInvocable<void(absl::StatusOr<AuditResult>) &&>;

  virtual ~Markers() = default;

  // Makes the next Resource::Fence turn markers on, if it has this `epoch`.
  // That Fence fails with kUnimplemented if the resource cannot keep markers.
  // It fails with kDataLoss if Audit has found a lost commit, and no operator
  // has accepted that loss yet.
  //
  // From that Fence on, each branch commits a marker with its id together with
  // its changes. Apply then commits a prepared branch even if `work` is empty.
  // It fails with kDataLoss if it is asked to commit an id that has neither a
  // prepared branch nor a marker.
  //
  // If the participant's previous process wrote no markers, Audit must skip the
  // earlier branches, because their commits would seem lost. For each id in
  // `waivers`, it then skips all branches that have the same coordinator and a
  // lower transaction number.
  virtual void ExpectFence(Epoch epoch, std::vector<TxnId> waivers);

  // Compares the markers with the coordinator's count of commits (see audit.h),
  // and durably stores any difference that it finds. Calls for one coordinator
  // never overlap. Like Resource::ListPrepared, this method must not block, and
  // fails with kAborted after another process has fenced a larger epoch.
  virtual void Audit(const std::string& coordinator, AuditRequest request,
                     AuditDone done) = 0;

  // Gives the functions of repair.h access to the data. This method may block.
  virtual absl::StatusOr<RepairAccess> OpenForRepair(
      const std::string& participant) = 0;

 protected:
  // For Resource::Fence: returns the waivers of ExpectFence, or nullopt if the
  // term with this epoch keeps no markers.
  std::optional<std::vector<TxnId>> TakeWaivers(Epoch epoch);

 private:
  Mutex fence_mu_;
  Epoch expected_epoch_ ABSL_GUARDED_BY(fence_mu_) = 0;
  std::optional<std::vector<TxnId>> waivers_ ABSL_GUARDED_BY(fence_mu_);
};

// Gives trivet access to the private members of a Resource.
struct TRIVET_EXPORT ResourceAccess {
  // Returns null if the resource has no markers, or if a wrapper hides them.
  static Markers* MarkersOf(Resource* resource) { return resource->markers(); }

  // Calls Markers::ExpectFence, and then the ordinary Resource::Fence, which a
  // wrapper therefore sees. Returns kUnimplemented if there are no markers.
  static absl::Status FenceWithMarkers(Resource* resource,
                                       const std::string& participant,
                                       Epoch epoch, std::vector<TxnId> waivers);

  // A resource announces its markers in its identity too, because every wrapper
  // forwards that. So a participant notices a wrapper that hides the markers.
  static void AnnounceMarkers(Resource::Identity* identity) {
    identity->has_markers_ = true;
  }
  static bool AnnouncesMarkers(const Resource::Identity& identity) {
    return identity.has_markers_;
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_MARKERS_H_
