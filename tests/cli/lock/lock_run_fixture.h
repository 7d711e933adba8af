// SPDX-License-Identifier: Apache-2.0
//
// Runs `trivet lock` as a process and collects what it prints.

#ifndef TRIVET_TESTS_CLI_LOCK_LOCK_RUN_FIXTURE_H_
#define TRIVET_TESTS_CLI_LOCK_LOCK_RUN_FIXTURE_H_

#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"

namespace trivet {

using Words = std::vector<std::string>;

// Installs a seccomp filter: this process and its children can no longer kill.
inline void ForbidToKill() {
  sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_kill, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog filter = {std::size(rules), rules};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
      prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0) {
    _exit(98);
  }
}

// A process, and both that it prints together. Whatever it starts shares its
// output: the end of that is the end of all. It leads a session, which has no
// terminal or the one at `terminal`; its standard input is none.
class Process {
 public:
  explicit Process(Words words, const char* terminal = nullptr,
                   bool may_kill = true) {
    std::vector<char*> argv;
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    int ends[2];
    EXPECT_EQ(pipe2(ends, O_CLOEXEC), 0);
    pid_ = fork();
    if (pid_ == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      setsid();
      if (terminal != nullptr) open(terminal, O_RDWR | O_CLOEXEC);
      const int nothing = open("/dev/null", O_RDONLY);
      dup2(nothing, STDIN_FILENO);
      dup2(ends[1], STDOUT_FILENO);
      dup2(ends[1], STDERR_FILENO);
      if (!may_kill) ForbidToKill();
      execv(argv[0], argv.data());
      _exit(99);
    }
    close(ends[1]);
    output_ = ends[0];
  }
  ~Process() {
    if (pid_ > 0) {
      kill(pid_, SIGKILL);
      waitpid(pid_, nullptr, 0);
    }
    close(output_);
  }
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  pid_t pid() const { return pid_; }
  const std::string& said() const { return said_; }
  void Send(int signal) const { kill(pid_, signal); }

  // Until it has printed this.
  void AwaitSaying(const std::string& what) {
    while (!absl::StrContains(said_, what)) {
      ASSERT_TRUE(Read()) << "it said: " << said_;
    }
  }

  bool HasEnded() const {
    siginfo_t info{};
    const auto id = static_cast<id_t>(pid_);
    EXPECT_EQ(waitid(P_PID, id, &info, WEXITED | WNOHANG | WNOWAIT), 0);
    return info.si_pid == pid_;
  }

  // Until all has ended. As a shell has it.
  int Status() {
    while (Read()) {
    }
    int status = 0;
    EXPECT_EQ(waitpid(pid_, &status, 0), pid_);
    pid_ = 0;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

 private:
  bool Read() {
    std::array<char, 4096> buffer;
    const ssize_t got = read(output_, buffer.data(), buffer.size());
    if (got > 0) said_.append(buffer.data(), static_cast<size_t>(got));
    return got > 0;
  }

  pid_t pid_ = 0;
  int output_ = -1;
  std::string said_;
};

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

}  // namespace trivet

#endif  // TRIVET_TESTS_CLI_LOCK_LOCK_RUN_FIXTURE_H_
