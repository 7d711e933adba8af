// SPDX-License-Identifier: Apache-2.0
//
// How the MySQL client chooses among several addresses.

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/server_process.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/host/connection_log.h"

namespace trivet::mysql_dial_test {
namespace {

using ::testing::HasSubstr;

struct MysqlDialTest : ::testing::Test {
  std::string AddressAt(const char* host) const {
    return absl::StrCat(host, ":", server.port());
  }

  // Returns the result of opening the database at `endpoints`.
  absl::Status OpenAt(std::vector<std::string> endpoints) {
    options.endpoints = std::move(endpoints);
    options.log = [this](const ConnectionEvent& event) {
      log += event.message + "\n";
    };
    return MysqlDatabase::Open(options).status();
  }

  const MysqlServer server;
  MysqlOptions options = OptionsFor(server);
  std::string log;
};

// The server exempts loopback from max_connect_errors, so this test reads the
// counter of the connections that have ended before their login.
TEST_F(MysqlDialTest, AWrongPasswordCausesNoConnectErrors) {
  options.password = "wrong";
  int silences = 0;
  for (int process = 0; process < 5; ++process) {
    EXPECT_TRUE(absl::IsUnauthenticated(
        OpenAt({AddressAt("127.0.0.1"), AddressAt(kTestHost)})));
    if (absl::StrContains(std::exchange(log, ""), "not ready")) ++silences;
  }
  // On a stalled machine, each of the two addresses can cost an abandoned login
  // and a trial.
  EXPECT_LE(std::stoi(MysqlSession(server).Run(
                "SELECT variable_value FROM information_schema.global_status "
                "WHERE variable_name = 'Aborted_connects_preauth'")),
            4 * silences);
}

TEST_F(MysqlDialTest, AnAddressThatDropsPacketsIsPostponed) {
  const SilentAddress silent(server.port());
  EXPECT_EQ(OpenAt({AddressAt(kTwoAddressHost)}), absl::OkStatus());
  EXPECT_THAT(log, HasSubstr("trying the others first"));
}

TEST_F(MysqlDialTest, AClosedPortDoesNotHideAnotherServersError) {
  MysqlSession(server).Must("SET GLOBAL read_only = 1");
  const std::string open = AddressAt("127.0.0.1");
  const std::string closed = absl::StrCat("127.0.0.1:", FreePort());
  EXPECT_THAT(OpenAt({open, closed}).ToString(), HasSubstr("read-only"));
  EXPECT_THAT(OpenAt({closed, open}).ToString(), HasSubstr("read-only"));
}

}  // namespace
}  // namespace trivet::mysql_dial_test
