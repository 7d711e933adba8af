// SPDX-License-Identifier: Apache-2.0
//
// Runs `trivet lock` as a process and collects what it prints.

#ifndef TRIVET_TESTS_CLI_LOCK_LOCK_RUN_FIXTURE_H_
#define TRIVET_TESTS_CLI_LOCK_LOCK_RUN_FIXTURE_H_

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "tests/support/process.h"  // IWYU pragma: export
#include "tests/support/temp_dir.h"

namespace trivet {

// Is hung up when it is destroyed.
class Terminal {
 public:
  Terminal() {
    EXPECT_TRUE(grantpt(keys_) == 0 && unlockpt(keys_) == 0);
    EXPECT_EQ(ptsname_r(keys_, name_.data(), name_.size()), 0);
  }
  ~Terminal() { close(keys_); }
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  const char* name() const { return name_.data(); }
  void Type(char key) const { EXPECT_EQ(write(keys_, &key, 1), 1); }

 private:
  const int keys_ = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
  std::array<char, 64> name_ = {};
};

class LockRunTest : public ::testing::Test {
 protected:
  // trivet lock run OPTIONS job -- COMMAND
  std::unique_ptr<Process> Run(const Words& command, const Words& options = {},
                               const char* terminal = nullptr) {
    Words words = {TRIVET_TOOL, "lock", "run", "--backend", backend_};
    words.insert(words.end(), options.begin(), options.end());
    words.insert(words.end(), {"job", "--"});
    words.insert(words.end(), command.begin(), command.end());
    return std::make_unique<Process>(std::move(words), terminal);
  }
  std::unique_ptr<Process> RunShell(const std::string& script,
                                    const Words& options = {},
                                    const char* terminal = nullptr) {
    return Run({"/bin/sh", "-c", script}, options, terminal);
  }

  // Stops the process at a moment when it does not hold the SQLite write lock.
  void Stop(const Process& process) const {
    const int writing = KeepFromWriting();
    process.Send(SIGSTOP);
    int status = 0;
    EXPECT_EQ(waitpid(process.pid(), &status, WUNTRACED), process.pid());
    close(writing);
  }

  // For longer than its lease of a second lives, while the command goes on.
  void StopForTooLong(const Process& process) {
    Stop(process);
    EXPECT_EQ(RunShell("true")->Status(), 0);  // Takes over the lock.
    process.Send(SIGCONT);
  }

  // Until what it returns is closed nothing is written to the backend: this
  // process has SQLite's lock on writing, "WAL-mode File Format", 2.3.1.
  int KeepFromWriting() const {
    const std::string path = folder_.Sub("locks.db-shm");
    const int file = open(path.c_str(), O_RDWR | O_CLOEXEC);
    struct flock writing {};
    writing.l_type = F_WRLCK;
    writing.l_start = 120;
    writing.l_len = 1;
    EXPECT_EQ(fcntl(file, F_SETLKW, &writing), 0);
    return file;
  }

  const TempDir folder_{WhereSyncsAreCheap()};  // Leases are short here.
  const std::string backend_ = "sqlite://" + folder_.Sub("locks.db");
};

class LockToolTest : public LockRunTest {
 protected:
  // Starts `trivet lock WORDS...`.
  std::unique_ptr<Process> Start(Words words) const {
    words.insert(words.begin(),
                 {"/usr/bin/env", "TRIVET_LOCK_BACKEND=" + backend_,
                  "TRIVET_SHARED_DIR=" + shared_, TRIVET_TOOL, "lock"});
    return std::make_unique<Process>(std::move(words));
  }

  // Runs it to its end, and returns its output.
  std::string Lock(Words words, int status = 0) const {
    const std::unique_ptr<Process> process = Start(std::move(words));
    EXPECT_EQ(process->Status(), status) << process->said();
    return process->said();
  }

  std::string shared_ = folder_.Sub("shared");
};

}  // namespace trivet

#endif  // TRIVET_TESTS_CLI_LOCK_LOCK_RUN_FIXTURE_H_
