// SPDX-License-Identifier: Apache-2.0
//
// The grace period after the promotion of a replica.

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/failover_checks.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace mysql_failover_test {
namespace {

constexpr char kGraceBegin[] =
    "SELECT -expires FROM trivet_lease WHERE name = ''";
constexpr char kReplication[] =
    "SELECT owner FROM trivet_lease WHERE name = ''";

class MysqlFailoverTest : public ::testing::TestWithParam<MysqlServer::Product>,
                          public ReplicatedStore {
 public:
  MysqlFailoverTest() { Follow(replica, primary); }

  std::string Url() const override {
    return absl::StrCat("mysql://app:secret@127.0.0.1:", primary.port(),
                        ",127.0.0.1:", replica.port(), "/shop");
  }

  void CutOffReplica() override {
    AwaitReplica(replica, primary);
    MysqlSession(replica).Must("STOP REPLICA");
    is_cut_off_ = true;
  }

  // As an operator does, this lets the replica apply what it has received.
  void FailOver() override {
    if (!is_cut_off_) AwaitReplica(replica, primary);
    primary.Kill();
    Promote(replica);
  }

  void UseSemiSync(absl::Duration timeout) const {
    const bool is_mariadb = primary.is_mariadb();
    if (!is_mariadb) {
      MysqlSession(primary).Must(
          "SET sql_log_bin = 0; "
          "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'");
      MysqlSession(replica).Must(
          "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'");
    }
    SetSemiSyncTimeout(timeout);
    MysqlSession(primary).Must(SourceSetting("enabled = 1"));
    MysqlSession(replica).Must(absl::StrCat(
        "STOP REPLICA; SET GLOBAL rpl_semi_sync_",
        is_mariadb ? "slave" : "replica", "_enabled = 1; START REPLICA"));
    AwaitReplica(replica, primary);
  }

  void SetSemiSyncTimeout(absl::Duration timeout) const {
    MysqlSession(primary).Must(SourceSetting(
        absl::StrCat("timeout = ", absl::ToInt64Milliseconds(timeout))));
  }

  MysqlServer primary{GetParam(), WithBinaryLog()};
  MysqlServer replica{GetParam(), WithBinaryLog()};

 private:
  std::string SourceSetting(const std::string& assignment) const {
    return absl::StrCat("SET GLOBAL rpl_semi_sync_",
                        primary.is_mariadb() ? "master_" : "source_",
                        assignment);
  }

  bool is_cut_off_ = false;
};
INSTANTIATE_TEST_SUITE_P(On, MysqlFailoverTest, BothProducts(), NameOfProduct);

TEST_P(MysqlFailoverTest, OnlyHoldersGoOnAfterALaggingPromotion) {
  ExpectOnlyHoldersGoOn(*this);
}

TEST_P(MysqlFailoverTest, AWaiterOutwaitsAForgottenHolder) {
  ExpectAWaiterOutwaitsAForgottenHolder(*this);
}

TEST_P(MysqlFailoverTest, AWriterSeesForgottenReaders) {
  ExpectAWriterSeesForgottenReaders(*this);
}

TEST_P(MysqlFailoverTest, ASemiSynchronousPromotionCausesNoWait) {
  UseSemiSync(absl::Hours(1));
  ExpectALosslessFailOver(*this);
}

TEST_P(MysqlFailoverTest, SemiSyncThatMayFallBackDoesNotCount) {
  UseSemiSync(absl::Hours(1));
  StoreClient client(Url());
  ASSERT_GT(TokenOf(client.Take("leader")), 0U);
  ASSERT_EQ(MysqlSession(primary).Run(kReplication), "sync");
  SetSemiSyncTimeout(absl::Seconds(10));
  ASSERT_TRUE(Eventually([&] {
    return TokenOf(client.Keep("leader")) > 0 &&
           MysqlSession(primary).Run(kReplication).empty();
  }));
  FailOver();
  EXPECT_TRUE(AwaitsGrace(TakeWhenUp(client, "job")));
}

// These tests edit the record, so that an open connection finds that of another
// server. A client behind a proxy sees the same after a failover.
class MysqlServerRecordTest
    : public ::testing::TestWithParam<MysqlServer::Product> {
 public:
  MysqlServerRecordTest() { EXPECT_GT(TokenOf(client.Take("leader")), 0U); }

  std::string Root(const std::string& sql) const {
    return MysqlSession(server).Run(sql);
  }
  void PretendFailOver() const {
    ASSERT_EQ(Root("UPDATE trivet_lease SET lease_id = '1' WHERE name = ''"),
              "");
  }

  MysqlServer server{GetParam()};
  StoreClient client{server.Url()};
};
INSTANTIATE_TEST_SUITE_P(On, MysqlServerRecordTest, BothProducts(),
                         NameOfProduct);

TEST_P(MysqlServerRecordTest, ARestartCausesNoWait) {
  server.Kill();
  server.Start();
  EXPECT_GT(TokenOf(TakeWhenUp(client, "job")), 0U);
}

TEST_P(MysqlServerRecordTest, AnAcquireOnAnOpenConnectionBeginsTheWaitOnce) {
  ASSERT_TRUE(client.Free("leader").ok());
  PretendFailOver();
  EXPECT_TRUE(AwaitsGrace(client.Take("leader")));
  const std::string begin = Root(kGraceBegin);

  server.Kill();
  server.Start();
  EXPECT_TRUE(AwaitsGrace(StoreClient(server.Url()).Take("job")));
  EXPECT_EQ(Root(kGraceBegin), begin);
}

TEST_P(MysqlServerRecordTest, ARenewalOnAnOpenConnectionBeginsTheWait) {
  PretendFailOver();
  Eventually([&] {
    return TokenOf(client.Keep("leader")) > 0 && Root(kGraceBegin) != "0";
  });
}

TEST_P(MysqlServerRecordTest, TheGoldenRecordsWaitEndsThoughTheClockIsBehind) {
  MysqlSession(server).Must(TextOfSource("tests/golden/mysql_tables_v4.sql"));
  EXPECT_TRUE(AwaitsGrace(client.Take("job")));
  EXPECT_GT(TakeAfterGrace(client, "job", absl::Milliseconds(200)), 0U);
}

}  // namespace
}  // namespace mysql_failover_test
}  // namespace trivet
