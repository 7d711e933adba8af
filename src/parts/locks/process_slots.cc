// SPDX-License-Identifier: Apache-2.0
//
// The class Partitions divides a number of *partitions* of work among the live
// processes. ProcessSlots finds those processes.
//
// Each process holds a lease on a numbered lock, its *slot*. The lease's owner
// field has the process's *label*, which states the process's name and its
// number of partitions. Poll is called regularly. It reads which slots are
// held, and takes a slot if this process has none.

#include "src/parts/locks/process_slots.h"

#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/lock/backend_checks.h"
#include "src/lock/inspect_all.h"
#include "src/parts/locks/partition_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/locks/partitions.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int kProcessSlots = Partitions::kProcessesMax;
constexpr int kFreeSlotsInWindow = 3;
constexpr absl::Duration kReadAllSlotsEvery = absl::Seconds(30);
constexpr absl::Duration kSlotReadTimeout = absl::Seconds(8);
constexpr absl::Duration kSlotReleaseTimeout = absl::Seconds(2);

// A new process waits this long before it takes a slot. A killed process keeps
// its slot, and with it its partitions, for a ttl. Without the wait, a program
// that crashes at each start would take a new slot each time, and soon hold
// most of the slots.
constexpr absl::Duration kProbation = absl::Milliseconds(1500);

template <typename T, typename Start>
absl::StatusOr<T> AskForSlots(const Locks& locks, Start start) {
  const MonotonicTime deadline = locks.executor()->Now() + kSlotReadTimeout;
  return BlockUpTo<absl::StatusOr<T>>(
             kSlotReadTimeout, [&](const auto& done) { start(deadline, done); })
      .value_or(absl::UnavailableError("the store has not answered within " +
                                       absl::FormatDuration(kSlotReadTimeout)));
}

// Whether this process has ever taken a slot. Until it has, a slot that is held
// under this process's label must belong to an earlier process that had the
// same label.
std::atomic<bool> has_taken_a_slot{false};

// Whether `label` belongs to a dead process which this process replaces. `own`
// is this process's label. A restarted process is recognized in two cases: it
// has the same LocksOptions::owner as the dead process, or both have the
// default owner "HOST:PID" with the same host. A wrong result is harmless,
// because it affects only how long this process waits before it takes a slot.
bool IsOfPredecessor(const std::string& label, const std::string& own) {
  if (label == own) return !has_taken_a_slot;
  const size_t at = own.rfind(':') + 1;
  pid_t pid = 0;
  return own.substr(at) == absl::StrCat(getpid()) &&
         label.compare(0, at, own, 0, at) == 0 &&
         absl::SimpleAtoi(label.substr(at), &pid) && pid > 0 &&
         kill(pid, 0) != 0 && errno == ESRCH;
}

}  // namespace

ProcessSlots::ProcessSlots(const Locks* locks, const std::string& name,
                           int count)
    : locks_(*locks),
      prefix_(ProcessSlotPrefix(name)),
      failing_prefix_(FailingSlotPrefix(name)),
      count_(count),
      started_(locks->executor()->Now()) {}

absl::Status ProcessSlots::Open(const LocksOptions& options) {
  label_ = ProcessLabel(count_, options.owner);
  ttl_ = options.client.lease.ttl;
  auto client = LockClient::Create(locks_.executor(), locks_.backend(), label_,
                                   {options.client.lease});
  if (!client.ok()) return client.status();
  client_ = *std::move(client);
  client = LockClient::Create(locks_.executor(), locks_.backend(),
                              ProcessLabel(kCountOfEraser, options.owner),
                              {options.client.lease});
  if (!client.ok()) return client.status();
  eraser_ = *std::move(client);
  return absl::OkStatus();
}

absl::Status ProcessSlots::Poll() {
  if (lease_.has_value() && !lease_->CheckHeld().ok()) lease_.reset();
  absl::Status status = Read();
  if (status.ok() && !lease_.has_value()) status = Join();
  if (!status.ok()) return status;
  if (!lease_.has_value()) {
    view_ = {};
  } else if (live_.count(slot_) > 0) {
    // Update `view_`, the published set of live processes, only if the store
    // shows this process's own slot as held. This process has a valid lease, so
    // a missing slot means that the store has lost its leases. The other
    // processes would then seem dead although they are alive.
    view_ = {live_, slot_};
  }
  return absl::OkStatus();
}

void ProcessSlots::Leave() {
  view_ = {};
  failing_.reset();
  if (!lease_.has_value()) return;
  const PendingResult<absl::Status> released;
  lease_->ReleaseAsync(released.Callback());
  // A failed release is ignored, because the lease then expires by itself.
  released.Wait(kSlotReleaseTimeout);
  lease_.reset();
}

void ProcessSlots::StayAway(MonotonicTime until) {
  away_until_ = until;
  Leave();
}

void ProcessSlots::ShowFailing(bool is_failing) {
  const std::string lock = absl::StrCat(failing_prefix_, slot_);
  if (!is_failing || !lease_.has_value()) {
    failing_.reset();
  } else if (!failing_.has_value() || failing_->lock_name() != lock ||
             !failing_->CheckHeld().ok()) {
    failing_ = client_->TryLock(lock).value_or(std::nullopt);
  }
}

// If the store refuses the read, each peer counts as working.
bool ProcessSlots::HasWorkingPeer() const {
  if (live_.empty()) return false;
  const std::set<int> failing =
      FindHeld(failing_prefix_, *live_.rbegin() + 1).value_or(std::set<int>());
  return std::any_of(live_.begin(), live_.end(), [&](int slot) {
    return slot != view_.own && failing.count(slot) == 0;
  });
}

absl::Status ProcessSlots::Read() {
  const MonotonicTime now = locks_.executor()->Now();
  // Most reads cover only the first `window_` slots. The next read of all slots
  // is due at `read_all_at_`. If this read fails, the next read must cover all
  // slots, because other processes may take any slot in the meantime. So set
  // `read_all_at_` to now. If this read succeeds, the end of this method
  // corrects that time.
  const MonotonicTime due = std::exchange(read_all_at_, now);
  const bool reads_all = due <= now;
  const absl::StatusOr<std::set<int>> held = FindHeld(
      prefix_, reads_all ? kProcessSlots : std::min(window_, kProcessSlots));
  if (!held.ok()) return held.status();
  std::set<int> live;
  std::set<int> unknown = departed_;
  for (const int slot : *held)
    (live_.count(slot) > 0 ? live : unknown).insert(slot);
  const auto labels = LabelsOf(prefix_, unknown);
  if (!labels.ok()) return labels.status();
  stranger_.reset();
  for (const auto& [slot, label] : *labels) {
    const std::optional<int> count = CountOfProcessLabel(label);
    if (held->count(slot) == 0 || count == kCountOfEraser) continue;
    if (count == count_) {
      live.insert(slot);
      if (IsOfPredecessor(label, label_)) predecessors_.insert(slot);
    } else {
      stranger_ = label;
    }
  }
  const bool is_first =
      lease_.has_value() && !live.empty() && *live.begin() == slot_;
  for (const int slot : departed_) {
    if (held->count(slot) == 0 && (is_first || labels->count(slot) > 0))
      Erase(slot);
  }
  departed_ = std::exchange(live_, live);
  for (const int slot : live) departed_.erase(slot);
  for (const int slot : departed_) predecessors_.erase(slot);
  const int used = held->empty() ? 0 : *held->rbegin() + 1;
  if (reads_all) {
    read_all_at_ = now + kReadAllSlotsEvery;
  } else if (used < window_) {
    read_all_at_ = due;
  }
  window_ = std::max(window_ - 1, used + kFreeSlotsInWindow);
  return absl::OkStatus();
}

// Removes a dead process's expired lease from the store, by taking the slot and
// releasing it at once. An expired lease that stays in the store can count as
// held for another ttl.
//
// That happens in two cases. If the store has no clock to expire leases, each
// new process must see the lease unchanged for a ttl before it treats the lease
// as expired. On PostgreSQL, each restart of the server gives the lease a new
// ttl.
void ProcessSlots::Erase(int slot) const {
  eraser_->TryLock(absl::StrCat(prefix_, slot)).IgnoreError();
}

absl::StatusOr<std::set<int>> ProcessSlots::FindHeld(const std::string& prefix,
                                                     int count) const {
  const auto found = AskForSlots<std::vector<int>>(
      locks_, [&](MonotonicTime deadline, const auto& done) {
        locks_.backend()->FindHeld(prefix, count, deadline, done);
      });
  if (found.ok()) return std::set<int>(found->begin(), found->end());
  if (!absl::IsUnimplemented(found.status())) return found.status();
  std::set<int> slots;
  for (int slot = 0; slot < count; ++slot) slots.insert(slot);
  const auto labels = LabelsOf(prefix, slots);
  if (!labels.ok()) return labels.status();
  slots.clear();
  for (const auto& [slot, label] : *labels) slots.insert(slot);
  return slots;
}

absl::StatusOr<std::map<int, std::string>> ProcessSlots::LabelsOf(
    const std::string& prefix, const std::set<int>& slots) const {
  std::vector<std::string> names;
  std::map<std::string, int> slot_of;
  for (const int slot : slots)
    slot_of[names.emplace_back(absl::StrCat(prefix, slot))] = slot;
  const auto held = AskForSlots<std::vector<HeldLease>>(
      locks_, [&](MonotonicTime deadline, const auto& done) {
        InspectAll(locks_.backend(), names, deadline, done);
      });
  if (!held.ok()) return held.status();
  std::map<int, std::string> labels;
  for (const HeldLease& lease : *held)
    labels[slot_of[lease.lock]] = lease.holder.owner;
  return labels;
}

absl::Status ProcessSlots::Join() {
  // A process that has given up its slot (see StayAway) joins again early if
  // the work of all other processes is failing too.
  if (locks_.executor()->Now() < away_until_ && !HasWorkingPeer())
    away_until_ = MonotonicTime::InfinitePast();
  absl::Status status = CheckSameCount();
  if (!status.ok() || MustWaitToJoin()) return status;
  for (int slot = 0; slot < kProcessSlots && !lease_.has_value(); ++slot) {
    if (live_.count(slot) > 0) continue;
    absl::StatusOr<std::optional<Lease>> taken =
        client_->TryLock(absl::StrCat(prefix_, slot));
    if (!taken.ok()) return taken.status();
    lease_ = *std::move(taken);
    slot_ = slot;
  }
  if (!lease_.has_value()) return absl::OkStatus();
  has_taken_a_slot = true;
  // Read the slots again. Each slot's label states its process's number of
  // partitions. If two processes with different numbers join at once, at least
  // one of them now sees the mismatch.
  live_.clear();
  window_ = std::max(window_, slot_ + 1 + kFreeSlotsInWindow);
  status = Read();
  if (status.ok()) return CheckSameCount();
  lease_.reset();
  return status;
}

bool ProcessSlots::MustWaitToJoin() const {
  const MonotonicTime now = locks_.executor()->Now();
  if (now < away_until_) return true;
  if (live_.empty()) return false;
  // If this process is the restart of a dead process, wait until the dead
  // process's slot has expired. A program in a crash loop then holds one slot,
  // instead of one for each start.
  if (!predecessors_.empty() && now < started_ + ttl_) return true;
  // A new process waits for kProbation, unless another process has just left.
  // The partitions of the departed process need an owner at once.
  return departed_.empty() && now < started_ + kProbation;
}

absl::Status ProcessSlots::CheckSameCount() {
  if (!stranger_.has_value()) return absl::OkStatus();
  const std::string label = Quoted(*stranger_, kLeaseFieldMax);
  Leave();
  return Permanent(absl::FailedPreconditionError(absl::StrCat(
      "count is ", count_, ", but another process holds a slot as ", label,
      "; use the same count, or first stop all processes with the old one. A "
      "killed process counts until its lease has expired")));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
