// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_connection.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace internal {
namespace {

// The system takes connections for it, and nobody ever says a word.
class ForgetfulServer {
 public:
  ForgetfulServer() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    EXPECT_EQ(bind(fd_, any, size), 0);
    EXPECT_EQ(getsockname(fd_, any, &size), 0);
    name_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~ForgetfulServer() { close(fd_); }
  ForgetfulServer(const ForgetfulServer&) = delete;
  ForgetfulServer& operator=(const ForgetfulServer&) = delete;

  // Until then it refuses connections.
  void Listen() const { EXPECT_EQ(listen(fd_, 10), 0); }

  const std::string& name() const { return name_; }

 private:
  const int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::string name_;
};

// A server that starts refuses many before it forgets one. While that is waited
// for, the session must not end.
TEST(ZooKeeperConnectionTest, PatienceGrowsWithSilenceAlone) {
  const ForgetfulServer server;
  ZooKeeperOptions options;
  options.servers = {server.name()};
  ZooKeeperConnection connection(options);
  MonotonicTime now = MonotonicTime::FromOrigin(absl::Hours(1));
  const auto dial = [&] {
    now = std::max(now, connection.Next().until);
    connection.Advance(0, now);
    pollfd dialer{connection.Next().fd, POLLIN, 0};
    if (dialer.fd >= 0 && poll(&dialer, 1, 60'000) == 1) {
      connection.Advance(POLLIN, now);
    }
  };
  for (int i = 0; i < 10; ++i) dial();
  server.Listen();
  for (const int seconds : {2, 4, 8, 16, 30, 30}) {
    dial();
    EXPECT_EQ(connection.Next().until, now + absl::Seconds(seconds));
    now = connection.Next().until;
    EXPECT_TRUE(connection.Advance(0, now).lost);
  }
}

}  // namespace
}  // namespace internal
}  // namespace trivet
