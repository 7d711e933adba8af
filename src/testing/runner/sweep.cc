// SPDX-License-Identifier: Apache-2.0

#include "src/testing/runner/sweep.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/runner/child_process.h"
#include "src/testing/runner/history_wire.h"
#include "src/testing/runner/sim_flags.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::History;
using testing::HistoryOptions;

// The base of the polynomial hash over histories.
constexpr uint64_t kHashFactor = 31;

// The consecutive seeds that one child runs, and its results so far.
struct SeedBatch {
  SeedRange seeds;
  SweepTotals totals;
  ReceivedHistory latest;

  bool HasFailed() const {
    return latest.ended && !latest.history.violations.empty();
  }
  bool AllPassed() const {
    return latest.ended && latest.seed == seeds.last && !HasFailed();
  }
};

// Stops at the first failing seed.
void RunInChild(const Sweep& sweep, SeedRange seeds,
                const ChildProcesses::Parent& parent) {
  HistoryOptions options;
  options.faults = sweep.faults;
  options.trace = sweep.trace;
  options.on_fault = [&parent](const testing::SimFault& fault) {
    parent.Note(FaultMessage(fault));
  };
  for (options.seed = seeds.first;; ++options.seed) {
    parent.Note(BegunMessage(options.seed));
    const History history = sweep.scenario->run(options);
    parent.Send(EndedMessage(options.seed, history));
    parent.ClearNotes();
    if (!history.violations.empty() || options.seed == seeds.last) return;
  }
}

// Computes a batch's result once its child has exited.
SweepResult ResultOf(SeedBatch batch, ChildProcesses::Event end,
                     absl::Duration limit) {
  for (const std::string& note : end.notes) {
    if (!ApplyHistoryMessage(note, &batch.latest)) break;
  }
  SweepResult result;
  result.totals = std::move(batch.totals);
  result.history = std::move(batch.latest.history);
  result.stderr_text = std::move(end.stderr_text);
  // A clean exit is not enough: the scenario may have called exit(0) early.
  if (batch.AllPassed() && end.died.empty()) return result;
  result.seed = batch.latest.seed;
  if (batch.HasFailed()) return result;
  result.died = true;
  result.timed_out = end.timed_out;
  if (end.timed_out) {
    result.history.violations.Add(
        "hang", absl::StrCat("it had not ended after ",
                             absl::FormatDuration(limit), " of real time"));
  } else {
    result.history.violations.Add(
        "died", end.died.empty() ? "the process ended" : end.died);
  }
  return result;
}

// Large enough to amortize a fork, small enough to balance the jobs. The output
// does not depend on it.
uint64_t SeedsPerChild(const Sweep& sweep) {
  const uint64_t more = sweep.seeds.last - sweep.seeds.first;  // Count minus 1.
  return std::clamp<uint64_t>(more / (8 * sweep.jobs), 1, 250);
}

}  // namespace

void SweepTotals::Add(const History& history) {
  ++histories;
  events += history.events;
  hash = hash * kHashFactor + history.hash;
  for (const testing::SimFault& fault : history.faults) ++faults[fault.kind];
  for (const auto& [name, count] : history.counters) counters[name] += count;
}

void SweepTotals::Add(const SweepTotals& later) {
  histories += later.histories;
  events += later.events;
  for (uint64_t i = 0; i < later.histories; ++i) hash *= kHashFactor;
  hash += later.hash;
  for (const auto& [kind, count] : later.faults) faults[kind] += count;
  for (const auto& [name, count] : later.counters) counters[name] += count;
}

std::string SweepTotals::ToString() const {
  std::string text =
      absl::StrCat(histories, histories == 1 ? " history, " : " histories, ",
                   events, " events, ");
  for (const auto& [name, count] : counters) {
    absl::StrAppend(&text, count, " ", name, ", ");
  }
  absl::StrAppend(&text, "hash ", absl::Hex(hash, absl::kZeroPad16), "\n");
  for (const auto& [kind, count] : faults) {
    absl::StrAppend(&text, "  ", count, " x ", kind, "\n");
  }
  return text;
}

absl::StatusOr<SweepResult> Run(const Sweep& sweep) {
  const uint64_t step = SeedsPerChild(sweep);
  ChildProcesses children(sweep.limit);
  std::map<uint64_t, SeedBatch> batches;  // By the first seed.
  // Finished batches not yet in `totals`: first seed -> (last seed, totals).
  std::map<uint64_t, std::pair<uint64_t, SweepTotals>> done;
  SweepTotals totals;  // Covers the seeds below `in_order`.
  uint64_t in_order = sweep.seeds.first;
  SweepResult lowest;
  uint64_t next = sweep.seeds.first;
  bool all_started = false;
  while (!all_started || children.running() > 0) {
    if (!all_started && children.running() < sweep.jobs) {
      const uint64_t left = sweep.seeds.last - next;
      const SeedRange seeds = {next, next + std::min(left, step - 1)};
      absl::Status started =
          children.Start(next, [&](const ChildProcesses::Parent& parent) {
            RunInChild(sweep, seeds, parent);
          });
      if (!started.ok()) return started;
      batches[next] = {seeds, {}, {}};
      batches[next].latest.seed = next;
      all_started = seeds.last == sweep.seeds.last;
      next = seeds.last + 1;
      continue;
    }
    ChildProcesses::Event event = children.Await();
    SeedBatch& batch = batches.at(event.key);
    if (event.message.has_value()) {
      if (!ApplyHistoryMessage(*event.message, &batch.latest)) continue;
      batch.totals.Add(batch.latest.history);
      children.ResetDeadline(event.key);
      continue;
    }
    const uint64_t first = event.key;
    const uint64_t last = batch.seeds.last;
    SweepResult result =
        ResultOf(std::move(batch), std::move(event), sweep.limit);
    batches.erase(first);
    if (!result.seed.has_value()) {
      std::fwrite(result.stderr_text.data(), 1, result.stderr_text.size(),
                  stderr);
      done[first] = {last, std::move(result.totals)};
      while (!done.empty() && done.begin()->first == in_order) {
        totals.Add(done.begin()->second.second);
        in_order = done.begin()->second.first + 1;
        done.erase(done.begin());
      }
      if (!lowest.seed.has_value()) lowest.history = std::move(result.history);
    } else if (!lowest.seed.has_value() || *result.seed < *lowest.seed) {
      children.KillAbove(*result.seed);  // Lower seeds may still fail.
      lowest = std::move(result);
      all_started = true;
    }
  }
  if (!lowest.seed.has_value()) lowest.totals = std::move(totals);
  return lowest;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
