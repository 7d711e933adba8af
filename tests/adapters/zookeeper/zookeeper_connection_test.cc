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
#include "tests/support/real_time.h"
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

  // Grants session 7 to a waiting connection, and closes it. Returns false if
  // there is none.
  bool GrantASession(int milliseconds = 40'000) const {
    pollfd next{fd_, POLLIN, 0};
    if (poll(&next, 1, 0) != 1) return false;
    const auto high = static_cast<char>(milliseconds >> 8);
    const auto low = static_cast<char>(milliseconds);
    const char reply[] = {0, 0, 0,    20,  0, 0, 0, 0,  // Version.
                          0, 0, high, low,              // Timeout.
                          0, 0, 0,    0,   0, 0, 0, 7,  // Session.
                          0, 0, 0,    0};               // Password.
    const int client = accept(fd_, nullptr, nullptr);
    char handshake[256];
    EXPECT_GT(read(client, handshake, sizeof handshake), 0);
    EXPECT_GT(write(client, reply, sizeof reply), 0);
    close(client);
    return true;
  }

  // Closes all connections, as a server does that has no leader.
  void Refuse() const {
    for (pollfd next{fd_, POLLIN, 0}; poll(&next, 1, 0) == 1;)
      close(accept(fd_, nullptr, nullptr));
  }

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
  for (const int seconds : {2, 4, 8, 16, 32, 40, 40}) {
    dial();
    EXPECT_EQ(connection.Next().until, now + absl::Seconds(seconds));
    now = connection.Next().until;
    EXPECT_TRUE(connection.Advance(0, now).lost);
  }
}

TEST(ZooKeeperConnectionTest, ASessionNeverOutgrowsItsFirstTimeout) {
  const ForgetfulServer server;
  server.Listen();
  ZooKeeperOptions options;
  options.servers = {server.name()};
  ZooKeeperConnection connection(options);
  MonotonicTime now = MonotonicTime::FromOrigin(absl::Hours(1));
  const auto receive = [&] {
    pollfd input{connection.Next().fd, POLLIN, 0};
    EXPECT_EQ(poll(&input, 1, 60'000), 1);
    return connection.Advance(POLLIN, now);
  };
  const auto timeout_after_grant_of = [&](int milliseconds) {
    now = std::max(now, connection.Next().until);
    connection.Advance(0, now);
    if (connection.is_down()) receive();
    Eventually([&] { return server.GrantASession(milliseconds); });
    EXPECT_TRUE(receive().came_up);
    EXPECT_TRUE(receive().lost);
    return connection.session().timeout;
  };
  EXPECT_EQ(timeout_after_grant_of(16'000), absl::Seconds(16));
  EXPECT_EQ(timeout_after_grant_of(6'000), absl::Seconds(6));
  EXPECT_EQ(timeout_after_grant_of(40'000), absl::Seconds(16));
}

// While the leader is dead, the client must not settle into a long wait for it.
TEST(ZooKeeperConnectionTest, ASessionKeepsItsHandshakesShortInAnElection) {
  const ForgetfulServer servers[3];
  ZooKeeperOptions options;
  options.servers.clear();
  for (const ForgetfulServer& server : servers) {
    server.Listen();
    options.servers.push_back(server.name());
  }
  ZooKeeperConnection connection(options);
  MonotonicTime now = MonotonicTime::FromOrigin(absl::Hours(1));
  const auto receive = [&] {
    pollfd input{connection.Next().fd, POLLIN, 0};
    EXPECT_EQ(poll(&input, 1, 60'000), 1);
    return connection.Advance(POLLIN, now);
  };
  const auto dial = [&] {
    now = std::max(now, connection.Next().until);
    connection.Advance(0, now);
    if (connection.is_down()) receive();
  };
  // Skips the two brief attempts that each server gets in a round.
  const auto next_timeout = [&] {
    absl::Duration timeout;
    for (int i = 0; i < 7 && timeout <= absl::Seconds(1); ++i) {
      dial();
      timeout = connection.Next().until - now;
      now = now + timeout;
      EXPECT_TRUE(connection.Advance(0, now).lost);
    }
    return timeout;
  };
  dial();
  ASSERT_TRUE(Eventually([&] {  // The client has chosen one at random.
    return servers[0].GrantASession() || servers[1].GrantASession() ||
           servers[2].GrantASession();
  }));
  ASSERT_TRUE(receive().came_up);
  ASSERT_TRUE(receive().lost);
  for (const int seconds : {2, 2, 2, 4})
    EXPECT_EQ(next_timeout(), absl::Seconds(seconds));
  dial();
  for (const ForgetfulServer& server : servers) server.Refuse();
  ASSERT_TRUE(receive().lost);
  EXPECT_EQ(next_timeout(), absl::Seconds(2));
}

}  // namespace
}  // namespace internal
}  // namespace trivet
