// SPDX-License-Identifier: Apache-2.0
//
// Hosts with wrong clocks run a job once per period.
//
// - Once: no period runs twice; with until_success, none runs after a success.
// - Skipped: a period is skipped only if another call may have used it up.
// - Interval: two runs of a job with an interval start that far apart.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/sim/history.h"
#include "tests/sim/modes_world.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace sim {
namespace {

class OnceWorld final : public ModesWorld {
 public:
  explicit OnceWorld(const HistoryOptions& options) : ModesWorld(options) {}

 private:
  void Contend(Process* process) override {
    if (has_interval_) return ContendWithInterval(process);
    const auto skew = static_cast<int64_t>(is_calm() ? 6 : Draw("skew", 7));
    const int64_t period = absl::ToInt64Seconds(sim().Elapsed()) + skew;
    ++open_calls_[period];
    process->client->LockOncePerAsync(
        "job", absl::Seconds(1), DrawTimeout(),
        [this, process, period, had_succeeded = succeeded_.count(period) > 0](
            absl::StatusOr<std::optional<Lease>> taken) {
          if (!GoesOn(*process, taken.status())) return;
          if (!taken.ok()) return Rest(process);
          std::optional<Lease>& lease = *taken;
          if (!lease.has_value()) return OnSkipped(process, period);
          process->lease = std::make_shared<Lease>(*std::move(lease));
          const bool is_first = ran_.insert(period).second;
          if (until_success_ ? had_succeeded : !is_first)
            violations().Add("Once", absl::StrCat("period ", period));
          Work(process, period);
        },
        {until_success_, absl::FromUnixSeconds(period)});
  }

  // All hosts have the right time, as with a store's clock.
  void ContendWithInterval(Process* process) {
    const absl::Duration called = sim().Elapsed();
    process->client->LockAtMostEveryAsync(
        "job", absl::Seconds(1), DrawTimeout(),
        [this, process, called](absl::StatusOr<std::optional<Lease>> taken) {
          if (!GoesOn(*process, taken.status())) return;
          std::optional<Lease> lease = std::move(taken).value_or(std::nullopt);
          if (!lease.has_value()) return Rest(process);
          process->lease = std::make_shared<Lease>(*std::move(lease));
          // Each run has started between its call and now. Clocks drift.
          if (sim().Elapsed() - std::min(called, last_called_) <
              absl::Milliseconds(500))
            violations().Add("Interval", absl::FormatDuration(called));
          last_called_ = called;
          Work(process, 0);
        },
        {false, absl::UnixEpoch() + called});
  }

  void OnSkipped(Process* process, int64_t period) {
    --open_calls_[period];
    if (until_success_ ? worked_.count(period) == 0 : open_calls_[period] == 0)
      violations().Add("Skipped", absl::StrCat("period ", period));
    Rest(process);
  }

  void Work(Process* process, int64_t period) {
    sim().Note(absl::StrCat(std::string(process->host->name()), " runs period ",
                            period));
    HadTurn(*process);
    process->After(UpTo(plan().lease.ttl / 4), [this, process, period] {
      if (Draw("fails", 3) == 0) return Rest(process);
      worked_.insert(period);
      process->lease->MarkDoneAsync(
          [this, process, period](const absl::Status& status) {
            if (!GoesOn(*process, status)) return;
            if (status.ok()) succeeded_.insert(period);
            Rest(process);
          });
    });
  }

  const bool until_success_ = Draw("until success", 3) == 0;
  const bool has_interval_ = Draw("interval", 4) == 0;
  absl::Duration last_called_ = -absl::InfiniteDuration();
  std::map<int64_t, int> open_calls_;  // All but those that were skipped.
  std::set<int64_t> ran_;
  std::set<int64_t> worked_;
  std::set<int64_t> succeeded_;  // And MarkDone has said so.
};

}  // namespace

History RunOnceLockHistory(const HistoryOptions& options) {
  return OnceWorld(options).Run();
}

}  // namespace sim
}  // namespace trivet
