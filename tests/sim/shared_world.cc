// SPDX-License-Identifier: Apache-2.0
//
// Writers, readers and permits on one lock, whose leases are sometimes broken.
//
//   Exclusion  A writer holds the lock alone, and no two holders have one slot.
//   Limit      A slot is below its holder's limit.
//   Fence      A token is above those granted before its holder asked.

#include <iterator>
#include <map>
#include <memory>
#include <optional>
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
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace sim {
namespace {

constexpr char kSharedLock[] = "a#shared";

// Sometimes holds up all of a process's requests for slots. They then reach the
// store after their gate may have gone, but are still answered in time. Random
// faults rarely do that to a whole convoy.
class LateSlots final : public LockBackendWrapper {
 public:
  LateSlots(const ModesWorld::Process* process, absl::Duration delay)
      : LockBackendWrapper(process->backend.get()),
        process_(*process),
        delay_(delay) {}

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    const MonotonicTime now = process_.host->executor()->Now();
    const bool is_slot = key.lock != kSharedLock;
    if (is_slot && now >= late_until_ &&
        process_.host->Strikes("late_slots", 0.1))
      late_until_ = now + delay_;
    if (!is_slot || now >= late_until_)
      return LockBackendWrapper::Acquire(key, ttl, deadline, std::move(done));
    process_.After(late_until_ - now, [this, key, ttl, deadline,
                                       reply = std::move(done)]() mutable {
      target()->Acquire(key, ttl, deadline, std::move(reply));
    });
  }

 private:
  const ModesWorld::Process& process_;
  const absl::Duration delay_;
  MonotonicTime late_until_ = MonotonicTime::InfinitePast();
};

class SharedWorld final : public ModesWorld {
 public:
  // With `has_crowds`, each reader is joined by others of its process.
  SharedWorld(const HistoryOptions& options, bool has_crowds)
      : ModesWorld(options), has_crowds_(has_crowds) {}

 private:
  void WrapBackend(Process* process) override {
    if (!has_crowds_) return;
    process->wrapper = std::make_unique<LateSlots>(
        process, plan().lease.request_timeout * 0.8);
  }

  void Contend(Process* process) override {
    constexpr int kLimits[] = {0, 0, 1, 2, 2, 6, 64};  // 0 is a writer.
    int limit = kLimits[Draw("limit", std::size(kLimits))];
    if (has_crowds_ && limit > 1) limit = 64;
    auto done = [this, process, limit,
                 before = latest_](absl::StatusOr<Lease> lease) {
      if (!GoesOn(*process, lease.status())) return;
      if (!lease.ok()) return Rest(process);
      process->lease = std::make_shared<Lease>(*std::move(lease));
      OnGranted(process, process->lease, limit, before);
      HadTurn(*process);
      if (!is_calm() && Draw("break", 6) == 0)
        Break(process, process->lease->slot());
      process->After(UpTo(2 * plan().lease.ttl),
                     [this, process] { Rest(process); });
    };
    // This reader leads the convoy, and may be cancelled under the gate.
    if (has_crowds_ && limit == 64) ReadBeside(process);
    if (limit == 0) {
      process->client->LockAsync(kSharedLock, DrawTimeout(), done);
    } else {
      process->client->LockSharedAsync(kSharedLock, DrawTimeout(), done, limit);
    }
    for (int i = 0; has_crowds_ && limit == 64 && i < 2; ++i) {
      process->After(UpTo(plan().faults.delay_max),
                     [this, process] { ReadBeside(process); });
    }
    MaybePauseAtTheGate(process);
  }

  void ReadBeside(Process* process) {
    const bool cancels = Draw("cancels", 4) == 0;
    auto done = [this, process, cancels,
                 before = latest_](absl::StatusOr<Lease> got) {
      if (cancels && absl::IsCancelled(got.status())) return;
      if (!GoesOn(*process, got.status()) || !got.ok()) return;
      const auto lease = std::make_shared<Lease>(*std::move(got));
      OnGranted(process, lease, 64, before);
      process->After(UpTo(plan().lease.ttl), [lease] {});  // Then releases it.
    };
    LockClient::Waiting waiting =
        process->client->LockSharedAsync(kSharedLock, DrawTimeout(), done);
    if (!cancels) return;
    process->After(UpTo(8 * plan().faults.delay_max),
                   [waiting]() mutable { waiting.Cancel(); });
  }

  // A caller has the gate for a few round trips, which random faults rarely
  // hit.
  void MaybePauseAtTheGate(Process* process) {
    const absl::Duration delay = UpTo(6 * plan().faults.delay_max);
    const absl::Duration span = plan().lease.ttl + UpTo(plan().lease.ttl);
    if (process->host->Strikes("pause_at_gate", 0.1))
      process->After(delay, [process, span] { process->host->Pause(span); });
  }

  void OnGranted(Process* process, const std::shared_ptr<Lease>& lease,
                 int limit, FencingToken before) {
    const int slot = lease->slot();
    const FencingToken token = lease->fencing_token();
    const std::string who = absl::StrCat(std::string(process->host->name()),
                                         " in slot ", slot, " of ", limit);
    sim().Note(who + " has the token " + ToString(token));
    if (slot >= limit || (slot < 0 && limit > 0))
      violations().Add("Limit", who);
    if (token.value <= before.value) violations().Add("Fence", who);
    if (token.value > latest_.value) latest_ = token;
    holders_.emplace(who, lease);
  }

  static void Break(Process* process, int slot) {
    const auto key = std::make_shared<LeaseKey>();
    key->lock = slot < 0 ? kSharedLock : absl::StrCat(kSharedLock, ".", slot);
    LockBackend* const backend = process->backend.get();
    const MonotonicTime never = MonotonicTime::InfiniteFuture();
    backend->Inspect(
        *key, never,
        [=](const absl::StatusOr<std::optional<LeaseHolder>>& answer) {
          if (const auto holder = answer.value_or(std::nullopt))
            backend->BreakLease(*key, holder->token, never,
                                [key](const auto&) {});
        });
  }

  void CheckAfterEvent() override {
    std::map<int, std::string> by_slot;
    for (auto at = holders_.begin(); at != holders_.end();) {
      const std::shared_ptr<Lease> lease = at->second.lock();
      if (lease == nullptr || !lease->CheckHeld().ok()) {
        at = holders_.erase(at);
        continue;
      }
      const auto [other, is_new] = by_slot.emplace(lease->slot(), at->first);
      if (!is_new)
        violations().Add("Exclusion", at->first + "; " + other->second);
      ++at;
    }
    if (by_slot.size() > 1 && by_slot.count(-1) > 0) {
      violations().Add("Exclusion",
                       by_slot[-1] + "; " + by_slot.rbegin()->second);
    }
  }

  const bool has_crowds_;
  std::multimap<std::string, std::weak_ptr<Lease>> holders_;
  FencingToken latest_;
};

}  // namespace

History RunSharedLockHistory(const HistoryOptions& options) {
  return SharedWorld(options, /*has_crowds=*/false).Run();
}

History RunSharedReadersHistory(const HistoryOptions& options) {
  return SharedWorld(options, /*has_crowds=*/true).Run();
}

}  // namespace sim
}  // namespace trivet
