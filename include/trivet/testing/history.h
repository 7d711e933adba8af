// SPDX-License-Identifier: Apache-2.0
//
// History: the result of one simulation run. HistoryOptions selects the run;
// equal options give equal histories.
//
//   HistoryOptions --> your scenario --> Simulation --> History
//     seed                                                violations
//     faults left out, for shrinking                      faults that struck
//     trace, scripts wanted or not                        hash, trace, counters
//
// Thread safety: value types.

#ifndef TRIVET_TESTING_HISTORY_H_
#define TRIVET_TESTING_HISTORY_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// A randomly injected fault. Its id consists of its class, its location and the
// number of earlier draws there. The id does not refer to other faults, so it
// survives changes elsewhere in the history.
struct SimFault {
  std::string kind;  // "envelope loss"
  std::string id;    // "envelope loss bank -> shard-a 17"
  std::string text;  // "1.250000s envelope loss bank -> shard-a 17"
};

// Suppresses some of the faults that the seed would inject.
struct FaultFilter {
  std::vector<std::string> off;    // Fields of FaultOptions to reset.
  std::vector<std::string> muted;  // Ids of faults to suppress.
  // If set, only the faults with these ids are injected.
  std::optional<std::vector<std::string>> kept;

  bool empty() const { return off.empty() && muted.empty() && !kept; }
};

// Receives the scripts of a history. A script lists the inputs and effects of
// one coordinator or participant from its start to its end. `script` names one
// such run of a role, and is usable as a file name, such as "007_till_on_desk".
// The sink should append `text` to that script. The sink gets each input before
// the step runs, so a step that kills the process is recorded too. It gets the
// step's effects afterwards.
using ScriptSink =
    std::function<void(const std::string& script, std::string_view text)>;

// The seed of one simulation run, and what to suppress and record in it.
struct TRIVET_EXPORT HistoryOptions {
  uint64_t seed = 0;
  FaultFilter faults;
  bool trace = false;  // Fill in History::trace.

  // Called as each fault is injected, so that the faults are known even if the
  // run crashes and returns no History.
  std::function<void(const SimFault& fault)> on_fault = nullptr;

  ScriptSink scripts = nullptr;  // nullptr: record no scripts.
};

// Simulation::Report() fills in everything but the counters.
struct History {
  Violations violations;
  std::string configuration;         // What the seed chose, as text.
  std::vector<std::string> classes;  // Fields of FaultOptions that were on.
  std::vector<SimFault> faults;
  std::vector<std::string>
      left_out;  // Ids of faults that the filter suppressed.
  std::string trace;
  uint64_t hash = 0;
  uint64_t events = 0;
  // Named counts of the work that the scenario checked, such as commits.
  // SimMain prints their sums over all seeds, which exposes a scenario that
  // checks nothing.
  std::map<std::string, uint64_t> counters;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_HISTORY_H_
