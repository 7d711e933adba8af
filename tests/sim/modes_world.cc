// SPDX-License-Identifier: Apache-2.0

#include "tests/sim/modes_world.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/sim/history.h"
#include "tests/sim/lock_world.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/progress_checker.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/sim_lock_backend.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace sim {
namespace {

// Both constructions rely on a store that keeps its leases and reads the
// latest.
LockPlan PlanWithSoundStore(uint64_t seed) {
  LockPlan plan(seed);
  plan.faults.lease_lost = plan.faults.session_loss = 0;
  plan.faults.stale_read = 0;
  plan.end_early = false;
  plan.locks.resize(1);
  plan.clients.emplace_back("one-more");
  return plan;
}

}  // namespace

ModesWorld::ModesWorld(const HistoryOptions& options)
    : plan_(PlanWithSoundStore(options.seed)),
      sim_(options, plan_.faults),
      service_(std::make_unique<MemoryLockBackend>(
          sim_.AddHost("locks").executor())) {}

History ModesWorld::Run() {
  sim_.OnEvent([this] { CheckAfterEvent(); });
  for (const std::string& client : plan_.clients)
    sim_.AddHost(client, [this](testing::SimHost& host) { return Boot(host); });
  sim_.RunFor(absl::Seconds(12));
  sim_.Calm();
  is_calm_ = true;
  turns_.clear();
  testing::ProgressChecker progress(&violations_);
  for (const std::string& client : plan_.clients) {
    if (sim_.FindHost(client)->IsLost()) continue;
    progress.Expect(client + " has a turn",
                    [this, client] { return turns_[client] > 0; });
  }
  progress.Await(&sim_, absl::Minutes(5));
  History history = sim_.Report(violations_, plan_.ToString());
  history.counters = {{"begun", all_turns_}};
  sim_.EndAllProcesses();  // They call the derived class as they end.
  return history;
}

std::shared_ptr<ModesWorld::Process> ModesWorld::Boot(testing::SimHost& host) {
  auto process = std::make_shared<Process>();
  process->host = &host;
  if (plan_.cas) {
    process->backend = std::make_unique<CasLockBackend>(host.executor(),
                                                        host.versioned_store());
  } else {
    process->backend = std::make_unique<testing::SimLockBackend>(
        &host, "locks", service_.get());
  }
  WrapBackend(process.get());
  const auto& backend = process->wrapper ? process->wrapper : process->backend;
  process->client = LockClient::Create(host.executor(), backend.get(),
                                       std::string(host.name()), {plan_.lease})
                        .value();
  Rest(process.get());
  return process;
}

void ModesWorld::Rest(Process* process) {
  process->lease = nullptr;
  // Registers are not fair, so the calm leaves room for others.
  const absl::Duration most = is_calm_ ? absl::Seconds(4) : plan_.lease.ttl / 4;
  process->After(UpTo(most), [this, process] { Contend(process); });
}

void ModesWorld::HadTurn(const Process& process) {
  ++turns_[std::string(process.host->name())];
  ++all_turns_;
}

bool ModesWorld::GoesOn(const Process& process, const absl::Status& status) {
  if (process.is_ending) return false;
  if (!status.ok() && !absl::IsUnavailable(status) &&
      !absl::IsDeadlineExceeded(status) && !absl::IsAborted(status) &&
      !absl::IsFailedPrecondition(status) && !absl::IsOutOfRange(status))
    violations_.Add("Answer", status.ToString());
  return true;
}

uint64_t ModesWorld::Draw(std::string_view what, uint64_t among) {
  return sim_.Draw(what, draws_[std::string(what)]++) % among;
}

absl::Duration ModesWorld::UpTo(absl::Duration most) {
  return most * static_cast<int64_t>(1 + Draw("time", 1000)) / 1000;
}

absl::Duration ModesWorld::DrawTimeout() {
  return Draw("tries", 4) == 0 ? absl::ZeroDuration() : UpTo(absl::Seconds(8));
}

}  // namespace sim
}  // namespace trivet
