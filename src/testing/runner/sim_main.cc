// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/sim_main.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/invariant.h"
#include "src/testing/runner/replay_file.h"
#include "src/testing/runner/script_folder.h"
#include "src/testing/runner/sim_flags.h"
#include "src/testing/runner/sweep.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::History;
using testing::PlantedBugs;
using testing::Scenario;

// Exit statuses from best to worst. Several replays exit with the worst.
constexpr int kClean = EXIT_SUCCESS;
constexpr int kStale = 3;
constexpr int kFound = 1;
constexpr int kExitError = 2;
constexpr size_t kFaultsShown = 60;
constexpr size_t kViolationsShown = 10;
constexpr size_t kStderrTailMax = 4096;

int Worse(int a, int b) {
  constexpr std::array<int, 4> kOrder = {kClean, kStale, kFound, kExitError};
  const auto rank = [&](int result) {
    return std::find(kOrder.begin(), kOrder.end(), result);
  };
  return rank(a) < rank(b) ? b : a;
}

// Runs without forking, for a debugger.
SweepResult RunHere(const Sweep& sweep) {
  SweepResult result;
  result.history = sweep.scenario->run(
      {sweep.seeds.first, sweep.faults, sweep.trace, nullptr});
  result.totals.Add(result.history);
  if (!result.history.violations.empty()) result.seed = sweep.seeds.first;
  return result;
}

// Scenario names appear in paths, replay files and command lines.
absl::Status CheckNames(const std::vector<Scenario>& scenarios) {
  std::set<std::string> names;
  for (const Scenario& scenario : scenarios) {
    const std::string& name = scenario.name;
    if (name.empty() || name[0] == '-' ||
        name.find_first_of(" \t\r\n#/") != name.npos) {
      return absl::InvalidArgumentError(
          absl::StrCat("invalid scenario name '", name,
                       "'; a name must be one word, without "
                       "'#' and '/', that does not begin with '-'"));
    }
    if (!names.insert(name).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("two scenarios are called '", name, "'"));
    }
  }
  return absl::OkStatus();
}

void Print(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
}

class SimProgram {
 public:
  SimProgram(std::string name, const std::vector<Scenario>& scenarios,
             const PlantedBugs& bugs)
      : name_(std::move(name)), scenarios_(scenarios), bugs_(bugs) {}

  int Main(const std::vector<std::string>& arguments) {
    const int result = Do(arguments);
    if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return result;
    return Fail(absl::UnavailableError("cannot write to stdout"));
  }

 private:
  int Do(const std::vector<std::string>& arguments) {
    const absl::Status named = CheckNames(scenarios_);
    if (!named.ok()) return Fail(named);
    absl::StatusOr<SimFlags> flags =
        ParseSimFlags(arguments, scenarios_, bugs_);
    if (!flags.ok()) {
      PrintError(flags.status());
      std::fputs(SimUsage(name_, !bugs_.bugs.empty()).c_str(), stderr);
      return kExitError;
    }
    flags_ = *std::move(flags);
    if (flags_.help) Print(SimHelp(name_, !bugs_.bugs.empty()));
    if (flags_.list) {
      for (const Scenario& scenario : scenarios_) Print(scenario.name + "\n");
    }
    if (flags_.list_bugs) {
      for (const PlantedBugs::Bug& bug : bugs_.bugs) Print(bug.name + "\n");
    }
    if (flags_.help || flags_.list || flags_.list_bugs) return kClean;
    const absl::Status writable =
        flags_.out.empty() ? absl::OkStatus() : CheckWritable(flags_.out);
    if (!writable.ok()) return Fail(writable);
    const absl::Status made =
        flags_.scripts.empty() ? absl::OkStatus() : MakeFolder(flags_.scripts);
    if (!made.ok()) return Fail(made);
    if (!flags_.replay.empty()) return ReplayAll();
    if (flags_.scenario.empty()) return FindBug();
    ActivateBug(flags_.bug);
    return SweepSeeds(flags_.seeds.value_or(SeedRange()));
  }

  void PrintError(const absl::Status& status) const {
    std::fputs(absl::StrCat(name_, ": ", status.message(), "\n").c_str(),
               stderr);
  }

  int Fail(const absl::Status& status) const {
    PrintError(status);
    return kExitError;
  }

  const Scenario* Find(const std::string& name) const {
    for (const Scenario& scenario : scenarios_) {
      if (scenario.name == name) return &scenario;
    }
    return nullptr;
  }

  const PlantedBugs::Bug* FindPlanted(const std::string& name) const {
    for (const PlantedBugs::Bug& bug : bugs_.bugs) {
      if (bug.name == name) return &bug;
    }
    return nullptr;
  }

  // REQUIRES: `bug` is a known bug, or empty to deactivate.
  void ActivateBug(const std::string& bug) const {
    if (bugs_.activate != nullptr) bugs_.activate(bug);
  }

  Sweep SweepOf(const Scenario& scenario, SeedRange seeds) const {
    Sweep sweep;
    sweep.scenario = &scenario;
    sweep.seeds = seeds;
    sweep.limit = flags_.limit;
    sweep.jobs = flags_.jobs.value_or(1);
    return sweep;
  }

  Sweep SweepOf(const Scenario& scenario, const Replay& replay) const {
    Sweep sweep = SweepOf(scenario, SeedRange{replay.seed, replay.seed});
    sweep.faults = replay.faults;
    return sweep;
  }

  int SweepSeeds(SeedRange seeds) {
    const Scenario& scenario = *Find(flags_.scenario);
    if (seeds.first == seeds.last) {
      return RunOne(scenario, {scenario.name, seeds.first, {}, flags_.bug});
    }
    const absl::StatusOr<SweepResult> result = Run(SweepOf(scenario, seeds));
    if (!result.ok()) return Fail(result.status());
    const std::optional<uint64_t> failed = result->seed;
    if (!failed.has_value()) {
      Print(absl::StrCat(scenario.name, ": ", result->totals.ToString()));
      return kClean;
    }
    const Replay replay = {scenario.name, *failed, {}, flags_.bug};
    return ReportFailureOf(scenario, replay, *result);
  }

  // Reruns a sweep's failing seed alone and reports that run. A hang would cost
  // the time limit again, so it is rerun only to get scripts.
  int ReportFailureOf(const Scenario& scenario, const Replay& replay,
                      const SweepResult& result) {
    return result.timed_out && flags_.scripts.empty()
               ? ReportFailure(scenario, replay, result)
               : RunOne(scenario, replay, &result);
  }

  // Records scripts and a trace if the flags request them.
  absl::StatusOr<SweepResult> RunAlone(const Scenario& scenario,
                                       const Replay& replay) {
    absl::Status made =
        MakeScriptFolder(flags_.scripts, scenario.name, replay.seed);
    if (!made.ok()) return made;
    const Scenario writing = WritingScripts(scenario, flags_.scripts);
    Sweep sweep = SweepOf(writing, replay);
    sweep.trace = flags_.trace && !flags_.shrink;
    return flags_.here ? RunHere(sweep) : Run(sweep);
  }

  // `before` is this seed's failure in a sweep, if any.
  int RunOne(const Scenario& scenario, const Replay& replay,
             const SweepResult* before = nullptr) {
    const absl::StatusOr<SweepResult> result = RunAlone(scenario, replay);
    if (!result.ok()) {
      if (before != nullptr) Print(Describe(replay, *before));
      return Fail(result.status());
    }
    if (result->seed.has_value()) {
      if (!result->died) PrintStderr(result->stderr_text);
      if (before != nullptr && PropertyOf(*before) != PropertyOf(*result)) {
        Print(absl::StrCat("this seed failed differently during the sweep: ",
                           before->history.violations.list().front(), "\n"));
      }
      return ReportFailure(scenario, replay, *result);
    }
    if (before != nullptr) {
      Print(absl::StrCat(
          Describe(replay, *before),
          "the seed passed when rerun: the scenario is not deterministic\n"));
      return kFound;
    }
    const std::string stale = StaleFaults(replay, result->history);
    Print(absl::StrCat(result->history.trace, scenario.name, ": ",
                       result->totals.ToString(), stale));
    return stale.empty() ? kClean : kStale;
  }

  // Prints and saves the failure before shrinking, which may be slow or
  // interrupted.
  int ReportFailure(const Scenario& scenario, Replay replay,
                    const SweepResult& result) {
    const bool untraced = result.died && flags_.trace;
    Print(absl::StrCat(result.history.trace, Describe(replay, result),
                       untraced ? "no trace after a crash or hang; use "
                                  "--scripts to record the steps up to it\n"
                                : "",
                       result.died ? "" : StaleFaults(replay, result.history),
                       flags_.shrink ? "" : RerunCommand(replay, result)));
    failures_.push_back(replay);
    const absl::Status kept = SaveFailures();
    if (!kept.ok()) return Fail(kept);
    if (!flags_.shrink) return kFound;
    std::fflush(stdout);
    Sweep sweep = SweepOf(scenario, replay);
    sweep.trace = flags_.trace;
    const ShrinkResult shrunk = Shrink(sweep, result);
    replay.faults = shrunk.faults;
    Print(absl::StrCat("shrunk in ", shrunk.runs, " runs",
                       shrunk.complete ? "" : ", and given up there", ":\n",
                       shrunk.result.history.trace, Describe(shrunk.result),
                       "to see it again:\n",
                       ToString(std::vector<Replay>{replay})));
    failures_.back() = std::move(replay);
    const absl::Status kept_again = SaveFailures();
    if (!kept_again.ok()) return Fail(kept_again);
    if (flags_.scripts.empty()) return kFound;
    const auto written = RunAlone(scenario, failures_.back());
    if (!written.ok()) return Fail(written.status());
    PrintStderr(written->stderr_text);
    return kFound;
  }

  std::string RerunCommand(const Replay& replay,
                           const SweepResult& result) const {
    if (!replay.faults.empty()) return "";
    return absl::StrCat("again: ", name_, " ", replay.scenario,
                        replay.bug.empty() ? "" : " --bug ", replay.bug,
                        " --seeds ", replay.seed,
                        result.died && replay.bug.empty()
                            ? " --here\n"
                            : " --shrink --trace\n");
  }

  static std::string FirstOf(const testing::Violations& violations) {
    std::string text;
    const std::vector<std::string>& list = violations.list();
    for (size_t i = 0; i < list.size() && i < kViolationsShown; ++i) {
      absl::StrAppend(&text, list[i], "\n");
    }
    if (violations.count() > kViolationsShown) {
      absl::StrAppend(&text, "and ", violations.count() - kViolationsShown,
                      " more\n");
    }
    return text;
  }

  static std::string Describe(const Replay& replay, const SweepResult& result) {
    return absl::StrCat("FAILED: scenario ", replay.scenario, ", seed ",
                        replay.seed, "\n", Describe(result));
  }

  static std::string Describe(const SweepResult& result) {
    const History& history = result.history;
    std::string text = absl::StrCat(
        history.configuration, history.configuration.empty() ? "" : "\n",
        FirstOf(history.violations),
        result.died ? TailOf(result.stderr_text) : "", history.faults.size(),
        history.faults.size() == 1 ? " fault" : " faults", " struck",
        history.faults.empty() ? "\n" : ":\n");
    for (size_t i = 0; i < history.faults.size() && i < kFaultsShown; ++i) {
      absl::StrAppend(&text, "  ", history.faults[i].text, "\n");
    }
    if (history.faults.size() > kFaultsShown) {
      absl::StrAppend(&text, "  and ", history.faults.size() - kFaultsShown,
                      " more\n");
    }
    return text;
  }

  static void PrintStderr(const std::string& text) {
    std::fwrite(text.data(), 1, text.size(), stderr);
  }

  // The last whole lines of a child's stderr.
  static std::string TailOf(std::string stderr_text) {
    if (!stderr_text.empty() && stderr_text.back() != '\n') stderr_text += '\n';
    if (stderr_text.size() <= kStderrTailMax) return stderr_text;
    return stderr_text.substr(
        stderr_text.find('\n', stderr_text.size() - kStderrTailMax - 1) + 1);
  }

  // Writes all failures so far to the --out file.
  absl::Status SaveFailures() const {
    if (flags_.out.empty()) return absl::OkStatus();
    const absl::Status written = WriteReplays(flags_.out, failures_);
    if (written.ok()) {
      Print(absl::StrCat("kept: ", name_, " --replay ", flags_.out, "\n"));
    }
    return written;
  }

  // Replays the file's histories, or only those of the named scenario.
  int ReplayAll() {
    absl::StatusOr<std::vector<Replay>> replays = ReadReplays(flags_.replay);
    if (!replays.ok()) return Fail(replays.status());
    const auto is_other = [this](const Replay& replay) {
      return !flags_.scenario.empty() && replay.scenario != flags_.scenario;
    };
    replays->erase(std::remove_if(replays->begin(), replays->end(), is_other),
                   replays->end());
    if (replays->empty()) {
      return Fail(absl::NotFoundError(absl::StrCat(
          flags_.replay, ": there is no history of ", flags_.scenario)));
    }
    for (Replay& replay : *replays) {
      const std::string why = WhyNotReplayed(replay);
      if (!why.empty()) {
        return Fail(
            absl::NotFoundError(absl::StrCat(flags_.replay, ": ", why)));
      }
      if (replay.bug.empty()) replay.bug = flags_.bug;
    }
    int worst = kClean;
    for (const Replay& replay : *replays) {
      ActivateBug(replay.bug);
      worst = Worse(worst, RunOne(*Find(replay.scenario), replay));
      ActivateBug("");
      if (worst == kExitError) break;
    }
    return worst;
  }

  std::string WhyNotReplayed(const Replay& replay) const {
    const std::string history =
        absl::StrCat("history ", replay.scenario, " ", replay.seed);
    if (Find(replay.scenario) == nullptr) {
      return absl::StrCat("unknown scenario '", replay.scenario,
                          "'; choose from: ", NamesOf(scenarios_));
    }
    if (replay.bug.empty()) return "";
    if (FindPlanted(replay.bug) == nullptr) {
      return absl::StrCat(history, " was made with the bug '", replay.bug,
                          "', which is not in this program");
    }
    if (!flags_.bug.empty() && flags_.bug != replay.bug) {
      return absl::StrCat(history, " was made with the bug '", replay.bug,
                          "', not with '", flags_.bug, "'");
    }
    return "";
  }

  int FindBug() {
    const PlantedBugs::Bug& bug = *FindPlanted(flags_.bug);
    TRIVET_INVARIANT(Find(bug.scenario) != nullptr && bug.histories_max > 0,
                     "a planted bug names a scenario and a limit");
    const Scenario& scenario = *Find(bug.scenario);
    const SeedRange seeds =
        flags_.seeds.value_or(SeedRange{0, bug.histories_max - 1});
    ActivateBug(bug.name);
    const absl::StatusOr<SweepResult> with = Run(SweepOf(scenario, seeds));
    ActivateBug("");
    if (!with.ok()) return Fail(with.status());
    const auto not_found = [&](const std::string& why) {
      Print(absl::StrCat("NOT FOUND: ", bug.name, why, "\n"));
      return kFound;
    };
    const std::optional<uint64_t> failed = with->seed;
    if (!failed.has_value()) {
      return not_found(
          absl::StrCat(", in ", with->totals.histories, " histories"));
    }
    // The failure counts only if the same seed passes without the bug.
    const uint64_t seed = *failed;
    const absl::StatusOr<SweepResult> without =
        Run(SweepOf(scenario, SeedRange{seed, seed}));
    if (!without.ok()) return Fail(without.status());
    if (without->seed.has_value()) {
      return not_found(absl::StrCat("; without it seed ", seed, " fails too\n",
                                    FirstOf(without->history.violations)));
    }
    Print(absl::StrCat("found ", bug.name, " after ", seed - seeds.first + 1,
                       " histories (seed ", seed, ")\n",
                       with->history.violations.list().front(), "\n",
                       with->died ? TailOf(with->stderr_text) : ""));
    if (flags_.shrink || flags_.trace || !flags_.out.empty() ||
        !flags_.scripts.empty()) {
      ActivateBug(bug.name);
      const int shown =
          ReportFailureOf(scenario, {scenario.name, seed, {}, bug.name}, *with);
      ActivateBug("");
      return shown == kExitError ? shown : kClean;
    }
    return kClean;
  }

  const std::string name_;
  const std::vector<Scenario>& scenarios_;
  const PlantedBugs& bugs_;
  SimFlags flags_;
  std::vector<Replay> failures_;
};

}  // namespace
}  // namespace internal

namespace testing {

int SimMain(int argc, char** argv, const std::vector<Scenario>& scenarios,
            const PlantedBugs& bugs) {
  const std::vector<std::string> arguments(argv + std::min(argc, 1),
                                           argv + argc);
  return internal::SimProgram(argc > 0 ? argv[0] : "sim", scenarios, bugs)
      .Main(arguments);
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
