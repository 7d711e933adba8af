// SPDX-License-Identifier: Apache-2.0
//
// Process: runs a program and collects what it prints.

#ifndef TRIVET_TESTS_SUPPORT_PROCESS_H_
#define TRIVET_TESTS_SUPPORT_PROCESS_H_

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
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"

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
                   bool may_kill = true)
      : Process(std::move(words), terminal, may_kill, /*leads_session=*/true) {}

  // For busy processes beside a server. Linux shares the processors equally
  // among sessions, so with a session each they would starve the test's own.
  struct InThisSession {};
  Process(InThisSession, Words words)
      : Process(std::move(words), nullptr, /*may_kill=*/true,
                /*leads_session=*/false) {}

  Process(Words words, const char* terminal, bool may_kill,
          bool leads_session) {
    std::vector<char*> argv;
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    int ends[2];
    EXPECT_EQ(pipe2(ends, O_CLOEXEC), 0);
    pid_ = fork();
    if (pid_ == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      if (leads_session) setsid();
      if (terminal != nullptr) open(terminal, O_RDWR | O_CLOEXEC);
      const int nothing = open("/dev/null", O_RDONLY);
      if (nothing < 0) _exit(99);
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

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_PROCESS_H_
