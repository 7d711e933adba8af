// SPDX-License-Identifier: Apache-2.0

#include "src/testing/runner/sim_flags.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/strings.h"
#include "trivet/testing/sim_main.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::PlantedBugs;
using testing::Scenario;

constexpr uint64_t kJobsMax = 256;

absl::Status SimFlagError(std::string_view what) {
  return absl::InvalidArgumentError(Sv(what));
}

// Only digits: absl::SimpleAtoi also takes blanks and signs.
bool ParseNumber(std::string_view text, uint64_t* number) {
  return !text.empty() && text.find_first_not_of("0123456789") == text.npos &&
         absl::SimpleAtoi(Sv(text), number);
}

absl::Status ParseJobs(const std::string& text, std::optional<uint64_t>* jobs) {
  uint64_t number = 0;
  if (ParseNumber(text, &number) && number >= 1 && number <= kJobsMax) {
    *jobs = number;
    return absl::OkStatus();
  }
  return SimFlagError(
      absl::StrCat("--jobs is '", text, "'; it must be in 1..", kJobsMax));
}

absl::Status ParseLimit(const std::string& text, absl::Duration* limit) {
  if (absl::ParseDuration(text, limit) && *limit > absl::ZeroDuration()) {
    return absl::OkStatus();
  }
  return SimFlagError(
      absl::StrCat("--limit is '", text,
                   "'; it must be a positive duration such as 90s or 2m, or "
                   "inf"));
}

absl::Status CheckNames(const SimFlags& flags,
                        const std::vector<Scenario>& scenarios,
                        const PlantedBugs& bugs) {
  const auto is_named = [](const std::string& name) {
    return [&name](const auto& one) { return one.name == name; };
  };
  if (!flags.scenario.empty() &&
      std::none_of(scenarios.begin(), scenarios.end(),
                   is_named(flags.scenario))) {
    return SimFlagError(absl::StrCat("unknown scenario '", flags.scenario,
                                     "'; choose from: ", NamesOf(scenarios)));
  }
  if (!flags.bug.empty() &&
      std::none_of(bugs.bugs.begin(), bugs.bugs.end(), is_named(flags.bug))) {
    return SimFlagError(absl::StrCat("unknown bug '", flags.bug,
                                     "'; --list-bugs lists the planted bugs"));
  }
  return absl::OkStatus();
}

absl::Status CheckFlagCombinations(const SimFlags& flags,
                                   const std::vector<Scenario>& scenarios) {
  if (flags.help || flags.list || flags.list_bugs) return absl::OkStatus();
  const bool replays = !flags.replay.empty();
  const bool searches =
      !flags.bug.empty() && !replays && flags.scenario.empty();
  if (replays && flags.seeds.has_value()) {
    return SimFlagError(
        "--replay and --seeds cannot be combined: the file names the "
        "seeds");
  }
  if (replays && flags.jobs.has_value()) {
    return SimFlagError(
        "--replay and --jobs cannot be combined: replays run one at a time");
  }
  std::error_code error;
  if (replays && !flags.out.empty() &&
      std::filesystem::equivalent(flags.replay, flags.out, error)) {
    return SimFlagError(
        "--replay and --out name the same file: histories that now pass would "
        "be lost; choose another --out");
  }
  if (flags.here && !replays &&
      (searches || !flags.seeds || flags.seeds->first != flags.seeds->last)) {
    return SimFlagError(
        "--here runs one history; give a scenario and one seed, or --replay");
  }
  if (replays || searches) return absl::OkStatus();
  if (flags.scenario.empty()) {
    return SimFlagError(
        absl::StrCat("missing scenario; choose from: ", NamesOf(scenarios)));
  }
  if (!flags.seeds.has_value()) {
    return SimFlagError(
        "--seeds is missing; it must be FIRST-LAST, or one number");
  }
  return absl::OkStatus();
}

// Returns the field of a boolean option, or nullptr if `name` is not one.
bool* SwitchOf(const std::string& name, bool with_bugs, SimFlags* flags) {
  if (name == "--help") return &flags->help;
  if (name == "--list") return &flags->list;
  if (name == "--shrink") return &flags->shrink;
  if (name == "--trace") return &flags->trace;
  if (name == "--here") return &flags->here;
  if (name == "--list-bugs" && with_bugs) return &flags->list_bugs;
  return nullptr;
}

bool TakesValue(const std::string& name, bool with_bugs) {
  return name == "--seeds" || name == "--jobs" || name == "--replay" ||
         name == "--out" || name == "--scripts" || name == "--limit" ||
         (name == "--bug" && with_bugs);
}

absl::Status SetValue(const std::string& name, const std::string& value,
                      SimFlags* flags) {
  if (value.empty() || value.substr(0, 2) == "--") {
    return SimFlagError(absl::StrCat("missing value for ", name));
  }
  if (name == "--jobs") return ParseJobs(value, &flags->jobs);
  if (name == "--limit") return ParseLimit(value, &flags->limit);
  if (name == "--seeds") {
    const absl::StatusOr<SeedRange> seeds = ParseSeeds(value);
    if (seeds.ok()) flags->seeds = *seeds;
    return seeds.status();
  }
  std::string& text = name == "--replay"    ? flags->replay
                      : name == "--out"     ? flags->out
                      : name == "--scripts" ? flags->scripts
                                            : flags->bug;
  text = value;
  return absl::OkStatus();
}

}  // namespace

std::string NamesOf(const std::vector<Scenario>& scenarios) {
  std::string names;
  for (const Scenario& scenario : scenarios) {
    absl::StrAppend(&names, names.empty() ? "" : ", ", scenario.name);
  }
  return names;
}

absl::StatusOr<SeedRange> ParseSeeds(std::string_view text) {
  SeedRange seeds;
  const size_t dash = text.find('-');
  const std::string_view last =
      dash == text.npos ? text : text.substr(dash + 1);
  if (!ParseNumber(text.substr(0, dash), &seeds.first) ||
      !ParseNumber(last, &seeds.last)) {
    return SimFlagError(absl::StrCat(
        "--seeds is '", Sv(text),
        "'; it must be FIRST-LAST, or one number, in 0..", UINT64_MAX));
  }
  if (seeds.first > seeds.last) {
    return SimFlagError(absl::StrCat("--seeds is '", Sv(text), "'; ",
                                     seeds.first, " must not be above ",
                                     seeds.last));
  }
  return seeds;
}

absl::StatusOr<SimFlags> ParseSimFlags(
    const std::vector<std::string>& arguments,
    const std::vector<Scenario>& scenarios, const PlantedBugs& bugs) {
  const bool with_bugs = !bugs.bugs.empty();
  SimFlags flags;
  std::set<std::string> given;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& name = arguments[i];
    if (name.empty() || name[0] != '-') {
      if (!flags.scenario.empty()) {
        return SimFlagError(absl::StrCat("'", name,
                                         "' is one scenario too many, after '",
                                         flags.scenario, "'"));
      }
      flags.scenario = name;
      continue;
    }
    if (!given.insert(name).second) {
      return SimFlagError(absl::StrCat(name, " is given twice"));
    }
    if (bool* const is_on = SwitchOf(name, with_bugs, &flags)) {
      *is_on = true;
    } else if (TakesValue(name, with_bugs)) {
      ++i;
      absl::Status set =
          SetValue(name, i < arguments.size() ? arguments[i] : "", &flags);
      if (!set.ok()) return set;
    } else {
      return SimFlagError(absl::StrCat("unknown option '", name, "'"));
    }
  }
  if (flags.here && given.count("--limit") > 0) {
    return SimFlagError(
        "--here and --limit cannot be combined: only a child process can be "
        "timed out");
  }
  absl::Status status = CheckNames(flags, scenarios, bugs);
  if (status.ok()) status = CheckFlagCombinations(flags, scenarios);
  if (!status.ok()) return status;
  return flags;
}

std::string SimUsage(std::string_view program, bool with_bugs) {
  const auto name = Sv(program);
  return absl::StrCat(
      "usage: ", name, " SCENARIO --seeds FIRST-LAST [--jobs N] [OPTION]...\n",
      "       ", name, " [SCENARIO] --replay FILE [OPTION]...\n", "       ",
      name, " --list | --help\n",
      with_bugs
          ? absl::StrCat("       ", name,
                         " SCENARIO --seeds FIRST-LAST --bug NAME "
                         "[OPTION]...\n       ",
                         name, " --bug NAME [--seeds FIRST-LAST] [--jobs N] ",
                         "[OPTION]...\n       ", name,
                         " --bug NAME --replay FILE [OPTION]...\n", "       ",
                         name, " --list-bugs\n")
          : "");
}

std::string SimHelp(std::string_view program, bool with_bugs) {
  return absl::StrCat(
      SimUsage(program, with_bugs),
      "\n"
      "Runs simulated histories in child processes and reports the lowest\n"
      "seed that fails, crashes or hangs.\n"
      "\n"
      "  --seeds FIRST-LAST  run this range of seeds, or a single seed\n"
      "  --jobs N            use N processes; the output is the same\n"
      "  --replay FILE       rerun the histories in FILE with their faults\n"
      "  --shrink            remove faults that a failure does not need;\n"
      "                      each attempt that hangs takes the full --limit\n"
      "  --trace             print the trace of a single or failing history\n"
      "  --out FILE          save failures for --replay, before and after\n"
      "                      shrinking; FILE is untouched if nothing fails\n"
      "  --scripts FOLDER    record the coordinator and participant steps of\n"
      "                      one history in FOLDER/SCENARIO-SEED\n"
      "  --limit TIME        real time after which a history counts as hung\n"
      "                      (default 60s; inf for no limit)\n"
      "  --here              run one history in this process, for a debugger\n"
      "  --list              list the scenarios\n",
      with_bugs
          ? "  --bug NAME          activate a planted bug; without SCENARIO,\n"
            "                      search for a seed that exposes it\n"
            "  --list-bugs         list the planted bugs\n"
          : "",
      "\n"
      "Exit status:\n"
      "  0  no history failed\n"
      "  1  a history failed\n"
      "  2  usage, file or process error\n"
      "  3  no history failed, but faults in the replay file no longer occur\n",
      with_bugs ? "A search (--bug without SCENARIO or --replay) exits with 0\n"
                  "if it finds the bug and 1 if it does not.\n"
                : "");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
