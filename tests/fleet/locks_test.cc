// SPDX-License-Identifier: Apache-2.0
//
// Locks, a semaphore and a job, in processes of the previous release and of
// today's code at once, on every store.

#include <algorithm>
#include <array>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/fleet/fleet.h"
#include "tests/fleet/lock_audit.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/temp_dir.h"

namespace trivet::fleet {
namespace {

void StartContenders(Fleet* fleet, const std::array<std::string, 2>& urls) {
  const std::string first_period =
      absl::StrCat(absl::ToUnixSeconds(absl::Now() - absl::Hours(24 * 7)) / 60);
  for (const Release release : {kPrevious, kCurrent}) {
    fleet->Start(release, "contender", "lock_member",
                 {"contend", urls[release], first_period});
  }
}

void ExpectExclusion(const std::string& url) {
  Fleet fleet;
  StartContenders(&fleet, {url, url});
  const LockAudit audit(fleet.Await([](const Journal& journal) {
    const LockAudit so_far(journal);
    return so_far.UnmetGoals().empty() || !so_far.violations().empty();
  }));
  ASSERT_THAT(audit.violations(), ::testing::IsEmpty());
  EXPECT_THAT(audit.UnmetGoals(), ::testing::IsEmpty());
}

// A holder of each release is killed, and the other release gets its lock.
void ExpectTakeovers(const std::string& url) {
  const std::array<std::string, 2> locks = {"first", "second"};
  Fleet fleet;
  for (const Release release : {kPrevious, kCurrent})
    fleet.Start(release, "victim", "lock_member",
                {"hold", url, locks[release]});
  fleet.Await([](const Journal& journal) { return journal.size() == 2; });
  for (const Release release : {kPrevious, kCurrent}) {
    fleet.Kill(release, "victim");
    fleet.Start(Other(release), "heir", "lock_member",
                {"hold", url, locks[release]});
  }
  Journal grants =
      fleet.Await([](const Journal& journal) { return journal.size() == 4; });
  if (::testing::Test::HasFailure()) return;
  std::stable_sort(grants.begin(), grants.end(),
                   [](auto& a, auto& b) { return a.subject < b.subject; });
  EXPECT_PRED2(IsNewerToken, grants[0].detail, grants[1].detail);
  EXPECT_PRED2(IsNewerToken, grants[2].detail, grants[3].detail);
}

void RunBothReleasesOn(const std::string& url) {
  ExpectExclusion(url);
  ExpectTakeovers(url);
}

TEST(MixedLocksTest, OnSqlite) {
  const TempDir folder;
  RunBothReleasesOn("sqlite://" + folder.Sub("locks.db"));
}

TEST(MixedLocksTest, OnRedis) {
  const RedisServer server;
  RunBothReleasesOn(absl::StrCat("redis://127.0.0.1:", server.port()));
}

TEST(MixedLocksTest, OnRedisWithThePlainLayout) {
  const RedisServer server;
  RunBothReleasesOn(
      absl::StrCat("redis://127.0.0.1:", server.port(), "?layout=plain"));
}

TEST(MixedLocksTest, OnPostgres) {
  const PostgresServer server;
  RunBothReleasesOn(absl::StrCat(
      "postgres://postgres@127.0.0.1:", server.port(), "/postgres"));
}

TEST(MixedLocksTest, OnMariaDb) {
  const MysqlServer server;
  RunBothReleasesOn(server.Url());
}

TEST(MixedLocksTest, OnMysql) {
  const MysqlServer server(MysqlServer::Product::kMysql);
  RunBothReleasesOn(server.Url());
}

TEST(MixedLocksTest, OnEtcd) {
  const EtcdServer server;
  RunBothReleasesOn(absl::StrCat("etcd://127.0.0.1:", server.ports()[0]));
}

TEST(MixedLocksTest, OnZooKeeper) {
  const ZooKeeperServers server;
  const std::string url = absl::StrCat("zk://127.0.0.1:", server.port());
  ExpectExclusion(url);
  // A dead holder keeps its lock until its session ends.
  ExpectTakeovers(url + "?session_timeout=4s");
}

TEST(MixedLocksTest, OnKubernetes) {
  const KubernetesServer server;
  RunBothReleasesOn(server.Url());
}

TEST(MixedLocksTest, OnMinio) {
  const S3Server server;
  RunBothReleasesOn(server.Url());
}

// Two stores have the same effect as a release that has renamed its keys.
TEST(MixedLocksTest, TheAuditSeesReleasesThatIgnoreEachOther) {
  Fleet fleet;
  StartContenders(&fleet, {"sqlite://" + fleet.folder().Sub("one.db"),
                           "sqlite://" + fleet.folder().Sub("another.db")});
  const std::set<std::string> expected = {
      "two holders of lock",     "a stale token of lock", "too many permits",
      "a writer beside readers", "two holders of slot0",  "a repeated job"};
  const LockAudit audit(fleet.Await([&](const Journal& journal) {
    const std::set<std::string> found = LockAudit(journal).violations();
    return std::includes(found.begin(), found.end(), expected.begin(),
                         expected.end());
  }));
  EXPECT_THAT(audit.violations(), ::testing::IsSupersetOf(expected));
}

}  // namespace
}  // namespace trivet::fleet
