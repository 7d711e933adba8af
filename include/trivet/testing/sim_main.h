// SPDX-License-Identifier: Apache-2.0
//
// SimMain: a main() that finds, shrinks and replays failing histories of your
// service.
//
//   History RunMailbox(const HistoryOptions& options) {
//     Violations violations;
//     Simulation sim(options, FaultOptions::Swarm(options.seed));
//     // ... add hosts, run, check ...
//     return sim.Report(violations);
//   }
//   int main(int argc, char** argv) {
//     return SimMain(argc, argv, {{"mailbox", RunMailbox}});
//   }
//
//   sim mailbox --seeds 1-5000              report the lowest failing seed
//       --jobs N                            use N processes (same output)
//       --shrink                            remove unnecessary faults
//       --trace                             print the trace
//       --out FILE                          save failures as a replay file
//       --limit TIME                        real time allowed per history
//       --here                              do not fork, for a debugger
//       --scripts FOLDER                    record the steps of coordinators
//                                           and participants
//   sim --replay FILE                       rerun the histories in FILE
//   sim --list                              list the scenarios
//   sim mailbox --seeds 1-50 --bug NAME     run with a planted bug
//   sim --bug NAME                          test that a planted bug is found
//   sim --bug NAME --replay FILE            replay with a planted bug
//   sim --list-bugs
//   sim --help
//
// Histories run in child processes, so a crash or hang is reported and shrunk
// like any other failure, with its seed and faults.
//
// Scenarios must be deterministic for a given seed; see simulation.h.
// examples/07_simulate_your_service is a complete program.

#ifndef TRIVET_TESTING_SIM_MAIN_H_
#define TRIVET_TESTING_SIM_MAIN_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// A named simulation test. Child processes call `run` for one history after
// another, so it must keep no state between calls. A child is a fork of the
// program and exits normally: it runs static destructors and std::atexit()
// handlers. Its stderr is shown after it exits; very long output is cut to its
// tail.
struct TRIVET_EXPORT Scenario {
  std::string name;  // One word without '#', '/' or a leading '-'.
  std::function<History(const HistoryOptions& options)> run;
};

// Deliberate bugs that prove that the checkers work. `--bug NAME` activates
// one, and succeeds if some history fails with the bug and passes without it.
struct TRIVET_EXPORT PlantedBugs {
  // One planted bug, and where to search for it.
  struct Bug {
    std::string name;
    std::string scenario;        // The scenario to search in.
    uint64_t histories_max = 0;  // How many seeds to try, starting at 0.
  };
  std::vector<Bug> bugs;
  std::function<void(std::string_view name)> activate;  // "" deactivates.
};

// Returns the exit status for main():
//
//   0  No history failed.
//   1  A history failed. Its seed, configuration, violations and faults are on
//      stdout.
//   2  Usage, file or process error. The reason is on stderr.
//   3  No history failed, but the replay file is stale: it names faults that
//      no longer occur.
//
// A search for a planted bug (--bug without a scenario or --replay) instead
// returns 0 if the bug was found and 1 if not.
// REQUIRES: the process has only one thread.
TRIVET_EXPORT int SimMain(int argc, char** argv,
                          const std::vector<Scenario>& scenarios,
                          const PlantedBugs& bugs = {});

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_SIM_MAIN_H_
