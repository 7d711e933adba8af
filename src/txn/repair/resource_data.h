// SPDX-License-Identifier: Apache-2.0
//
// ResourceData: the data of one participant, as a repair sees it. trivet's own
// resources return it from Markers::OpenForRepair. Each call blocks, and needs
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
    // The marker's age, measured by the database's clock.
    std::optional<absl::Duration> age;
    bool is_of_loss = false;  // True if AddMarkerOfLoss has added the marker.
  };

  // Returns the coordinators that have a tally.
  virtual std::vector<std::string> Coordinators() = 0;

  // Whether the participant's last term, whose epoch is `epoch`, ran with
  // markers. Returns true for epoch 0, when there has been no term yet.
  virtual bool CoverTerm(Epoch epoch) = 0;

  // The result is valid until the next call of Of or FindMarker.
  virtual MarkerTables* Of(const std::string& coordinator) = 0;

  virtual std::optional<Marker> FindMarker(const TxnId& id) {
    if (!Of(id.coordinator)->HasMarker(id.number)) return std::nullopt;
    return Marker();
  }

  // A Fence with markers calls this before it stores the new epoch. If
  // the term `previous` ran without markers, the counts of commits are reset. A
  // reset would erase the evidence of a loss that an audit has stored, so this
  // method first checks for such a loss, and returns it as an error.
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
  // Describes where the data is, for use in messages.
  virtual std::string place() const = 0;

  // Describes any data that could reveal a loss but could not be read, for
  // example for lack of permission. Returns "" if there is none.
  virtual std::string unread() const { return ""; }

  // The identity's id is empty if the data has no row for the participant, or
  // if the database user may not read that row.
  virtual absl::StatusOr<Resource::Identity> Identify() = 0;

  virtual absl::StatusOr<std::vector<Branch>> ListPrepared() = 0;

  // Calls `use` within one transaction. If `use` returns OK, its writes are
  // durable on return. Does not call `use` if the data has no markers, or if
  // the database user may not read them.
  virtual absl::Status WithMarkers(
      bool may_write,
      absl::FunctionRef<absl::Status(ParticipantMarkers&)> use) = 0;

  // Describes a loss that neither Identify nor WithMarkers shows, or returns
  // "". Also accepts it, if `accept` is true.
  virtual absl::StatusOr<std::string> ReviewOtherLoss(bool /*accept*/) {
    return std::string();
  }

  // Whether Finish can commit or abort a branch without the participant. If
  // not, a repair writes the decision to the participant's log, and adds the
  // marker of a commit at once. The resource's Apply must therefore commit a
  // prepared branch even if the branch already has a marker.
  virtual bool can_finish() const { return false; }
  virtual absl::Status Finish(const TxnId& /*id*/, Decision /*decision*/) {
    return absl::FailedPreconditionError(
        "only the participant can finish a branch in " + place());
  }

  // is_exclusive returns whether the data is reserved for this participant, so
  // that no other participant can use it. Release ends that reservation.
  virtual bool is_exclusive() const { return false; }
  virtual absl::Status Release() { return absl::OkStatus(); }

  // These two methods are for the data of an embed::Host, whose peers are also
  // coordinators. SendsTo returns whether the Host may still send messages to
  // `node`, and StopSendingTo makes it stop.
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
