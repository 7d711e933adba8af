// SPDX-License-Identifier: Apache-2.0
//
// OwnLog: a LogStore that the host has passed to a function of repair.h.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REPAIR_OWN_LOG_H_
#define TRIVET_SRC_TXN_REPAIR_OWN_LOG_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/wait.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

// Calls `start` with a callback that takes a T, which is a Status or StatusOr,
// and waits for that callback. Returns the callback's argument, or after a
// timeout an error that names `call`.
template <typename T, typename Start>
T Await(const RepairOptions& options, const std::string& call, Start start) {
  const PendingResult<T> pending;
  start(pending.Callback());
  const auto began = std::chrono::steady_clock::now();
  std::optional<T> result =
      pending.Wait(options.poll ? absl::ZeroDuration() : options.timeout);
  for (bool is_late = !options.poll; !result && !is_late;) {
    is_late = absl::FromChrono(std::chrono::steady_clock::now() - began) >=
              options.timeout;
    options.poll();
    result = pending.Wait(absl::Milliseconds(1));
  }
  if (result) return *std::move(result);
  return absl::DeadlineExceededError(absl::StrCat(
      call, " has not completed within ", absl::FormatDuration(options.timeout),
      options.poll ? "; check that RepairOptions.poll runs its callback"
                   : "; if it completes on this thread's event loop, set "
                     "RepairOptions.poll or call from another thread",
      ". If it is only slow, raise RepairOptions.timeout"));
}

// An OwnLog claims its log only once, so a repair uses up one epoch, as an Open
// does. If a role opens the log meanwhile, the repair's next append fails with
// kAborted.
class OwnLog final : public StoredLog {
 public:
  // Does not own its arguments.
  OwnLog(const StoppedRole* role, const RepairOptions* options);

  // Claims the log, and checks that it is the role's.
  absl::Status Open();

  Epoch epoch() const { return epoch_; }
  // Returns the last LogOwner record, or an empty one if the log has none.
  LogOwner owner() const;

  // Fences the role's resource at epoch(), and writes the same LogOwner records
  // as Participant::Open does.
  absl::Status FenceResource(RoleIdentity* self);

  absl::Status Read() override { return absl::OkStatus(); }
  bool is_exclusive() const override { return true; }
  absl::Status CheckIsStopped() override { return absl::OkStatus(); }
  absl::Status Lock(const char* /*if_in_use*/) override {
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<LogStore*> TakeOver() override { return store_.get(); }

  const StoppedRole& role_;
  const std::unique_ptr<LogStore> store_;
};

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_OWN_LOG_H_
