// SPDX-License-Identifier: Apache-2.0
//
// A failing seed becomes a script: where a planted bug fails a history, a
// script of that history shows its effect, and the sound machine has another.

#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/bugs.h"
#include "tests/sim/history.h"
#include "tests/sim/scripts.h"
#include "tests/txn/script_runner.h"

namespace trivet {
namespace sim {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class Bug {
 public:
  explicit Bug(const std::string& name) { Bugs().activate(name); }
  ~Bug() { Bugs().activate(""); }
};

// The first history that fails by the bug that is active.
Scripts ScriptsOfAFailure() {
  for (uint64_t seed = 0; seed < 500; ++seed) {
    HistoryOptions options;
    options.seed = seed;
    Scripts scripts;
    if (!RunWithScripts(RunTxnHistory, options, &scripts).violations.empty()) {
      return scripts;
    }
  }
  return {};
}

// Of the first of the scripts to which the machine does not keep: what happened
// and where it goes on otherwise.
struct Difference {
  std::string command;
  std::string was;
  std::string is;
};

Difference FirstDifference(const Scripts& scripts) {
  for (const auto& [name, script] : scripts) {
    std::istringstream before(script);
    std::istringstream after(RunScript(script));
    Difference difference;
    bool happens = true;  // Else it is what that led to.
    while (std::getline(before, difference.was)) {
      std::getline(after, difference.is);
      if (difference.was != difference.is) return difference;
      happens = difference.was != "----" && (happens || difference.was.empty());
      if (happens) difference.command = difference.was;
    }
  }
  return {};
}

void ExpectFaithful(const Scripts& scripts) {
  for (const auto& [name, script] : scripts) {
    EXPECT_EQ(script, RunScript(script)) << name;
  }
}

Difference DifferenceMadeBy(const std::string& name) {
  Scripts scripts;
  {
    const Bug bug(name);
    scripts = ScriptsOfAFailure();
    EXPECT_FALSE(scripts.empty()) << name << " is not found";
    ExpectFaithful(scripts);  // It is what the machine with the bug does.
  }
  return FirstDifference(scripts);
}

std::string ReadScript(const std::string& name) {
  const std::ifstream file("tests/txn/scripts/" + name + ".txt");
  std::ostringstream script;
  script << file.rdbuf();
  return script.str();
}

// A yes leaves with the record that it has to wait for.
TEST(SimScripts, AVoteBeforeTheForceShows) {
  const Difference difference = DifferenceMadeBy("vote_before_force");
  EXPECT_THAT(difference.command,
              AllOf(StartsWith("voted "), HasSubstr(" yes")));
  EXPECT_THAT(difference.was,
              AllOf(StartsWith("send "), HasSubstr(" VoteReply ")));
  EXPECT_EQ(difference.is, "");
}

// A commit is acknowledged before it is durable here.
TEST(SimScripts, AnAckBeforeTheForceShows) {
  const Difference difference = DifferenceMadeBy("ack_before_durable");
  EXPECT_THAT(difference.command, StartsWith("returned "));
  EXPECT_THAT(difference.was,
              AllOf(StartsWith("send "), HasSubstr(" DecisionAck ")));
}

// A machine that was rebuilt from records gives an id that was given before.
TEST(SimScripts, AWrongRecoveryShows) {
  const Difference difference = DifferenceMadeBy("id_reused_after_restart");
  EXPECT_THAT(difference.command, StartsWith("begin 1 "));
  EXPECT_THAT(difference.was, HasSubstr("/1.1 horizon="));
  EXPECT_THAT(difference.is, HasSubstr("/2.1 horizon="));
}

// No history replaces a participant's log by another: a script does.
TEST(SimScripts, AnAckForALostLogShows) {
  const std::string script =
      ReadScript("participant_knows_a_repeat_from_a_lost_log");
  ASSERT_THAT(script, HasSubstr("stopped DATA_LOSS"));
  EXPECT_THAT(RunScript(script), HasSubstr("stopped DATA_LOSS"));
  const Bug bug("unknown_commit_acked");
  EXPECT_THAT(RunScript(script),
              AllOf(Not(HasSubstr("stopped")),
                    HasSubstr("send bank#1 DecisionAck id=bank#1/1.8")));
}

// No driver calls CoordinatorMachine::OutcomeOf: a script does.
TEST(SimScripts, AFinishedCommitThatSeemsUndecidedShows) {
  const std::string script =
      ReadScript("coordinator_commits_when_all_vote_yes");
  EXPECT_THAT(RunScript(script), HasSubstr("is not retained"));
  const Bug bug("let_go_is_undecided");
  EXPECT_THAT(RunScript(script), Not(HasSubstr("is not retained")));
}

TEST(SimScripts, WithoutABugThereIsNoDifference) {
  HistoryOptions options;
  options.seed = 1;
  Scripts scripts;
  EXPECT_TRUE(
      RunWithScripts(RunTxnHistory, options, &scripts).violations.empty());
  EXPECT_GT(scripts.size(), 5u);
  ExpectFaithful(scripts);
}

}  // namespace
}  // namespace sim
}  // namespace trivet
