// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's clients in a container: behind a NAT, and as an unknown user.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/resource_calls.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/postgres/postgres_resource.h"

namespace trivet {
namespace postgres_container_test {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;

int SocketOption(int fd, int level, int name) {
  int value = 0;
  socklen_t size = sizeof value;
  getsockopt(fd, level, name, &value, &size);
  return value;
}

// "IDLE INTERVAL COUNT" or "off", for each of this process's connections.
std::vector<std::string> KeepalivesTo(const PostgresServer& server) {
  std::vector<std::string> found;
  for (const auto& file :
       std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(file.path().filename());
    sockaddr_in peer = {};
    socklen_t size = sizeof peer;
    if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0 ||
        peer.sin_family != AF_INET || ntohs(peer.sin_port) != server.port())
      continue;
    found.push_back(
        SocketOption(fd, SOL_SOCKET, SO_KEEPALIVE) == 0
            ? "off"
            : absl::StrCat(SocketOption(fd, IPPROTO_TCP, TCP_KEEPIDLE), " ",
                           SocketOption(fd, IPPROTO_TCP, TCP_KEEPINTVL), " ",
                           SocketOption(fd, IPPROTO_TCP, TCP_KEEPCNT)));
  }
  return found;
}

TEST(PostgresContainerTest, EveryPartKeepsItsIdleConnectionsAlive) {
  const PostgresServer server({"max_prepared_transactions=4"});
  PostgresOptions options = At(server);
  options.listen = false;
  const auto locks = Open(options);
  ASSERT_GT(TokenOf(Acquire(locks.get(), {"job", "1", ""}, kPatience)), 0U);
  const auto log = CreatePostgresLog(options, "log").value();
  const auto database = PostgresDatabase::Open(options).value();
  const auto resource = PostgresResource::Open(options, RunAsSql).value();
  ASSERT_EQ(resource->Fence("east", 1), absl::OkStatus());
  ASSERT_EQ(Shown(VoteOf(*resource, 1, "SELECT 1")), "yes: 1");
  const std::vector<std::string> all = KeepalivesTo(server);
  EXPECT_GE(all.size(), 4U);
  EXPECT_THAT(all, Each("5 5 3"));
}

TEST(PostgresContainerTest, TheUrlAndTheServiceFileOverrideTheKeepalives) {
  const PostgresServer server;
  const auto keepalives = [&](const std::string& more,
                              absl::Duration timeout = absl::Seconds(5)) {
    const auto database =
        PostgresDatabase::Open(
            {ConnectionTo(server.port()) + more, "public", timeout})
            .value();
    return KeepalivesTo(server);
  };
  EXPECT_THAT(keepalives(" keepalives_idle=70"), ElementsAre("70 5 3"));
  EXPECT_THAT(keepalives(" keepalives=0"), ElementsAre("off"));
  EXPECT_THAT(keepalives("", absl::Minutes(1)), ElementsAre("5 5 12"));

  const TempDir folder;
  std::ofstream(folder.Sub("services")) << "[shop]\nkeepalives_interval=9\n";
  EXPECT_TRUE(InChild([&] {
    // NOLINTBEGIN(concurrency-mt-unsafe): the child has one thread.
    setenv("PGSERVICEFILE", folder.Sub("services").c_str(), 1);
    setenv("PGSERVICE", "shop", 1);
    // NOLINTEND(concurrency-mt-unsafe)
    return keepalives("") == std::vector<std::string>{"5 9 3"};
  }));
}

bool BecomeUnknownUser() {
  constexpr uid_t kUnknown = 54321;
  const uid_t own = geteuid();
  if (own == 0) return setuid(kUnknown) == 0;
  if (unshare(CLONE_NEWUSER) != 0) return false;
  std::ofstream("/proc/self/uid_map") << kUnknown << " " << own << " 1";
  return geteuid() == kUnknown;
}

TEST(PostgresContainerTest, AUserWithoutANameIsNoOutage) {
  const PostgresServer server;
  EXPECT_TRUE(InChild([&] {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the child has one thread.
    unsetenv("PGUSER");
    if (!BecomeUnknownUser()) return false;
    const absl::Status error =
        PostgresDatabase::Open(
            {absl::StrCat("host=127.0.0.1 port=", server.port())})
            .status();
    return absl::IsUnauthenticated(error) &&
           absl::StrContains(error.message(), "name the database user") &&
           PostgresDatabase::Open(At(server)).ok();
  }));
}

}  // namespace
}  // namespace postgres_container_test
}  // namespace trivet
