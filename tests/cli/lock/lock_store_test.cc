// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock` uses only a store that its user has chosen.

#include <filesystem>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/support/process.h"

namespace trivet {
namespace lock_store_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr int kInvalidArguments = 105;

class LockStoreTest : public LockRunTest {
 protected:
  // Runs `trivet lock WORDS...` with a home folder and no variable that names a
  // store, as cron does. Then sets `variable`. Returns the output.
  std::string Lock(const std::string& variable, Words words, int status) const {
    words.insert(words.begin(),
                 {"/usr/bin/env", "-uXDG_STATE_HOME", "-uTRIVET_LOCK_BACKEND",
                  "HOME=" + home_, variable, TRIVET_TOOL, "lock"});
    Process process(std::move(words));
    EXPECT_EQ(process.Status(), status) << process.said();
    return process.said();
  }

  void ExpectRefusal(const std::string& variable, const Words& words) const {
    EXPECT_THAT(Lock(variable, words, kInvalidArguments),
                AllOf(HasSubstr("--backend URL"),
                      HasSubstr("TRIVET_LOCK_BACKEND"), HasSubstr("--local")));
    EXPECT_FALSE(std::filesystem::exists(home_));
    EXPECT_FALSE(std::filesystem::exists(ran_));
  }

  const std::string home_ = folder_.Sub("home");
  const std::string ran_ = folder_.Sub("ran");
  const std::string with_store_ = "TRIVET_LOCK_BACKEND=" + backend_;
  const std::string dropped_ = "OTHER=1";
};

TEST_F(LockStoreTest, EveryCommandFailsIfTheVariableWasDropped) {
  ExpectRefusal(dropped_, {"run", "job", "touch", ran_});
  ExpectRefusal(dropped_, {"run", "--once-per", "1h", "job", "touch", ran_});
  ExpectRefusal(dropped_, {"status", "job"});
  ExpectRefusal(dropped_, {"list"});
  ExpectRefusal(dropped_, {"break", "--yes", "job"});
  ExpectRefusal(dropped_, {"reset", "--yes", "job"});
}

TEST_F(LockStoreTest, AnEmptyUrlSelectsNoOtherStore) {
  ExpectRefusal("TRIVET_LOCK_BACKEND=", {"run", "job", "touch", ran_});
  ExpectRefusal(dropped_, {"run", "--backend", "", "job", "touch", ran_});
  ExpectRefusal(with_store_, {"run", "--backend", "", "job", "touch", ran_});
}

TEST_F(LockStoreTest, ANestedRunNeedsAStoreToo) {
  ExpectRefusal(dropped_, {"run", "--backend", backend_, "outer", TRIVET_TOOL,
                           "lock", "run", "inner", "touch", ran_});
  Lock(with_store_,
       {"run", "job", TRIVET_TOOL, "lock", "run", "-n", "job", "true"}, 75);
}

TEST_F(LockStoreTest, LocalSelectsAFileOfTheUser) {
  EXPECT_THAT(Lock(dropped_, {"status", "--local", "job"}, 0),
              HasSubstr("job: free\n"));
  EXPECT_THAT(Lock(with_store_,
                   {"run", "--local", "job", TRIVET_TOOL, "lock", "status",
                    "--local", "job"},
                   0),
              HasSubstr("job: held"));
  EXPECT_TRUE(std::filesystem::exists(home_ + "/.local/state/trivet/locks.db"));
  EXPECT_FALSE(std::filesystem::exists(folder_.Sub("locks.db")));
  Lock("XDG_STATE_HOME=" + home_ + "/%?", {"run", "--local", "job", "true"}, 0);
  EXPECT_TRUE(std::filesystem::exists(home_ + "/%?/trivet/locks.db"));
  EXPECT_THAT(Lock("HOME=", {"list", "--local"}, kInvalidArguments),
              HasSubstr("absolute path in XDG_STATE_HOME or HOME"));
}

TEST_F(LockStoreTest, TwoStoresAreRefused) {
  EXPECT_THAT(Lock(dropped_, {"list", "--local", "--backend", backend_}, 108),
              HasSubstr("--local excludes --backend"));
  EXPECT_THAT(Lock(dropped_, {"list", "--local", "--all-users"}, 108),
              HasSubstr("--local excludes --all-users"));
}

TEST_F(LockStoreTest, ARefusedLocalFileHasAWayOut) {
  std::filesystem::create_directories(home_ + "/.local/state/trivet/locks.db");
  EXPECT_THAT(Lock(dropped_, {"run", "--local", "job", "true"}, 1),
              HasSubstr("set XDG_STATE_HOME to a folder on a local disk"));
}

}  // namespace
}  // namespace lock_store_test
}  // namespace trivet
