// SPDX-License-Identifier: Apache-2.0
//
// ResourceProbe: notices when an elected participant cannot reach its resource,
// such as its database. The participant can then report the failure, and let
// another process take over. A *probe* is a request that only tests whether the
// resource answers.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_ROLES_RESOURCE_PROBE_H_
#define TRIVET_SRC_PARTS_ROLES_RESOURCE_PROBE_H_

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ResourceProbe {
 public:
  // Probes the resource three times per `patience`, and calls `on_answer` on
  // any thread whenever the resource answers a probe. If `resource` is null,
  // Poll always returns OK.
  ResourceProbe(Resource* resource, absl::Duration patience, MonotonicTime now,
                std::function<void()> on_answer)
      : resource_(resource),
        patience_(patience),
        on_answer_(std::move(on_answer)),
        asked_(now),
        answered_(now) {}

  // Sends a probe if one is due, or collects the answer to the pending probe.
  // Call Poll after each call of `on_answer`, and at the time that NextPoll
  // returns. Returns the error of the latest failed probe, unless a probe has
  // succeeded since that error.
  absl::Status Poll(MonotonicTime now) {
    const bool is_due = resource_ != nullptr && now - asked_ >= patience_ / 3;
    if (!answer_.has_value()) {
      if (is_due) Ask(now);
    } else if (const auto status = answer_->Wait(absl::ZeroDuration())) {
      answer_.reset();
      trouble_ = *status;
      if (trouble_.ok()) answered_ = now;
    } else if (is_due) {
      trouble_.Update(absl::UnavailableError(
          "it does not answer in time, so it is down or overloaded"));
    }
    return WithContext("its resource", trouble_);
  }

  MonotonicTime NextPoll() const {
    if (resource_ == nullptr) return MonotonicTime::InfiniteFuture();
    const MonotonicTime due = asked_ + patience_ / 3;
    if (trouble_.ok()) return due;
    const MonotonicTime give_up_at = answered_ + patience_;
    return answer_.has_value() ? give_up_at : std::min(due, give_up_at);
  }

  MonotonicTime answered() const { return answered_; }

 private:
  // ListPrepared serves as the probe for two reasons. It changes no
  // transaction, and it uses the resource's own connections, which are the ones
  // to be tested.
  void Ask(MonotonicTime now) {
    asked_ = now;
    resource_->ListPrepared(
        [done = answer_.emplace().Callback(),
         tell = on_answer_](const absl::StatusOr<std::vector<TxnId>>& ids) {
          // Every error becomes kUnavailable. The error is reported as the
          // participant's health, where kDataLoss would wrongly mean that the
          // participant has stopped for good.
          done(ids.ok() ? absl::OkStatus()
                        : absl::UnavailableError(ids.status().message()));
          tell();
        });
  }

  Resource* const resource_;
  const absl::Duration patience_;
  const std::function<void()> on_answer_;
  MonotonicTime asked_;
  MonotonicTime answered_;
  std::optional<PendingResult<absl::Status>> answer_;
  absl::Status trouble_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_RESOURCE_PROBE_H_
