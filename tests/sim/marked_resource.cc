// SPDX-License-Identifier: Apache-2.0

#include "tests/sim/marked_resource.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/audit/tally.h"
#include "tests/mutants/mutant.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

void MarkedData::Finish(TxnNumber number, Decision decision) {
  const Branch branch = prepared.at(number);
  prepared.erase(number);
  if (decision == Decision::kAbort) return;
  effects.insert(branch.work);
  if (branch.is_marked) markers.insert(number);
}

int64_t MarkedResource::Accept() {
  const auto total = [this] {
    return data.tally.value_or(internal::Tally()).count.value_or(0) +
           static_cast<int64_t>(data.markers.size());
  };
  const int64_t before = total();
  const std::string finding = ReviewFinding(coordinator_, "", this).value();
  ReviewFinding(coordinator_, finding, this).IgnoreError();
  must_not_prepare = false;
  return total() - before;
}

absl::Status MarkedResource::CheckEpoch() const {
  return data.epoch == epoch_ ? absl::OkStatus() : absl::AbortedError("fenced");
}

absl::Status MarkedResource::Fence(const std::string& /*participant*/,
                                   Epoch epoch) {
  const std::optional<std::vector<TxnId>> waivers = TakeWaivers(epoch);
  if (waivers.has_value() && !offers_markers)
    return absl::UnimplementedError("no markers");
  if (epoch <= data.epoch) return absl::AbortedError("fenced");
  const bool had_markers = data.epoch == data.marked_epoch;
  data.epoch = epoch_ = epoch;
  if (!waivers.has_value()) return absl::OkStatus();
  data.marked_epoch = epoch;
  for (const TxnId& end : *waivers) {
    if (!had_markers) Waive(end.number, this);
  }
  return absl::OkStatus();
}

void MarkedResource::ListPrepared(
    absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done) {
  if (!CheckEpoch().ok()) return std::move(done)(CheckEpoch());
  std::vector<TxnId> ids;
  for (const TxnNumber number : ListBranches())
    ids.push_back({coordinator_, number});
  std::move(done)(std::move(ids));
}

void MarkedResource::Prepare(const TxnId& id, std::string work,
                             absl::AnyInvocable<void(Vote) &&> done) {
  coordinator_ = id.coordinator;
  if (!CheckEpoch().ok()) return std::move(done)(Vote::kNo);
  if (must_not_prepare)
    violations_->Add("Unguarded",
                     id.ToString() + " is prepared on data that has gone back");
  if (is_marking() && MayHaveCommitted(id.number, this) &&
      !TRIVET_MUTANT(prepare_ignores_marker))
    return std::move(done)(Vote::kNo);
  data.prepared[id.number] = {std::move(work), is_marking()};
  std::move(done)(Vote::kYes);
}

void MarkedResource::Apply(const TxnId& id, Decision decision,
                           std::string /*work*/,
                           absl::AnyInvocable<void(absl::Status) &&> done) {
  absl::Status status = CheckEpoch();
  if (status.ok() && data.prepared.count(id.number) > 0) {
    data.Finish(id.number, decision);
  } else if (status.ok() && decision == Decision::kCommit && is_marking()) {
    status = CheckCommitted(id.number, this);
    if (status.ok() && !HasMarker(id.number) &&
        data.tally.value_or(internal::Tally()).horizon <= id.number)
      violations_->Add("Silent",
                       id.ToString() + " is gone, and counts as applied");
  }
  std::move(done)(std::move(status));
}

void MarkedResource::Audit(
    const std::string& coordinator, AuditRequest request,
    absl::AnyInvocable<void(absl::StatusOr<AuditResult>) &&> done) {
  coordinator_ = coordinator;
  if (!CheckEpoch().ok()) return std::move(done)(CheckEpoch());
  std::move(done)(RunAudit(coordinator, request, this));
}

// Markers expire as early as they may.
void MarkedResource::WriteTally(const internal::Tally& tally) {
  data.tally = tally;
  data.markers.erase(data.markers.begin(),
                     data.markers.lower_bound(tally.horizon));
}

std::vector<TxnNumber> MarkedResource::ListBranches() {
  std::vector<TxnNumber> numbers;
  numbers.reserve(data.prepared.size());
  for (const auto& [number, branch] : data.prepared) numbers.push_back(number);
  return numbers;
}

int64_t MarkedResource::CountMarkers(TxnNumber first, TxnNumber end,
                                     const std::vector<TxnNumber>& except) {
  return std::count_if(
      data.markers.begin(), data.markers.end(), [&](TxnNumber number) {
        return number >= first && number < end &&
               std::find(except.begin(), except.end(), number) == except.end();
      });
}

std::optional<TxnNumber> MarkedResource::LastMarker() {
  if (data.markers.empty()) return std::nullopt;
  return *data.markers.rbegin();
}

}  // namespace sim
}  // namespace trivet
