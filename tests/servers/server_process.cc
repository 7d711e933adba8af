// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/server_process.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace trivet {

// The socket stays bound and never listens. The kernel then gives its port to
// no other bind to port 0, and to no outgoing connection.
int FreePort() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  EXPECT_EQ(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  EXPECT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&address), size), 0);
  EXPECT_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
  return ntohs(address.sin_port);
}

std::string ServersFolder() { return TRIVET_SERVERS; }

ServerProcess::ServerProcess(std::vector<std::string> words, uid_t user)
    : words_(std::move(words)), user_(user) {}

bool ServerProcess::Start(std::string_view ready) {
  std::vector<char*> argv;
  for (std::string& word : words_) argv.push_back(word.data());
  argv.push_back(nullptr);
  int pipe_ends[2];
  if (pipe2(pipe_ends, O_CLOEXEC) != 0) return false;
  pid_ = fork();
  if (pid_ == 0) {
    if (user_ != 0 && (setgid(user_) != 0 || setuid(user_) != 0)) _exit(126);
    prctl(PR_SET_PDEATHSIG, SIGKILL);  // Another user makes it forgotten.
    dup2(pipe_ends[1], STDOUT_FILENO);
    dup2(pipe_ends[1], STDERR_FILENO);
    execv(argv[0], argv.data());
    _exit(127);
  }
  close(pipe_ends[1]);
  said_.clear();
  silent_ = false;
  listener_ = std::thread([this, from = pipe_ends[0]] { Listen(from); });
  if (Await(ready)) return true;
  Kill();
  return false;
}

bool ServerProcess::Await(std::string_view text) {
  bool is_said = false;
  state_.WaitFor([&] {
    is_said = said_.find(text) != std::string::npos;
    return is_said || silent_;
  });
  return is_said;
}

void ServerProcess::Listen(int from) {
  char buffer[4096];
  ssize_t got;
  while ((got = read(from, buffer, sizeof buffer)) > 0) {
    state_.Update([&] { said_.append(buffer, static_cast<size_t>(got)); });
  }
  state_.Update([&] { silent_ = true; });
  close(from);
}

void ServerProcess::Kill() { Stop(SIGKILL); }

void ServerProcess::Stop(int signal) {
  if (pid_ <= 0) return;
  int polls = 0;
  const auto has_ended = [&] {
    // Redis ignores the request while it writes its first log.
    if (polls++ % 100 == 0) kill(pid_, signal);
    bool silent = false;
    state_.Update([&] { silent = silent_; });
    return silent;
  };
  if (signal == SIGKILL || !Eventually(has_ended)) kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
  pid_ = 0;
  listener_.join();
}

void ServerProcess::Pause() {
  kill(pid_, SIGSTOP);
  int status = 0;
  EXPECT_EQ(waitpid(pid_, &status, WUNTRACED), pid_);
}

void ServerProcess::Continue() { kill(pid_, SIGCONT); }

std::string ServerProcess::Finish() {
  state_.WaitFor([this] { return silent_; });
  return said();
}

std::string ServerProcess::said() {
  std::string said;
  state_.Update([&] { said = said_; });
  return said;
}

}  // namespace trivet
