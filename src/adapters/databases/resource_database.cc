// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/databases/resource_database.h"

#include <memory>
#include <optional>
#include <string>
#include <typeinfo>  // IWYU pragma: keep
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/resource_calls.h"
#include "src/parts/databases/retry_cause.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

template <typename T>
T AwaitResource(const internal::ResourceCalls& calls,
                const internal::PendingResult<T>& pending) {
  if (std::optional<T> result = pending.Wait(calls.timeout()))
    return *std::move(result);
  return internal::NoAnswerFromResource(calls.timeout());
}

}  // namespace

// The resource's part of one transaction.
class ResourceDatabase::Part final : public DatabaseBranch {
 public:
  Part(internal::ResourceCalls* calls, std::string work)
      : calls_(*calls), work_(std::move(work)) {}

  void StartPrepare(const TxnId& id) override {
    id_ = id;
    calls_.Prepare(id, work_, vote_.Callback());
  }
  absl::StatusOr<std::string> AwaitPrepare() override {
    const absl::StatusOr<Vote> vote = AwaitResource(calls_, vote_);
    if (!vote.ok()) return vote.status();
    if (vote->kind == Vote::kNo) return ErrorOf(*vote);
    return vote->kind == Vote::kYes ? internal::ResourceCalls::ReceiptOf(work_)
                                    : "";
  }
  void StartFinish(Decision decision) override {
    calls_.Apply(id_, decision, work_, applied_.Callback());
  }
  absl::Status AwaitFinish() override {
    return AwaitResource(calls_, applied_);
  }

 private:
  // A no vote that names neither a refusal nor an obstacle may leave the branch
  // prepared. The transaction then gets an abort row, so that recovery can roll
  // the branch back even after this process has ended its span.
  static absl::Status ErrorOf(const Vote& no) {
    absl::Status error = absl::AbortedError(no.reason);
    if (no.is_refusal)
      error = internal::WithRefusalCode(std::move(error), no.refusal_code);
    if (!no.is_refusal) error.SetPayload(internal::kNoRefusalPayload, {});
    if (!no.is_refusal && no.obstacle == Vote::kOverload)
      error.SetPayload(internal::kOverloadPayload, {});
    const bool is_certain = no.is_refusal || no.obstacle != Vote::kNoObstacle;
    return is_certain ? internal::NeverPrepared(std::move(error)) : error;
  }

  internal::ResourceCalls& calls_;
  const std::string work_;
  TxnId id_;
  internal::PendingResult<absl::StatusOr<Vote>> vote_;
  internal::PendingResult<absl::Status> applied_;
};

ResourceDatabase::ResourceDatabase(const std::string& name, Resource* resource,
                                   absl::Duration timeout)
    : id_(internal::kResourceIdPrefix + name),
      calls_(std::make_shared<internal::ResourceCalls>(resource, timeout)) {}

absl::Status ResourceDatabase::AllowInLog(absl::Status error) {
  return internal::Loggable(std::move(error));
}

// Returns null for a subclass. A subclass may override Finish or ListPrepared,
// so recovery must call those methods instead of ResourceCalls. Only the
// addresses of the type_info objects are compared, because a subclass that was
// compiled without RTTI has none to read.
internal::ResourceCalls* ResourceDatabase::InternalResourceCalls() {
#ifdef __cpp_rtti
  if (&typeid(*this) != &typeid(ResourceDatabase)) return nullptr;
#endif
  return calls_.get();
}

absl::Status ResourceDatabase::EnsureId() {
  return internal::WithContext(id_, calls_->resource().JoinDatabases(id_));
}

absl::Status ResourceDatabase::Add(std::string work, DatabaseTransaction* txn) {
  return txn->Join(
      this, [&]() -> absl::StatusOr<std::unique_ptr<DatabaseBranch>> {
        absl::Status valid = internal::CheckSize("work", work, 0, kWorkSizeMax);
        if (!valid.ok()) return valid;
        return std::make_unique<Part>(calls_.get(), std::move(work));
      });
}

absl::StatusOr<std::vector<Database::PreparedBranch>>
ResourceDatabase::ListPrepared() {
  const internal::PendingResult<internal::ResourceCalls::Branches> pending;
  calls_->ListPrepared(pending.Callback());
  return AwaitResource(*calls_, pending);
}

absl::Status ResourceDatabase::Finish(const TxnId& txn, Decision decision,
                                      const std::string& receipt) {
  const internal::PendingResult<absl::Status> pending;
  calls_->Finish(txn, decision, receipt, pending.Callback());
  return AwaitResource(*calls_, pending);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
