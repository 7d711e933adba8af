// SPDX-License-Identifier: Apache-2.0

#include "src/txn/audit/markers.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Markers::ExpectFence(Epoch epoch, std::vector<TxnId> waivers) {
  const MutexLock lock(&fence_mu_);
  expected_epoch_ = epoch;
  waivers_ = std::move(waivers);
}

std::optional<std::vector<TxnId>> Markers::TakeWaivers(Epoch epoch) {
  const MutexLock lock(&fence_mu_);
  if (epoch != expected_epoch_) return std::nullopt;
  return std::exchange(waivers_, std::nullopt);
}

absl::Status ResourceAccess::FenceWithMarkers(Resource* resource,
                                              const std::string& participant,
                                              Epoch epoch,
                                              std::vector<TxnId> waivers) {
  Markers* const markers = MarkersOf(resource);
  if (markers == nullptr)
    return absl::UnimplementedError("the resource has no markers");
  markers->ExpectFence(epoch, std::move(waivers));
  return resource->Fence(participant, epoch);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
