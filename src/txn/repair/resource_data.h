// SPDX-License-Identifier: Apache-2.0
//
// ResourceData: the data of one participant, as a repair sees it. trivet's own
// resources return it from Resource::OpenForRepair. Each call blocks, and needs
// neither a fence nor a running executor. No call deposes the participant.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REPAIR_RESOURCE_DATA_H_
#define TRIVET_SRC_TXN_REPAIR_RESOURCE_DATA_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/txn/audit/tally.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The markers and tallies of one participant, within one transaction.
class ParticipantMarkers {
 public:
  struct Marker {
    std::optional<absl::Duration> age;  // By the clock of the data.
    bool is_of_loss = false;            // See AddMarkerOfLoss.
  };

  virtual std::vector<std::string> Coordinators() = 0;  // Those with a tally.

  // Whether the term `epoch`, which is the last one, has written markers. True
  // for 0.
  virtual bool CoverTerm(Epoch epoch) = 0;

  // The result is valid until the next call of Of or FindMarker.
  virtual MarkerTables* Of(const std::string& coordinator) = 0;

  virtual std::optional<Marker> FindMarker(const TxnId& id) {
    if (!Of(id.coordinator)->HasMarker(id.number)) return std::nullopt;
    return Marker();
  }

  // For Resource::FenceWithMarkers, before the new epoch is stored. If the term
  // `previous` has written no markers, the counts of commits start again. That
  // would erase the evidence of a stored loss, so such a loss is returned.
  absl::Status FollowTerm(Epoch previous, const std::vector<TxnId>& waivers,
                          const char* own_remedy = nullptr) {
    const std::vector<std::string> coordinators = Coordinators();
    for (const std::string& name : coordinators) {
      absl::Status loss = CheckNoStoredLoss(name, Of(name), own_remedy);
      if (absl::IsDataLoss(loss)) return loss;
    }
    if (CoverTerm(previous)) return absl::OkStatus();
    for (const std::string& name : coordinators) Waive({}, Of(name));
    for (const TxnId& end : waivers) Waive(end.number, Of(end.coordinator));
    return absl::OkStatus();
  }

 protected:
  ~ParticipantMarkers() = default;
};

class ResourceData {
 public:
  struct Branch {
    TxnId id;
    std::optional<absl::Duration> age;
    std::optional<std::string> work;
  };

  virtual ~ResourceData() = default;

  virtual const std::string& participant() const = 0;
  virtual std::string place() const = 0;  // For people.

  // What this user may not read, if that can hide a loss.
  virtual std::string unread() const { return ""; }

  // Without an id if the participant has no row, or this user may not read it.
  virtual absl::StatusOr<Resource::Identity> Identify() = 0;

  virtual absl::StatusOr<std::vector<Branch>> ListPrepared() = 0;

  // Calls `use` within one transaction, unless the data has no markers that
  // this user may read. If `use` returns OK, its writes are then durable.
  virtual absl::Status WithMarkers(
      bool may_write,
      absl::FunctionRef<absl::Status(ParticipantMarkers&)> use) = 0;

  // Describes a loss that neither Identify nor WithMarkers shows, or returns
  // "". Also accepts it, if `accept` is true.
  virtual absl::StatusOr<std::string> ReviewOtherLoss(bool /*accept*/) {
    return std::string();
  }

  // False if only the participant's own functions can finish a branch. A
  // repair then logs the decision, and adds the marker of a commit at once. So
  // Apply must commit a prepared branch even if that has a marker.
  virtual bool can_finish() const { return false; }
  virtual absl::Status Finish(const TxnId& /*id*/, Decision /*decision*/) {
    return absl::FailedPreconditionError(
        "only the participant can finish a branch in " + place());
  }

  // Whether no other participant can use the data, and how to allow that.
  virtual bool is_exclusive() const { return false; }
  virtual absl::Status Release() { return absl::OkStatus(); }

  // For the data of an embed::Host, whose peers also coordinate: whether the
  // Host may send messages to `node`, and how to end that.
  virtual absl::StatusOr<bool> SendsTo(const std::string& /*node*/) {
    return false;
  }
  virtual absl::Status StopSendingTo(const std::string& /*node*/) {
    return absl::OkStatus();
  }
};

using ResourceDataList = std::vector<std::unique_ptr<ResourceData>>;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_RESOURCE_DATA_H_
