// SPDX-License-Identifier: Apache-2.0

#include "src/embed/local_transactions.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/thread/system_clock.h"
#include "src/embed/core.h"
#include "src/embed/edit.h"
#include "src/embed/row_locks.h"
#include "src/embed/row_session.h"
#include "trivet/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

class LocalRequest final : public RowRequest {
 public:
  LocalRequest(Core* core, LocalWork work, LocalDone done)
      : core_(core), work_(std::move(work)), done_(std::move(done)) {}

  bool Try() override {
    if (work_ == nullptr) {
      GiveUp(absl::InvalidArgumentError("the LocalWork is null"));
      return true;
    }
    Edit edit = core_->journal().Begin();
    const TxnContext none;
    RowSession session(core_, &edit, &none, &rows);
    absl::StatusOr<std::string> result =
        session.Run(work_, absl::StatusCode::kInternal);
    if (edit.ok() && core_->locks().IsBlocked(*this)) return false;
    session.LogException();
    const bool has_written = result.ok() && WriteRows(rows, &edit);
    Answer(edit, std::move(result), has_written);
    return true;
  }

  void GiveUp(absl::Status why) override {
    Edit edit = core_->journal().Begin();
    Answer(edit, std::move(why), /*has_written=*/false);
  }

 private:
  void Answer(Edit& edit, absl::StatusOr<std::string> result,
              bool has_written) {
    core_->journal().End(edit, std::move(result),
                         [has_written, done = std::move(done_)](
                             absl::StatusOr<std::string> durable) mutable {
                           if (has_written && !durable.ok()) {
                             durable = absl::UnknownError(absl::StrCat(
                                 "the transaction may still take effect: ",
                                 durable.status().message()));
                           }
                           if (done != nullptr)
                             std::move(done)(std::move(durable));
                         });
  }

  Core* const core_;
  const LocalWork work_;
  LocalDone done_;
};

}  // namespace

void LocalTransactions::Start(LocalWork work, absl::Duration timeout,
                              LocalDone done) {
  if (is_closing_) {
    if (done != nullptr)
      std::move(done)(absl::CancelledError(Closing().message()));
    return;
  }
  auto request = std::make_unique<LocalRequest>(core_.get(), std::move(work),
                                                std::move(done));
  request->owner = static_cast<const CoreUser*>(this);
  request->deadline = internal::SystemNow() + timeout;
  core_->journal().Post([this, waiting = std::move(request)]() mutable {
    core_->locks().Submit(std::move(waiting));
  });
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
