// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/local_transactions.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/rows/row_locks.h"
#include "src/parts/embed/rows/row_session.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class LocalTransactions::Request final : public RowRequest {
 public:
  Request(LocalTransactions* calls, uint64_t id, LocalWork work)
      : calls_(calls),
        core_(calls->core_.get()),
        id_(id),
        work_(std::move(work)) {}

  bool Try() override {
    if (work_ == nullptr) {
      GiveUp(absl::InvalidArgumentError("the LocalWork is null"));
      return true;
    }
    if (!calls_->SetPhase(id_, Phase::kRunning)) return true;
    Edit edit = core_->journal().Begin();
    const TxnContext none;
    RowSession session(core_, &edit, &none, &rows);
    absl::StatusOr<std::string> result =
        session.Run(work_, absl::StatusCode::kInternal);
    const bool is_blocked = edit.ok() && core_->locks().IsBlocked(*this);
    const bool has_written =
        !is_blocked && result.ok() && core_->Commit(rows, &edit);
    calls_->SetPhase(id_, has_written ? Phase::kWritten : Phase::kUnchanged);
    if (is_blocked) return false;
    session.LogException();
    End(edit, std::move(result));
    return true;
  }

  void GiveUp(absl::Status why) override {
    Edit edit = core_->journal().Begin();
    End(edit, std::move(why));
  }

 private:
  void End(Edit& edit, absl::StatusOr<std::string> result) {
    core_->journal().End(
        edit, std::move(result),
        [calls = calls_, id = id_](absl::StatusOr<std::string> durable) {
          calls->Finish(id, std::move(durable));
        });
  }

  LocalTransactions* const calls_;
  Core* const core_;
  const uint64_t id_;
  const LocalWork work_;
};

void LocalTransactions::Start(LocalWork work, absl::Duration timeout,
                              LocalDone done) {
  Call call = {core_->Now() + timeout, std::move(done)};
  if (is_closing_)
    return Answer(std::move(call), absl::CancelledError(Closing().message()));
  const internal::MutexLock lock(&mu_);
  auto request = std::make_unique<Request>(this, ++last_id_, std::move(work));
  request->owner = static_cast<const CoreUser*>(this);
  request->deadline = call.deadline;
  calls_[last_id_] = std::move(call);
  core_->journal().Post([this, waiting = std::move(request)]() mutable {
    core_->locks().Submit(std::move(waiting));
  });
}

void LocalTransactions::EndOverdue(const absl::Status& cause) {
  if (cause.ok()) {
    has_ended_overdue_ = false;
    return;
  }
  const MonotonicTime now = core_->Now();
  std::vector<Call> overdue;
  {
    const internal::MutexLock lock(&mu_);
    for (auto next = calls_.begin(); next != calls_.end();) {
      const auto it = next++;
      if (it->second.deadline > now || it->second.phase == Phase::kRunning)
        continue;
      overdue.push_back(std::move(it->second));
      calls_.erase(it);
    }
  }
  if (!overdue.empty()) has_ended_overdue_ = true;
  for (Call& call : overdue) Answer(std::move(call), cause);
}

bool LocalTransactions::SetPhase(uint64_t id, Phase phase) {
  const internal::MutexLock lock(&mu_);
  const auto found = calls_.find(id);
  if (found != calls_.end()) found->second.phase = phase;
  return found != calls_.end();
}

void LocalTransactions::Finish(uint64_t id,
                               absl::StatusOr<std::string> result) {
  Call call;
  {
    const internal::MutexLock lock(&mu_);
    if (auto entry = calls_.extract(id)) call = std::move(entry.mapped());
  }
  Answer(std::move(call), std::move(result));
}

void LocalTransactions::Answer(Call call, absl::StatusOr<std::string> result) {
  if (call.phase == Phase::kWritten && !result.ok()) {
    result = absl::UnknownError(absl::StrCat(
        "the transaction may still take effect: ", result.status().message()));
  }
  if (call.done != nullptr) std::move(call.done)(std::move(result));
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
