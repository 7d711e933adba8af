// SPDX-License-Identifier: Apache-2.0
//
// Histories in which several callers of each client want one lock. They check
// the rules in src/lock/lock_queues.h.

#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/sim/history.h"
#include "tests/sim/modes_world.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace sim {
namespace {

class QueueWorld final : public ModesWorld {
 public:
  explicit QueueWorld(const HistoryOptions& options) : ModesWorld(options) {}

 private:
  // One process's callers. It has had its turn when each has had its answer,
  // and the last of them never gives up.
  struct Round {
    Process* process = nullptr;
    uint64_t to_come = 0;
    std::set<uint64_t> waiting;
  };

  void Contend(Process* process) override {
    Call(std::make_shared<Round>(Round{process, 2 + Draw("callers", 5), {}}));
  }

  void Call(const std::shared_ptr<Round>& round) {
    Process* const process = round->process;
    const bool is_last = --round->to_come == 0;
    const absl::Duration timeout =
        is_last ? absl::InfiniteDuration() : DrawTimeout() / 4;
    const bool is_cancelled = !is_last && Draw("cancel", 5) == 0;
    const uint64_t caller = ++callers_;
    round->waiting.insert(caller);
    const MonotonicTime end = process->host->executor()->Now() + timeout;
    LockClient::Waiting waiting = process->client->LockAsync(
        "hot", timeout,
        [this, round, process, caller, end, is_cancelled,
         before = latest_](absl::StatusOr<Lease> lease) {
          round->waiting.erase(caller);
          if (is_cancelled && absl::IsCancelled(lease.status())) return;
          if (!GoesOn(*process, lease.status())) return;
          if (lease.ok())
            return OnGranted(round, caller, before, *std::move(lease));
          if (process->host->executor()->Now() < end)
            violations().Add("Answer",
                             "too early: " + lease.status().ToString());
        });
    if (is_cancelled)
      process->After(UpTo(timeout), [waiting]() mutable { waiting.Cancel(); });
    if (!is_last)
      process->After(UpTo(plan().lease.ttl / 4),
                     [this, round] { Call(round); });
  }

  void OnGranted(const std::shared_ptr<Round>& round, uint64_t caller,
                 FencingToken before, Lease lease) {
    Process* const process = round->process;
    const FencingToken token = lease.fencing_token();
    const std::string who =
        absl::StrCat("caller ", caller, " with the token ", ToString(token));
    sim().Note(std::string(process->host->name()) + " serves " + who);
    if (!round->waiting.empty() && *round->waiting.begin() < caller)
      violations().Add("Q1", who + " has overtaken an earlier one");
    if (token.value <= before.value || !tokens_.insert(token.value).second)
      violations().Add("Q2", who);
    if (token.value > latest_.value) latest_ = token;
    const auto held = std::make_shared<Lease>(std::move(lease));
    holders_[who] = held;
    const bool is_last = round->to_come == 0 && round->waiting.empty();
    process->After(UpTo(plan().lease.ttl / 2), [this, process, held, is_last] {
      held->ReleaseAsync([](const absl::Status&) {});
      if (!is_last) return;
      HadTurn(*process);
      TryOwnLock(process, absl::StrCat("own ", ++callers_), /*tries=*/3);
    });
  }

  // No other caller wants this lock. With faults, a lost release or a late copy
  // of a request may really hold it.
  void TryOwnLock(Process* process, const std::string& lock, int tries) {
    if (tries == 0 || !is_calm()) return Rest(process);
    process->client->LockAsync(
        lock, absl::ZeroDuration(),
        [this, process, lock, tries](absl::StatusOr<Lease> lease) {
          if (!GoesOn(*process, lease.status())) return;
          if (absl::IsDeadlineExceeded(lease.status()))
            violations().Add("Q3", lease.status().ToString());
          if (!lease.ok() || !lease->CheckHeld().ok()) return Rest(process);
          lease->ReleaseAsync([](const absl::Status&) {});
          TryOwnLock(process, lock, tries - 1);
        });
  }

  void CheckAfterEvent() override {
    for (auto at = holders_.begin(); at != holders_.end();) {
      const std::shared_ptr<Lease> lease = at->second.lock();
      at = lease != nullptr && lease->CheckHeld().ok() ? std::next(at)
                                                       : holders_.erase(at);
    }
    if (holders_.size() > 1)
      violations().Add("Exclusion", holders_.begin()->first + "; " +
                                        holders_.rbegin()->first);
  }

  uint64_t callers_ = 0;
  std::map<std::string, std::weak_ptr<Lease>> holders_;
  std::set<uint64_t> tokens_;
  FencingToken latest_;
};

}  // namespace

History RunQueuedLockHistory(const HistoryOptions& options) {
  return QueueWorld(options).Run();
}

}  // namespace sim
}  // namespace trivet
