// SPDX-License-Identifier: Apache-2.0
//
// A participant's data as a TxnSource.

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/txn/audit/tally.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/source.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

namespace {

// Whether a marker is too old to belong to the transaction of `report`. That
// can happen because a coordinator with a restored log reuses ids. The branches
// of one transaction begin within its prepare_timeout, so a much older marker
// belongs to an earlier transaction. Ages are compared instead of times,
// because each database has its own clock.
bool PredatesABranch(absl::Duration marker_age, const TxnReport& report) {
  const absl::Duration margin =
      CoordinatorOptions().prepare_timeout + absl::Seconds(1);
  return report.decision != Decision::kCommit &&
         std::any_of(report.branches.begin(), report.branches.end(),
                     [&](const auto& entry) {
                       const std::optional<absl::Duration>& age =
                           entry.second.age;
                       return age.has_value() && marker_age > *age + margin;
                     });
}

class ResourceSource final : public TxnSource {
 public:
  explicit ResourceSource(std::shared_ptr<ResourceData> data)
      : data_(std::move(data)) {}

  absl::Status Read(TxnReports* reports) override {
    const auto prepared = data_->ListPrepared();
    if (!prepared.ok()) return prepared.status();
    prepared_.clear();
    for (const auto& [id, age, work] : *prepared) {
      prepared_.insert(id);
      (*reports)[id].is_unfinished = true;
      BranchReport& branch = (*reports)[id].branches[name()];
      branch.state = "prepared";
      branch.is_prepared = branch.is_in_data = true;
      branch.is_in_reach = data_->can_finish();
      branch.age = age;
      if (work.has_value()) branch.work = work;
    }
    return ReadHasMarkers();
  }

  // A marker of this transaction proves the commit, whatever a log says.
  absl::Status ReadDecision(const TxnId& id, TxnReport* report) override {
    const auto logged = report->branches.find(name());
    if (logged != report->branches.end())
      logged->second.has_markers = has_markers_;
    const bool is_expected =
        logged != report->branches.end() && logged->second.is_prepared;
    // A running participant may have prepared the branch since Read listed
    // them.
    if (is_expected && prepared_.count(id) == 0) {
      const auto prepared = data_->ListPrepared();
      if (!prepared.ok()) return prepared.status();
      for (const auto& branch : *prepared) prepared_.insert(branch.id);
    }
    if (prepared_.count(id) > 0) {
      BranchReport& branch = report->branches[name()];
      branch.is_prepared |= data_->can_finish();
      if (data_->can_finish() || !has_markers_) return absl::OkStatus();
      return data_->WithMarkers(
          /*may_write=*/false, [&](ParticipantMarkers& markers) {
            branch.lacks_marker =
                !MayHaveCommitted(id.number, markers.Of(id.coordinator));
            return absl::OkStatus();
          });
    }
    return data_->WithMarkers(
        /*may_write=*/false, [&](ParticipantMarkers& markers) {
          const auto marker = markers.FindMarker(id);
          if (!marker.has_value()) {
            if (is_expected) logged->second.state = BranchReport::kGone;
            return absl::OkStatus();
          }
          BranchReport& branch = report->branches[name()];
          if (marker->age && PredatesABranch(*marker->age, *report)) {
            branch.state = "committed an earlier one with this id";
            return absl::OkStatus();
          }
          report->has_marker = true;
          branch.state =
              marker->is_of_loss ? "lost, and accepted" : "committed";
          branch.is_doubted = is_expected;
          branch.is_prepared = branch.is_open_in_log = false;
          branch.decision = report->decision = Decision::kCommit;
          return absl::OkStatus();
        });
  }

  std::string name() const override { return data_->participant(); }
  std::string unread() const override { return data_->unread(); }
  ResourceData* data() override { return data_.get(); }
  bool Decides(const TxnId& /*id*/) const override { return false; }

  absl::Status Lock() override {
    return data_->can_finish() ? absl::OkStatus()
                               : data_->Finish({}, Decision::kAbort);
  }

  absl::Status Resolve(const TxnId& id, Decision decision) override {
    return prepared_.count(id) > 0 ? data_->Finish(id, decision)
                                   : absl::OkStatus();
  }

  // If only the participant can commit the branch, its marker is written now,
  // so that `trivet txn accept` does not count the commit as lost.
  absl::Status Conclude(const TxnId& id, Decision decision) override {
    if (data_->can_finish()) return Resolve(id, decision);
    if (decision == Decision::kAbort) return absl::OkStatus();
    return data_->WithMarkers(
        /*may_write=*/true, [&](ParticipantMarkers& markers) {
          markers.Of(id.coordinator)->AddMarker(id.number);
          return absl::OkStatus();
        });
  }

 private:
  absl::Status ReadHasMarkers() {
    const absl::StatusOr<Resource::Identity> identity = data_->Identify();
    if (!identity.ok()) return identity.status();
    return data_->WithMarkers(
        /*may_write=*/false, [&](ParticipantMarkers& markers) {
          has_markers_ =
              identity->epoch != 0 && markers.CoverTerm(identity->epoch);
          return absl::OkStatus();
        });
  }

  const std::shared_ptr<ResourceData> data_;
  std::set<TxnId> prepared_;
  bool has_markers_ = false;
};

}  // namespace

std::unique_ptr<TxnSource> NewResourceSource(
    std::shared_ptr<ResourceData> data) {
  return std::make_unique<ResourceSource>(std::move(data));
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
