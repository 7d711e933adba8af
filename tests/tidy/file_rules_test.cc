// SPDX-License-Identifier: Apache-2.0
//
// Each rule for one file, tried on a planted violation and on text that looks
// like one and is none.

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/rules.h"
#include "tests/tidy/source.h"

namespace trivet {
namespace tidy {
namespace {

struct Planted {
  std::string_view rule;
  std::string path;
  std::string text;
  std::string complaint;  // Part of it; empty: none is expected.
};

const Planted kPlanted[] = {

    // Includes.
    {"RoomsEnterOnlyWhomTheyMay", "src/ring/a.cc",
     "#include \"trivet/host/executor.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/lock/a.cc", "#include \"src/txn/b.h\"\n",
     "lock may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/txn/a.cc",
     "#include \"trivet/adapters/file/file_log.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/txn/a.cc",
     "#include \"trivet/testing/simulation.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/txn/a.cc", "#include <sqlite3.h>\n",
     "abseil and the standard library only"},
    {"RoomsEnterOnlyWhomTheyMay", "src/txn/a.cc", "#include \"a.h\"\n",
     "abseil and the standard library only"},
    {"RoomsEnterOnlyWhomTheyMay", "src/txn/a.cc",
     "#include \"tests/support/fake.h\"\n", "does not know its tests"},
    {"RoomsEnterOnlyWhomTheyMay", "src/txn/a.cc",
     "#include <trivet/txn/resource.h>\n", "stand in quotes"},
    {"RoomsEnterOnlyWhomTheyMay", "include/trivet/txn/a.h",
     "#include \"src/internal/pump.h\"\n", "no private one"},
    {"RoomsEnterOnlyWhomTheyMay", "src/adapters/memory/a.cc",
     "#include \"trivet/lock/lock_client.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/host/a.cc",
     "#include \"src/internal/pump.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/io/a.cc",
     "#include \"trivet/lock/lock_backend.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/store/a.cc",
     "#include \"src/adapters/redis/b.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/adapters/redis/a.cc",
     "#include \"src/adapters/etcd/b.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "src/adapters/redis/a.cc",
     "#include \"trivet/parts/locks/locks.h\"\n", "may not enter"},
    {"RoomsEnterOnlyWhomTheyMay", "include/trivet/testing/simulation.h",
     "#include <gtest/gtest.h>\n", "abseil and the standard library only"},
    {"RoomsEnterOnlyWhomTheyMay", "examples/01_ring/main.cc",
     "#include \"src/internal/strings.h\"\n", "what a stranger sees"},
    {"RoomsEnterOnlyWhomTheyMay", "src/lock/a.cc",
     "#include <map>\n#include \"absl/status/status.h\"\n"
     "#include \"src/internal/pump.h\"\n#include \"src/lock/b.h\"\n"
     "#include \"trivet/config.h\"\n#include \"trivet/host/executor.h\"\n"
     "// #include \"trivet/txn/resource.h\"\n",
     ""},
    {"RoomsEnterOnlyWhomTheyMay", "src/adapters/memory/a.cc",
     "#include <unistd.h>\n#include \"trivet/lock/lock_backend.h\"\n", ""},
    {"RoomsEnterOnlyWhomTheyMay", "src/ring/token.cc",
     "#include \"xxhash.h\"\n", ""},

    // Machines.
    {"MachinesArePure", "src/txn/coordinator/coordinator_machine.cc",
     "#include \"trivet/host/executor.h\"\n", "a machine is pure"},
    {"MachinesArePure", "src/txn/coordinator/coordinator_machine.cc",
     "#include <mutex>\n", "a machine is pure"},
    {"MachinesArePure", "include/trivet/lock/lease_machine.h",
     "virtual void F();\n", "'virtual'"},
    {"MachinesArePure", "src/lock/lease_machine.cc",
     "absl::MutexLock lock(&mu_); absl::Mutex mu_;\n", "'absl::Mutex'"},
    {"MachinesArePure", "src/lock/lease_machine.cc",
     "// virtual, Executor\nvoid F(const char* = \"virtual\");\n", ""},
    {"MachinesArePure", "src/lock/lock_client.cc",
     "#include \"trivet/host/executor.h\"\n", ""},

    // Words.
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc", "throw 1;\n", "'throw'"},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc", "std::cout << 1;\n",
     "'std::cout'"},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc", "usleep(1);\n", "'usleep("},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc",
     "std::this_thread::sleep_for(d);\n", "'sleep_for("},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc", "absl::SleepFor(d);\n",
     "'absl::SleepFor'"},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc", "absl::Now();\n",
     "'absl::Now'"},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc", "time(nullptr);\n",
     "'time(nullptr)'"},
    {"ForbiddenWordsAreAbsent", "include/trivet/lock/a.h",
     std::string("// TO") + "DO: more\n", "finish it"},
    {"ForbiddenWordsAreAbsent", "src/lock/a.cc",
     "// We never throw, nor absl::Now().\nF(\"throw\"); asleep(1);\n", ""},
    {"ForbiddenWordsAreAbsent", "tests/lock/a.cc", "throw 1;\n", ""},

    // Locking.
    {"ThereIsOneWayToLock", "src/lock/a.cc", "absl::Mutex mu;\n",
     "'absl::Mutex'"},
    {"ThereIsOneWayToLock", "examples/a/main.cc", "absl::Notification n;\n",
     "'absl::Notification'"},
    {"ThereIsOneWayToLock", "src/io/a.cc",
     "absl::SetMutexDeadlockDetectionMode(mode);\n", "DetectionMode'"},
    {"ThereIsOneWayToLock", "tests/lock/a.cc",
     "#include \"absl/synchronization/barrier.h\"\n", "barrier.h"},
    {"ThereIsOneWayToLock", "src/lock/a.cc", "std::shared_mutex mu;\n",
     "'std::shared_mutex'"},
    {"ThereIsOneWayToLock", "src/lock/a.cc",
     "internal::Mutex mu;  // Not absl::Mutex.\n", ""},
    {"ThereIsOneWayToLock", "examples/a/main.cc", "std::mutex mu;\n", ""},

    // Vocabulary.
    {"PublicHeadersSpeakStdVocabulary", "include/trivet/lock/a.h",
     "void F(absl::string_view);\n", "'absl::string_view'"},
    {"PublicHeadersSpeakStdVocabulary", "include/trivet/lock/a.h",
     "absl::optional<int> a;\n", "'absl::optional'"},
    {"PublicHeadersSpeakStdVocabulary", "include/trivet/lock/a.h",
     "std::optional<int> a;  // Not "
     "absl::optional.\nabsl::AnyInvocable<int()> "
     "b;\n",
     ""},
    {"PublicHeadersSpeakStdVocabulary", "src/internal/strings.h",
     "absl::string_view a;\n", ""},

    // Sleeps.
    {"TestsDoNotSleep", "tests/lock/a_test.cc",
     "std::this_thread::sleep_for(d);\n", "virtual time"},
    {"TestsDoNotSleep", "tests/lock/a_test.cc", "absl::SleepFor(d);\n",
     "virtual time"},
    {"TestsDoNotSleep", "tests/support/real_time.cc", "absl::SleepFor(d);\n",
     ""},
    {"TestsDoNotSleep", "tests/lock/a_test.cc",
     "// no sleep_for(1)\nDoesNotSleep();\n", ""},
};

TEST(FileRulesTest, FindViolationsWhereTheyArePlantedAndOnlyThere) {
  for (const Planted& planted : kPlanted) {
    SCOPED_TRACE(planted.path + ":\n" + planted.text);
    Violations violations;
    for (const FileRule& rule : FileRules()) {
      if (rule.name != planted.rule) continue;
      violations = rule.check(Source(planted.path, planted.text));
    }
    const std::string said = ToString(violations);
    if (planted.complaint.empty()) {
      EXPECT_EQ(said, "");
    } else {
      EXPECT_NE(said.find(planted.complaint), std::string::npos)
          << "expected: " << planted.complaint << "\nsaid: " << said;
    }
  }
}

TEST(FileRulesTest, EveryRuleIsShownAbleToFailAndToHold) {
  for (const FileRule& rule : FileRules()) {
    std::set<bool> complains;
    for (const Planted& planted : kPlanted) {
      if (planted.rule == rule.name) {
        complains.insert(!planted.complaint.empty());
      }
    }
    EXPECT_EQ(complains.size(), 2u) << rule.name;
  }
}

TEST(SourceTest, BlanksCommentsAndLiteralsAndNothingElse) {
  EXPECT_EQ(BlankCommentsAndLiterals("a; // b\nc /* d\n */ e"),
            "a;     \nc     \n    e");
  EXPECT_EQ(BlankCommentsAndLiterals("f(\"a\\\"b\", 'c', '\\'', 1'000)"),
            "f(      ,    ,     , 1'000)");
  EXPECT_EQ(BlankCommentsAndLiterals("x = R\"a(\" // )b\" )a\"; y"),
            "x =                 ; y");
}

}  // namespace
}  // namespace tidy
}  // namespace trivet
