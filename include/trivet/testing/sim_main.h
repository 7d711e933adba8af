// SPDX-License-Identifier: Apache-2.0
//
// SimMain: a main() that finds, shrinks and replays failing histories of your
// service. A *history* is one simulation run with one seed. To *shrink* a
// history is to remove the injected faults that its failure does not need. A
// *scenario* is your function that runs one history, such as RunMailbox below.
// A *replay file* lists the seeds and faults of histories, so that they can be
// run again. A *planted bug* is a deliberate bug that you can turn on, to test
// that a scenario detects it.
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

// A named simulation test. A child process calls `run` for one history after
// another, so `run` must keep no state between calls. Each child process is a
// fork of the program. The child exits normally, so it runs static destructors
// and std::atexit() handlers. A child's stderr is shown after the child exits.
// If that output is very long, only its end is shown.
struct TRIVET_EXPORT Scenario {
  std::string name;  // One word without '#', '/' or a leading '-'.
  std::function<History(const HistoryOptions& options)> run;
};

// Deliberate bugs, which show that your scenarios can detect a failure. `--bug
// NAME` activates one bug. That command succeeds if some history fails with the
// bug and passes without the bug.
struct TRIVET_EXPORT PlantedBugs {
  // One planted bug, and where to search for it.
  struct Bug {
    std::string name;
    std::string scenario;        // The scenario to search in.
    uint64_t histories_max = 0;  // How many seeds to try, starting at 0.
  };
  std::vector<Bug> bugs;
  // Your function that turns on the bug `name`. An empty name turns the bug off
  // again.
  std::function<void(std::string_view name)> activate;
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
// With --bug, but with neither a scenario nor --replay, SimMain searches for
// the planted bug. It then returns 0 if it has found the bug, and 1 if it has
// not.
// REQUIRES: the process has only one thread.
TRIVET_EXPORT int SimMain(int argc, char** argv,
                          const std::vector<Scenario>& scenarios,
                          const PlantedBugs& bugs = {});

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_SIM_MAIN_H_
