// SPDX-License-Identifier: Apache-2.0
//
// MarkedResource: a resource with markers, whose data is a value that a test
// can copy and put back. It runs the audits of src/txn/audit/tally.h, for one
// coordinator.

#ifndef TRIVET_TESTS_SIM_MARKED_RESOURCE_H_
#define TRIVET_TESTS_SIM_MARKED_RESOURCE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/audit/markers.h"
#include "src/txn/audit/tally.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

struct MarkedData {
  struct Branch {
    std::string work;
    bool is_marked = false;
  };

  // REQUIRES: the branch is prepared.
  void Finish(TxnNumber number, Decision decision);

  std::map<TxnNumber, Branch> prepared;
  std::multiset<std::string> effects;  // The committed work.
  std::set<TxnNumber> markers;
  std::optional<internal::Tally> tally;
  Epoch epoch = 0;
  Epoch marked_epoch = 0;
};

class MarkedResource final : public Resource,
                             public internal::Markers,
                             public internal::MarkerTables {
 public:
  explicit MarkedResource(testing::Violations* violations)
      : violations_(violations) {}

  // Accepts the stored finding. Returns the number of commits that the data was
  // said to lack, less those that it has too many.
  int64_t Accept();

  absl::Status Fence(const std::string& participant, Epoch epoch) override;
  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override;
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override;
  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override;
  void Audit(
      const std::string& coordinator, AuditRequest request,
      absl::AnyInvocable<void(absl::StatusOr<AuditResult>) &&> done) override;
  absl::StatusOr<internal::RepairAccess> OpenForRepair(
      const std::string& /*participant*/) override {
    return absl::UnimplementedError("call Accept instead");
  }

  absl::Status status() const override { return absl::OkStatus(); }
  std::optional<internal::Tally> ReadTally() override { return data.tally; }
  void WriteTally(const internal::Tally& tally) override;
  std::vector<TxnNumber> ListBranches() override;
  int64_t CountMarkers(TxnNumber first, TxnNumber end,
                       const std::vector<TxnNumber>& except) override;
  bool HasMarker(TxnNumber number) override {
    return data.markers.count(number) > 0;
  }
  std::optional<TxnNumber> LastMarker() override;
  void AddMarker(TxnNumber number) override { data.markers.insert(number); }

  MarkedData data;
  bool offers_markers = true;  // To the next term.
  bool must_not_prepare = false;

 private:
  internal::Markers* markers() override { return this; }
  bool is_marking() const { return data.marked_epoch == epoch_; }
  absl::Status CheckEpoch() const;

  testing::Violations* const violations_;
  std::string coordinator_;
  Epoch epoch_ = 0;
};

}  // namespace sim
}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_MARKED_RESOURCE_H_
