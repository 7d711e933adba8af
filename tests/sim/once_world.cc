// SPDX-License-Identifier: Apache-2.0
//
// Hosts with wrong clocks run a job once per period.
//
// - Once: no period runs twice; with until_success, none runs after a success.
// - Skipped: a period is skipped only if another call may have used it up.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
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
    const auto skew = static_cast<int64_t>(is_calm() ? 6 : Draw("skew", 7));
    const int64_t period = absl::ToInt64Seconds(sim().Elapsed()) + skew;
    ++open_calls_[period];
    process->client->LockOncePerAsync(
        "job", absl::Seconds(1), DrawTimeout(),
        [this, process, period, had_succeeded = succeeded_.count(period) > 0](
            absl::StatusOr<std::optional<Lease>> taken) {
          if (!GoesOn(*process, taken.status())) return;
          ExcuseIfBlocked(*process, taken.status());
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

  // A limit in the guide: late writes can block the mark's places for a day.
  // Only a queue keeps them, and registers have none.
  void ExcuseIfBlocked(const Process& process, const absl::Status& status) {
    if (!plan().cas && absl::StrContains(status.message(), "block the leases"))
      HadTurn(process);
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
