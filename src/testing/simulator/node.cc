// SPDX-License-Identifier: Apache-2.0

#include "src/testing/simulator/node.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "src/testing/simulator/dice.h"
#include "src/testing/simulator/event_queue.h"
#include "src/testing/simulator/trace.h"
#include "src/testing/simulator/world.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int64_t kBillion = 1'000'000'000;
constexpr uint64_t kRecoveryPoints = 30;  // Documented in fault_options.h.

}  // namespace

int64_t SimClock::Elapsed(int64_t world_time) const {
  const int64_t t = world_time - world_origin_;
  return t + t / kBillion * fast_ppb_ + t % kBillion * fast_ppb_ / kBillion;
}

MonotonicTime SimClock::At(int64_t world_time) const {
  return MonotonicTime::FromOrigin(
      absl::Nanoseconds(own_origin_ + Elapsed(world_time)));
}

int64_t SimClock::WorldTime(MonotonicTime own_time) const {
  const int64_t own = absl::ToInt64Nanoseconds(own_time - MonotonicTime());
  if (own > World::kEndOfTime) return INT64_MAX;
  if (own <= own_origin_) return world_origin_;  // Avoids overflow.
  const int64_t wanted = own - own_origin_;
  const int64_t rate = kBillion + fast_ppb_;
  int64_t guess = wanted / rate * kBillion + wanted % rate * kBillion / rate;
  // Correct the rounding error of a few nanoseconds.
  while (guess > 0 && Elapsed(world_origin_ + guess - 1) >= wanted) --guess;
  while (Elapsed(world_origin_ + guess) < wanted) ++guess;
  return world_origin_ + guess;
}

Node::Node(World* world, std::string name, testing::SimHost::Boot boot)
    : world_(world),
      name_(std::move(name)),
      hash_(NameHash(name_)),
      boot_(std::move(boot)) {
  SetClock();
  processes_.push_back(std::make_unique<Process>(this));
  // A node with a program is down until Start() is called.
  if (HasProgram()) process()->Die();
}

Node::~Node() = default;

// Each power-on picks a new origin, to expose code that stores monotonic times
// or sends them to other hosts.
void Node::SetClock() {
  const Dice& dice = world_->dice();
  const uint64_t ordinal = power_cycles_++;
  const int64_t spread = static_cast<int64_t>(
      world_->faults().clock_rate_spread * static_cast<double>(kBillion));
  const int64_t origin =
      dice.UpTo(86'400 * kBillion, Chance::kClockOrigin, hash_, ordinal);
  const int64_t rate =
      dice.UpTo(2 * spread, Chance::kClockRate, hash_, 0) - spread;
  clock_ = SimClock(world_->now(), origin, rate);
}

void Node::Start() {
  if (process()->alive() || lost_) return;
  if (process()->OnStack()) {  // The dead process is not reaped yet.
    world_->At(world_->now(), [this] { Start(); });
    return;
  }
  ++starts_;
  started_at_point_ = crash_points_;
  world_->trace().Add(world_->now(), TraceKind::kStart, name_, {}, starts_, 0);
  processes_.push_back(std::make_unique<Process>(this));
  if (!HasProgram()) return;
  Process* const process = processes_.back().get();
  process->Run([this, process] {
    std::shared_ptr<void> program = boot_(*host_);
    const bool started = program != nullptr;
    process->Hold(std::move(program));
    if (started || !process->alive()) return;
    world_->trace().Add(world_->now(), TraceKind::kNotStarted, name_, {}, 0, 0);
    Stop(/*power_loss=*/false, /*by_chance=*/true);
  });
}

void Node::Stop(bool power_loss, bool by_chance) {
  const uint64_t ordinal = ++stops_;
  const int64_t now = world_->now();
  if (on_stop_ && (process()->alive() || power_loss)) on_stop_(power_loss);
  if (process()->alive()) {
    world_->trace().Add(now, TraceKind::kCrash, name_, {}, 0, 0);
    process()->Die();
    for (auto& [file_name, file] : files_) {
      const LogIndex kept = std::max(file.acked, file.synced);
      file.CutAfter(
          kept + static_cast<uint64_t>(world_->dice().UpTo(
                     static_cast<int64_t>(file.last() - kept),
                     Chance::kTornTail, hash_ ^ NameHash(file_name), ordinal)));
      file.acked = file.last();
      ++file.generation;
    }
  }
  paused_until_ = asleep_until_ = slow_until_ = 0;
  if (power_loss) LosePower();
  if (by_chance) {
    const int64_t most = absl::ToInt64Nanoseconds(world_->faults().restart_max);
    const int64_t wait =
        world_->dice().UpTo(most, Chance::kRestart, hash_, ordinal);
    world_->At(now + wait, [this, ordinal] {
      if (stops_ == ordinal) Start();
    });
  }
}

void Node::LosePower() {
  world_->trace().Add(world_->now(), TraceKind::kPowerLoss, name_, {}, 0, 0);
  for (auto& [file_name, file] : files_) {
    const uint64_t about = ~(hash_ ^ NameHash(file_name));
    file.CutAfter(file.synced +
                  static_cast<uint64_t>(world_->dice().UpTo(
                      static_cast<int64_t>(file.last() - file.synced),
                      Chance::kTornTail, about, power_cycles_)));
    file.synced = file.last();
    file.acked = file.last();
  }
  for (auto& [file_name, file] : store_files_) {
    file.LosePower(static_cast<size_t>(world_->dice().UpTo(
        static_cast<int64_t>(file.unsynced()), Chance::kTornTail,
        hash_ ^ NameHash(file_name), power_cycles_)));
  }
  SetClock();
}

int64_t Node::SyncTime(std::string_view file, uint64_t about,
                       uint64_t ordinal) {
  const testing::FaultOptions& faults = world_->faults();
  const bool is_slow = world_->Strikes(Chance::kSlowSync, faults.slow_sync,
                                       about, ordinal, name_, file);
  const absl::Duration most = is_slow ? faults.slow_sync_max : faults.sync_max;
  return 1 + world_->dice().UpTo(absl::ToInt64Nanoseconds(most), Chance::kSync,
                                 about, ordinal);
}

void Node::Pause(int64_t span) {
  if (!process()->alive()) return;
  paused_until_ = std::max(paused_until_, world_->now() + span);
  if (process()->OnStack()) process()->SetBusyUntil(paused_until_);
  world_->trace().Add(world_->now(), TraceKind::kPause, name_, {},
                      static_cast<uint64_t>(span), 0);
}

bool Node::MustWait() const {
  return paused_until_ > world_->now() || !waiting_.empty();
}

bool Node::Enqueue(SimEvent event) {
  waiting_.push_back(std::move(event));
  return waiting_.size() == 1;
}

std::optional<SimEvent> Node::TakeWaiting() {
  if (waiting_.empty()) return std::nullopt;
  SimEvent event = std::move(waiting_.front());
  waiting_.pop_front();
  return event;
}

void Node::Suspend(int64_t span) {
  if (!process()->alive() || IsAsleep()) return;
  asleep_since_ = world_->now();
  asleep_until_ = asleep_since_ + span;
  Pause(span);
}

bool Node::IsAsleep() const { return world_->now() < asleep_until_; }

void Node::SlowDown(int64_t span) { slow_until_ = world_->now() + span; }

void Node::DelayNextEvent(uint64_t event) {
  if (!process()->alive()) return;
  const int64_t most =
      absl::ToInt64Nanoseconds(world_->faults().slow_event_max);
  paused_until_ =
      std::max(paused_until_,
               world_->now() +
                   world_->dice().UpTo(most, Chance::kSlowEvent, hash_, event));
}

void Node::Lose() {
  lost_ = true;
  Stop(/*power_loss=*/false, /*by_chance=*/false);
}

bool Node::PassCrashPoint(bool in_append) {
  if (!process()->alive()) return false;
  if (!HasProgram()) return true;
  const testing::FaultOptions& faults = world_->faults();
  const uint64_t ordinal = crash_points_++;
  const bool recovering =
      starts_ > 1 && ordinal - started_at_point_ < kRecoveryPoints;
  const auto strikes = [&](Chance chance, double probability) {
    return world_->Strikes(chance, probability, hash_, ordinal, name_);
  };
  if (!strikes(Chance::kCrash, faults.crash) &&
      !(in_append && strikes(Chance::kCrashInAppend, faults.crash_in_append)) &&
      !(recovering &&
        strikes(Chance::kCrashInRecovery, faults.crash_in_recovery))) {
    return true;
  }
  const bool power_loss = strikes(Chance::kPowerLoss, faults.power_loss);
  Stop(power_loss, /*by_chance=*/true);
  return false;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
