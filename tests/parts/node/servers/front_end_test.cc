// SPDX-License-Identifier: Apache-2.0
//
// Front ends that call an elected coordinator over gRPC.

#include <array>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/roles/account.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/server_process.h"
#include "tests/support/certificates.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/node/node.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace front_end_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct FrontEndTest : ::testing::Test {
  std::optional<TlsFiles> TlsOf(const std::string& name) const {
    if (!certificates.has_value()) return std::nullopt;
    return TlsFiles{certificates->File("ca.pem"),
                    certificates->File(name + ".pem"),
                    certificates->File(name + ".key")};
  }
  std::string Banks() const { return addresses[0] + "," + addresses[1]; }

  // The first bank is the leader.
  void StartAll() {
    ElectedOptions where = {"file://" + folder.Sub("logs"), /*create=*/true};
    where.callers = {"web"};
    for (size_t i = 0; i < nodes.size(); ++i) {
      NodeOptions options;
      options.net.listen = addresses[i];
      options.net.peers = {{"bank", Banks()}, {"east", addresses[2]}};
      options.net.tls = TlsOf(i < 2 ? "bank" : "east");
      nodes[i] = Node::Open(options).value();
    }
    const auto net = [&](size_t i) {
      return RoleNetwork(nodes[i]->executor(), nodes[i]->transport());
    };
    data = SqliteResource::Open(folder.Sub("east"), account).value();
    east = ElectedParticipant::Start(net(2), "east", data.get(), where).value();
    banks[0] = ElectedCoordinator::Start(net(0), "bank", where).value();
    ASSERT_EQ(banks[0]->AwaitServing(kPatience), absl::OkStatus());
    banks[1] = ElectedCoordinator::Start(net(1), "bank", where).value();
  }

  absl::StatusOr<std::unique_ptr<CoordinatorClient>> Open(
      const std::string& caller, const std::string& certificate) const {
    return OpenCoordinatorClient({"bank", Banks(), caller, TlsOf(certificate)});
  }

  static CommitResult Pay(CoordinatorClient& bank, const std::string& key) {
    return bank.Commit(key, {{"east", key + " -1"}}, kPatience);
  }

  std::string Entries() const {
    return SqliteFile(folder.Sub("east")).Run("SELECT count(*) FROM entry");
  }

  std::string Socket(const char* name) const {
    return "unix:" + folder.Sub(name) + ".socket";
  }

  const TempDir folder{WhereSyncsAreCheap()};
  std::optional<Certificates> certificates;
  std::array<std::string, 3> addresses = {Socket("bank-1"), Socket("bank-2"),
                                          Socket("east")};
  std::mutex confirming;
  SqliteResourceOptions account = SqliteAccount();
  std::unique_ptr<SqliteResource> data;
  std::array<std::unique_ptr<Node>, 3> nodes;
  std::unique_ptr<ElectedParticipant> east;
  std::array<std::unique_ptr<ElectedCoordinator>, 2> banks;
};

TEST_F(FrontEndTest, TheGuidesCoordinatorServes) {
  const std::string& own_address = addresses[0];
  const std::string bank_addresses = Banks();
  const std::string& east_addresses = addresses[2];
  const std::string store_url = "file://" + folder.Sub("logs");
  // [node]
  NodeOptions options;
  options.net.listen = own_address;  // Such as "unix:/run/bank/bank-1".
  options.net.peers = {{"bank", bank_addresses}, {"east", east_addresses}};
  const auto node = Node::Open(options).value();

  const RoleNetwork net(node->executor(), node->transport());
  ElectedOptions where = {store_url, /*create=*/true};
  where.callers = {"web"};  // Only if you have front ends.
  const auto bank = ElectedCoordinator::Start(net, "bank", where).value();
  // [/node]
  options.net.listen = east_addresses;
  nodes[2] = Node::Open(options).value();
  const RoleNetwork east_net(nodes[2]->executor(), nodes[2]->transport());
  data = SqliteResource::Open(folder.Sub("east"), account).value();
  east = ElectedParticipant::Start(east_net, "east", data.get(), where).value();
  EXPECT_THAT(Pay(*Open("web", "").value(), "a").value(), ElementsAre("99999"));
}

TEST_F(FrontEndTest, TheGuidesCallWorks) {
  StartAll();
  const std::string candidates = Banks();
  // [call]
  CoordinatorClientOptions options;
  options.coordinator = "bank";
  options.addresses = candidates;  // As in the nodes' `net.peers`.
  options.caller = "web";
  const auto bank = OpenCoordinatorClient(options).value();

  const CommitResult results =
      bank->Commit("order-17", {{"east", "rent -40"}}, absl::Minutes(1));
  // [/call]
  EXPECT_THAT(results.value(), ElementsAre("99960"));
}

TEST_F(FrontEndTest, ManyFollowTheLeaderAndPayOnce) {
  StartAll();
  constexpr int kFrontEnds = 8;
  constexpr int kEach = 10;
  std::vector<std::future<void>> front_ends;
  front_ends.reserve(kFrontEnds);
  for (int i = 0; i < kFrontEnds; ++i) {
    front_ends.push_back(std::async(std::launch::async, [this, i] {
      const auto bank = Open("web", "").value();
      for (int n = 0; n < kEach; ++n) {
        if (i == 0 && n == 2) {
          banks[0] = nullptr;
          nodes[0] = nullptr;
        }
        EXPECT_EQ(Pay(*bank, absl::StrCat(i, "-", n)).status(),
                  absl::OkStatus());
      }
    }));
  }
  front_ends.clear();
  EXPECT_THAT(Pay(*Open("web", "").value(), "last").value(),
              ElementsAre(absl::StrCat(100000 - kFrontEnds * kEach - 1)));
}

TEST_F(FrontEndTest, ARefusalAndItsRepeatKeepTheHandlersCodeAndMessage) {
  account.reserve = [](SqlSession&, const std::string&) {
    return absl::OutOfRangeError("sold out");
  };
  StartAll();
  const auto bank = Open("web", "").value();
  for (const bool is_repeat : {false, true}) {
    const absl::Status error = Pay(*bank, "a").status();
    EXPECT_TRUE(absl::IsFailedPrecondition(error)) << error;
    EXPECT_EQ(RefusalOf(error), absl::OutOfRangeError("sold out"));
    EXPECT_EQ(IsRepeatedRefusal(error), is_repeat) << error;
    EXPECT_TRUE(TxnIdOf(error).has_value());
    banks[0] = nullptr;  // The other candidate gets the repeat.
  }
}

TEST_F(FrontEndTest, AReadOfTheDatabaseSeesEachReportedCommit) {
  StartAll();
  const auto bank = Open("web", "").value();
  for (int count = 1; count <= 30; ++count) {
    ASSERT_THAT(Pay(*bank, absl::StrCat(count)), HasCommitted());
    ASSERT_EQ(Entries(), absl::StrCat(count));
  }
}

TEST_F(FrontEndTest, OnlyAwaitApplyWaitsForASlowParticipant) {
  // The wait for a participant ends by itself after 2.5 s.
  constexpr absl::Duration kMostOfTheWait = absl::Seconds(2);
  account.confirm = [this](SqlSession& sql, const std::string& work) {
    const std::scoped_lock lock(confirming);
    AddEntry(sql, work);
  };
  StartAll();
  const auto bank = Open("web", "").value();
  int count = 0;
  const auto time_of_commit = [&](bool await_apply) {
    CommitOptions options;
    options.await_apply = await_apply;
    const std::string key = absl::StrCat(++count);
    std::unique_lock hold_up(confirming);
    const absl::Time begin = absl::Now();
    EXPECT_THAT(bank->Commit(key, {{"east", key + " -1"}}, kPatience, options),
                HasCommitted());
    const absl::Duration time = absl::Now() - begin;
    hold_up.unlock();
    Eventually([&] { return Entries() == key; });
    return time;
  };
  // A slow machine only needs more attempts.
  Eventually([&] { return time_of_commit(false) < kMostOfTheWait; });
  EXPECT_GT(time_of_commit(true), kMostOfTheWait);
}

TEST_F(FrontEndTest, AnOversizedResultIsAnInvalidArgumentAndNoRefusal) {
  account.reserve = [](SqlSession&, const std::string&) {
    return std::string(ParticipantOptions().max_work_bytes, 'x');
  };
  StartAll();
  const absl::Status error = Pay(*Open("web", "").value(), "a").status();
  EXPECT_TRUE(absl::IsInvalidArgument(error)) << error;
  EXPECT_THAT(error.ToString(), HasSubstr("max_work_bytes"));
  EXPECT_EQ(RefusalOf(error), absl::OkStatus());
}

TEST_F(FrontEndTest, WithTlsTheCertificateNamesTheCaller) {
  certificates.emplace(std::map<std::string, std::string>{
      {"bank", "DNS:bank"}, {"east", "DNS:east"}, {"web", "DNS:web"}});
  for (std::string& address : addresses)
    address = absl::StrCat("127.0.0.1:", FreePort());
  StartAll();
  EXPECT_THAT(Pay(*Open("web", "web").value(), "a").value(),
              ElementsAre("99999"));
  EXPECT_TRUE(absl::IsInvalidArgument(Open("web", "east").status()));
  const absl::Status unlisted =
      Pay(*Open("east", "east").value(), "b").status();
  EXPECT_TRUE(absl::IsPermissionDenied(unlisted)) << unlisted;
  EXPECT_THAT(unlisted.ToString(), HasSubstr("ElectedOptions.callers"));
}

TEST_F(FrontEndTest, AClientInPythonNeedsOnlyTheProtoFile) {
  StartAll();
  const std::string root = TRIVET_SOURCES;
  ForeignClient python({"/usr/bin/python3", "-B",
                        root + "/tests/parts/node/servers/front_end.py",
                        root + "/src/adapters/grpc/coordinator.proto",
                        addresses[1], addresses[0]});
  EXPECT_EQ(python.Ask("rent -60000"), "COMMITTED 40000");
  banks[0] = nullptr;
  EXPECT_EQ(python.Ask("rent -60000"), "COMMITTED 40000");
  EXPECT_EQ(python.Ask("car -60000"), "REFUSED no funds");
  EXPECT_THAT(python.Ask("car -60000"),
              ::testing::ContainsRegex("^REFUSED this repeats .*: no funds$"));
}

}  // namespace
}  // namespace front_end_test
}  // namespace trivet
