// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/testing/runner/sweep.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::FaultFilter;
using testing::History;
using testing::SimFault;

class Shrinker {
 public:
  Shrinker(const Sweep& sweep, SweepResult result)
      : sweep_(sweep), trace_(sweep.trace), property_(PropertyOf(result)) {
    sweep_.trace = false;  // Only the final run is traced.
    best_.faults = sweep.faults;
    best_.result = std::move(result);
  }

  ShrinkResult Run() && {
    TurnClassesOff(/*faults_max=*/SIZE_MAX);
    RemoveFaults();
    ConvertToKeepList();
    TurnClassesOff(best().faults.size());  // Drop the now unused classes.
    if (trace_) Trace();
    return std::move(best_);
  }

 private:
  const History& best() const { return best_.result.history; }

  // Runs the history with `faults` in a child. Keeps the result if it fails the
  // same way and `is_better` accepts it.
  template <typename IsBetter>
  bool Try(FaultFilter faults, IsBetter is_better) {
    if (best_.runs == kShrinkRunsMax) best_.complete = false;
    if (!best_.complete) return false;
    ++best_.runs;
    sweep_.faults = faults;
    absl::StatusOr<SweepResult> result = internal::Run(sweep_);
    if (!result.ok()) {
      best_.complete = false;
      return false;
    }
    if (PropertyOf(*result) != property_ || !is_better(result->history)) {
      return false;
    }
    best_.faults = std::move(faults);
    best_.result = *std::move(result);
    return true;
  }

  // Reruns the best history with a trace, even beyond kShrinkRunsMax.
  void Trace() {
    ++best_.runs;
    sweep_.faults = best_.faults;
    sweep_.trace = true;
    absl::StatusOr<SweepResult> result = internal::Run(sweep_);
    if (result.ok() && PropertyOf(*result) == property_) {
      best_.result = *std::move(result);
    }
  }

  // Tries one class at a time. A failure with fewer classes is easier to
  // understand, even if it has more faults.
  void TurnClassesOff(size_t faults_max) {
    std::vector<std::string> classes = best().classes;
    // A crashed history did not report its classes.
    if (best_.result.died) classes = testing::FaultOptions::AllClasses();
    for (const std::string& name : classes) {
      FaultFilter fewer = best_.faults;
      fewer.off.push_back(name);
      Try(std::move(fewer), [faults_max](const History& history) {
        return history.faults.size() <= faults_max;
      });
    }
  }

  // Tries to remove halves, quarters, and so on. Removing a fault changes the
  // rest of the history and may add others, so the total must go down.
  void RemoveFaults() {
    const auto& faults = best().faults;
    size_t part = std::max<size_t>(faults.size() / 2, 1);
    while (best_.complete && !faults.empty()) {
      bool smaller = false;
      for (size_t first = 0; best_.complete && first < faults.size();) {
        const size_t before = faults.size();
        const size_t end = std::min(first + part, before);
        FaultFilter fewer = best_.faults;
        for (size_t i = first; i < end; ++i) {
          Suppress(faults[i].id, &fewer);
        }
        if (Try(std::move(fewer), [before](const History& history) {
              return history.faults.size() < before;
            })) {
          smaller = true;
        } else {
          first = end;
        }
      }
      if (part == 1 && !smaller) return;
      part = std::max<size_t>(part / 2, 1);
    }
  }

  static void Suppress(const std::string& id, FaultFilter* faults) {
    if (!faults->kept.has_value()) {
      faults->muted.push_back(id);
      return;
    }
    auto& kept = *faults->kept;
    kept.erase(std::remove(kept.begin(), kept.end(), id), kept.end());
  }

  // Replaces the long mute list with a short keep list. Both select the same
  // history, because the runs are identical up to each next fault.
  void ConvertToKeepList() {
    FaultFilter named;
    named.off = best_.faults.off;
    named.kept.emplace();
    for (const SimFault& fault : best().faults) {
      named.kept->push_back(fault.id);
    }
    Try(std::move(named),
        [this](const History& history) { return history.hash == best().hash; });
  }

  Sweep sweep_;
  const bool trace_;
  const std::string property_;
  ShrinkResult best_;
};

}  // namespace

std::string PropertyOf(const SweepResult& result) {
  if (!result.seed.has_value()) return "";
  const std::string& first = result.history.violations.list().front();
  return result.died && !result.timed_out ? first
                                          : first.substr(0, first.find(':'));
}

ShrinkResult Shrink(const Sweep& sweep, SweepResult result) {
  return Shrinker(sweep, std::move(result)).Run();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
