// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/tcp_proxy.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <list>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"

namespace trivet {
namespace {

constexpr size_t kBufferMax = 64 << 10;
constexpr char kCut = 'c';
constexpr char kForgetAll = 'f';
constexpr char kForgetIdle = 'i';
constexpr char kAwaitClosed = 'w';
constexpr char kHold = '0';  // And two bits.
constexpr int kToServer = 1;
constexpr int kToClient = 2;

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

// One direction of a connection.
struct Stream {
  int from = -1;
  int to = -1;
  int bit = 0;
  std::string held;
  bool ended = false;
  bool forgotten = false;
  std::chrono::steady_clock::time_point used_at =
      std::chrono::steady_clock::now();
  // What is not yet in `held`, with the time when it will be.
  std::list<std::pair<std::chrono::steady_clock::time_point, std::string>>
      delayed = {};
};

class Forwarder {
 public:
  Forwarder(int listener, int commands, int server_port,
            std::chrono::microseconds delay)
      : listener_(listener),
        commands_(commands),
        server_port_(server_port),
        delay_(delay) {}

  // Until nobody gives commands any more.
  void Run() {
    while (Step()) {
    }
  }

 private:
  struct Pair {
    Stream up;
    Stream down;
  };

  // Of the descriptor that `in` reads and `out` writes.
  pollfd Wait(const Stream& in, const Stream& out) const {
    pollfd wait{in.from, 0, 0};
    if (!in.ended && in.held.size() < kBufferMax) wait.events |= POLLIN;
    if (!out.held.empty() && (held_ & out.bit) == 0) wait.events |= POLLOUT;
    if (in.ended && wait.events == 0) wait.fd = -1;  // It says so for ever.
    return wait;
  }

  timespec UntilDelayEnds() const {
    const auto now = std::chrono::steady_clock::now();
    auto first = now + std::chrono::hours(1);
    for (const Pair& pair : pairs_) {
      for (const Stream* const stream : {&pair.up, &pair.down}) {
        if (!stream->delayed.empty())
          first = std::min(first, stream->delayed.front().first);
      }
    }
    return absl::ToTimespec(absl::FromChrono(std::max(first, now) - now));
  }

  bool Step() {
    std::vector<pollfd> fds = {{commands_, POLLIN, 0}, {listener_, POLLIN, 0}};
    for (const Pair& pair : pairs_) {
      fds.push_back(Wait(pair.up, pair.down));
      fds.push_back(Wait(pair.down, pair.up));
    }
    const timespec timeout = UntilDelayEnds();
    if (ppoll(fds.data(), fds.size(), &timeout, nullptr) < 0)
      return errno == EINTR;
    size_t i = 2;
    for (auto pair = pairs_.begin(); pair != pairs_.end(); i += 2) {
      const bool broken =
          ((fds[i].revents | fds[i + 1].revents) & (POLLERR | POLLNVAL)) != 0;
      if (!broken && Move(&pair->up, (fds[i].revents & POLLIN) != 0) &&
          Move(&pair->down, (fds[i + 1].revents & POLLIN) != 0)) {
        ++pair;
      } else {
        Close(*pair);
        pair = pairs_.erase(pair);
      }
    }
    if (fds[1].revents != 0) Accept();
    if (fds[0].revents != 0 && !Obey()) return false;
    const auto is_forgotten = [](const Pair& pair) {
      return pair.up.forgotten;
    };
    if (!awaited_ || std::any_of(pairs_.begin(), pairs_.end(), is_forgotten)) {
      return true;
    }
    awaited_ = false;
    return write(commands_, &kAwaitClosed, 1) == 1;
  }

  // False: it is over.
  bool Move(Stream* stream, bool readable) const {
    char buffer[kBufferMax];
    if (readable && !stream->ended) {
      const ssize_t got = recv(stream->from, buffer, sizeof buffer, 0);
      if (got < 0) return errno == EAGAIN || errno == EINTR;
      if (got == 0) stream->ended = true;
      stream->used_at = std::chrono::steady_clock::now();
      stream->delayed.emplace_back(
          stream->used_at + delay_,
          std::string(buffer, static_cast<size_t>(got)));
    }
    for (; !stream->delayed.empty() &&
           stream->delayed.front().first <= std::chrono::steady_clock::now();
         stream->delayed.pop_front())
      stream->held += stream->delayed.front().second;
    if (stream->forgotten) {
      stream->held.clear();
      return !stream->ended || stream->bit == kToClient;
    }
    if ((held_ & stream->bit) != 0) return true;
    while (!stream->held.empty()) {
      const ssize_t sent = send(stream->to, stream->held.data(),
                                stream->held.size(), MSG_NOSIGNAL);
      if (sent < 0) return errno == EAGAIN || errno == EINTR;
      stream->held.erase(0, static_cast<size_t>(sent));
    }
    return !stream->ended || !stream->delayed.empty();
  }

  void Accept() {
    const int client = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK);
    if (client < 0) return;
    const int server = socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in address = Loopback(server_port_);
    const int on = 1;
    setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    // On loopback it is there or refused at once.
    if (connect(server, reinterpret_cast<const sockaddr*>(&address),
                sizeof address) != 0) {
      close(client);
      close(server);
      return;
    }
    fcntl(server, F_SETFL, O_NONBLOCK);
    pairs_.push_back({{client, server, kToServer, "", false},
                      {server, client, kToClient, "", false}});
  }

  static void Close(const Pair& pair) {
    // By RST, so that nothing is delivered any more.
    const linger at_once{1, 0};
    for (const int fd : {pair.up.from, pair.down.from}) {
      setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
      close(fd);
    }
  }

  bool Obey() {
    char command = 0;
    if (read(commands_, &command, 1) != 1) return false;
    if (command == kCut) {
      for (const Pair& pair : pairs_) Close(pair);
      pairs_.clear();
    } else if (command == kForgetAll || command == kForgetIdle) {
      const auto idle_since =
          std::chrono::steady_clock::now() - std::chrono::milliseconds(100);
      for (Pair& pair : pairs_) {
        if (command == kForgetAll ||
            std::max(pair.up.used_at, pair.down.used_at) < idle_since) {
          pair.up.forgotten = pair.down.forgotten = true;
        }
      }
    } else if (command == kAwaitClosed) {
      awaited_ = true;
      return true;
    } else {
      held_ = command - kHold;
    }
    return write(commands_, &command, 1) == 1;
  }

  const int listener_;
  const int commands_;
  const int server_port_;
  const std::chrono::microseconds delay_;
  int held_ = 0;
  bool awaited_ = false;
  std::list<Pair> pairs_;
};

}  // namespace

TcpProxy::TcpProxy(int server_port, std::chrono::microseconds delay) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = Loopback(0);
  socklen_t size = sizeof address;
  EXPECT_EQ(bind(listener, reinterpret_cast<sockaddr*>(&address), size), 0);
  EXPECT_EQ(listen(listener, 64), 0);
  EXPECT_EQ(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size),
            0);
  port_ = ntohs(address.sin_port);
  int ends[2];
  EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
  pid_ = fork();
  if (pid_ == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    close(ends[0]);
    Forwarder(listener, ends[1], server_port, delay).Run();
    _exit(0);
  }
  EXPECT_GT(pid_, 0);
  close(listener);
  close(ends[1]);
  commands_ = ends[0];
}

TcpProxy::~TcpProxy() {
  if (pid_ > 0) {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  close(commands_);
}

void TcpProxy::Cut() { Tell(kCut); }

void TcpProxy::Forget(bool idle_only) {
  Tell(idle_only ? kForgetIdle : kForgetAll);
}

void TcpProxy::AwaitForgottenClosed() { Tell(kAwaitClosed); }

void TcpProxy::Hold(bool to_server, bool to_client) {
  Tell(static_cast<char>(kHold + (to_server ? kToServer : 0) +
                         (to_client ? kToClient : 0)));
}

void TcpProxy::Tell(char command) {
  char answer = 0;
  EXPECT_EQ(write(commands_, &command, 1), 1);
  EXPECT_EQ(read(commands_, &answer, 1), 1);
}

}  // namespace trivet
