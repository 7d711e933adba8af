// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/cell.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tests/overload/crowd.h"
#include "tests/overload/rows.h"
#include "tests/overload/rule.h"
#include "tests/overload/service.h"
#include "trivet/host/event_log.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace overload {
namespace {

constexpr absl::Duration kStayMax = absl::Seconds(40);

testing::FaultOptions WorldOf(const Cell& cell) {
  testing::FaultOptions world;
  world.delay_min = cell.round_trip * 0.45;
  world.delay_max = cell.round_trip * 0.55;
  world.sync_max = 2 * kMeanSync;
  if (cell.event > absl::ZeroDuration()) {
    world.slow_host = 1;
    world.slow_host_max = absl::Hours(24);
    world.slow_event_max = 2 * cell.event;
  }
  return world;
}

// To save time, the crowd leaves before kStayMax once it has had enough
// successes. It needs more of them if a call has been slow, because that may be
// the beginning of a collapse.
void Stay(testing::Simulation* sim, const Crowd& crowd, int clients) {
  const absl::Duration end = sim->Elapsed() + kStayMax;
  const int64_t enough = 1000 + 10 * clients;
  while (sim->Elapsed() < end) {
    sim->RunFor(absl::Milliseconds(20));
    const bool was_slow = crowd.LongestCall() > absl::Milliseconds(900);
    if (crowd.successes() >= (was_slow ? 10 : 1) * enough) return;
  }
}

// Returns the goodputs of the stay that has just ended.
Result GoodputsOf(const Crowd& crowd, absl::Duration begin,
                  absl::Duration end) {
  Result result;
  result.stay = end - begin;
  result.goodput = crowd.Goodput(end, result.stay / 2);
  const absl::Duration window = std::min(kWindow, result.stay);
  result.worst = crowd.Goodput(end, window);
  for (absl::Duration at = begin + window; at < end; at += window / 10)
    result.worst = std::min(result.worst, crowd.Goodput(at, window));
  return result;
}

void PrintEachSecond(const Crowd& crowd, absl::Duration begin,
                     absl::Duration end) {
  constexpr absl::Duration kSecond = absl::Seconds(1);
  absl::PrintF("  successes in each second:");
  for (absl::Duration at = begin + kSecond; at <= end; at += kSecond)
    absl::PrintF(" %.0f", crowd.Goodput(at, kSecond));
  absl::PrintF("\n");
}

// Returns how long it takes until a window begins in which the clients have
// their `usual` goodput again. Gives up after a minute.
absl::Duration AwaitRecovery(testing::Simulation* sim, const Crowd& crowd,
                             double usual) {
  const absl::Duration window = std::clamp(
      absl::Seconds(20 / usual), absl::Milliseconds(500), absl::Seconds(20));
  const absl::Duration first_end = sim->Elapsed() + window;
  sim->RunFor(window);
  while (crowd.Goodput(sim->Elapsed(), window) < kShareMin * usual &&
         sim->Elapsed() < first_end + absl::Minutes(1))
    sim->RunFor(absl::Milliseconds(500));
  return std::max(absl::ZeroDuration(), sim->Elapsed() - first_end);
}

}  // namespace

Result RunCell(const Row& row, const Cell& cell, double usual) {
  std::set<std::string> warnings;
  bool is_running = false;  // The warnings of setup and teardown do not count.
  const EventLog log([&](const LogEvent& event) {
    if (!is_running || absl::EndsWith(event.name, "_ended")) return;
    warnings.insert(absl::StrCat(event.part, ".", event.name));
    if (cell.is_verbose) absl::PrintF("  %s\n", event.ToString());
  });
  testing::Simulation sim(cell.seed, WorldOf(cell));
  std::unique_ptr<Service> service = row.open({&sim, &log, cell.work});
  is_running = true;

  Crowd crowd(&sim, service.get(), {cell.timeout, 0, false, cell.is_verbose});
  Crowd bystanders(&sim, service.get(),
                   {cell.timeout, cell.clients, true, cell.is_verbose});
  const bool has_bystanders = row.promise == Promise::kBystanders;
  const Crowd& measured = has_bystanders ? bystanders : crowd;
  if (has_bystanders) bystanders.Resize(kFewClients);

  const absl::Duration came_at = sim.Elapsed();
  crowd.Resize(cell.clients);
  Stay(&sim, measured, cell.clients);
  Result result = GoodputsOf(measured, came_at, sim.Elapsed());

  if (cell.is_verbose) PrintEachSecond(measured, came_at, sim.Elapsed());

  crowd.Resize(kFewClients);
  // If a call never ends, LongestCall reports that.
  sim.RunUntil([&] { return crowd.HasShrunk(); }, absl::Minutes(2))
      .IgnoreError();
  if (usual > 0) result.recovery = AwaitRecovery(&sim, measured, usual);
  result.longest_call = std::max(crowd.LongestCall(), bystanders.LongestCall());
  // A busy host runs its timers only between two batches of requests.
  constexpr int kUsualBatchMax = 100;
  const int batch = row.promise == Promise::kAfterFirstWave
                        ? std::max(kUsualBatchMax, cell.clients)
                        : kUsualBatchMax;
  result.wait_max = service->WaitMax(cell.timeout) + absl::Milliseconds(200) +
                    3 * cell.round_trip + batch * cell.work;
  result.failures = crowd.failures() + bystanders.failures();
  result.lost_leases = service->LostLeases();
  result.warnings = warnings;

  // Drop the pending tasks, which hold leases, before their clients go.
  is_running = false;
  for (int node = 0; node < kNodes; ++node) {
    if (testing::SimHost* const host = sim.FindHost(NodeName(node)))
      host->Crash();
  }
  service.reset();
  return result;
}

}  // namespace overload
}  // namespace trivet
