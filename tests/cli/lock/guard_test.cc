// SPDX-License-Identifier: Apache-2.0
//
// No command runs before its guard is ready.

#include "src/cli/lock/guard.h"

#include <pthread.h>
#include <signal.h>
#include <sys/types.h>
#include <unistd.h>

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace trivet {
namespace guard_test {
namespace {

// While this is the test's pid, any other process dies when it has forked.
pid_t only_survivor = 0;

void DieUnlessSurvivor() {
  if (only_survivor != 0 && getpid() != only_survivor) raise(SIGKILL);
}

class GuardTest : public ::testing::Test {
 protected:
  GuardTest() { EXPECT_EQ(pipe(output_), 0); }
  ~GuardTest() override { close(output_[0]); }

  // The command says 'y' if the guard leads a session, and otherwise 'n'.
  absl::StatusOr<cli::Guard> Start() const {
    return cli::Guard::Start([this] {
      const char said = getsid(getppid()) == getppid() ? 'y' : 'n';
      _exit(write(output_[1], &said, 1) == 1 ? 0 : 1);
    });
  }

  // Waits until the command has said something, or its process has ended.
  std::string Said() const {
    close(output_[1]);
    char said = 0;
    return read(output_[0], &said, 1) == 1 ? std::string(1, said) : "";
  }

 private:
  int output_[2] = {-1, -1};
};

TEST_F(GuardTest, TheCommandStartsAfterTheGuardHasItsSession) {
  const absl::StatusOr<cli::Guard> guard = Start();
  EXPECT_TRUE(guard.ok()) << guard.status();
  EXPECT_EQ(Said(), "y");
}

TEST_F(GuardTest, TheCommandNeverStartsIfTheGuardIsKilledAtOnce) {
  ASSERT_EQ(pthread_atfork(nullptr, DieUnlessSurvivor, nullptr), 0);
  only_survivor = getpid();
  const absl::Status started = Start().status();
  only_survivor = 0;
  EXPECT_EQ(started.code(), absl::StatusCode::kAborted);
  EXPECT_THAT(started.message(), ::testing::HasSubstr("was not started"));
  EXPECT_EQ(Said(), "");
}

}  // namespace
}  // namespace guard_test
}  // namespace trivet
