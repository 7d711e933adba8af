// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <sstream>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"
#include "trivet/service.h"
#include "trivet/txn/coordinator_machine.h"

namespace trivet {
namespace trace_guide_test {
namespace {

using ::testing::ContainsRegex;

absl::Status Ship(ElectedCoordinator& shop, const std::string& order,
                  const std::string& traceparent) {
  CommitOptions options;
  options.trace = traceparent;  // From the header of the HTTP request.
  return shop
      .Commit(order, {{"depot", "3 kettles"}}, absl::Seconds(30), options)
      .status();
}

// [read]
absl::StatusOr<std::string> AddShipment(SqlSession& sql,
                                        const std::string& work) {
  const TxnContext& request = sql.context();
  sql.Run("INSERT INTO shipment VALUES ($1, $2, $3, $4)",
          {work, request.key, request.id.ToString(), request.trace});
  return "";
}
// [/read]

struct VoteTimes : TxnObserver {
  void OnVote(const ObservedTxn& txn, std::string_view participant,
              const Vote& /*vote*/) override {
    std::clog << txn.trace << ": " << participant << " voted after "
              << txn.elapsed << "\n";
  }
};

TEST(TraceGuideTest, TheTraceparentReachesTheObserverAndTheRow) {
  const std::string traceparent =
      "00-5e8c1d07a3b94f62b1c0d9e8f7a6b5c4-1a2b3c4d5e6f7081-01";
  const TempDir folder(WhereSyncsAreCheap());
  const auto threads = ThreadExecutor::Create().value();
  InProcessTransport transport(threads.get());
  const RoleNetwork net(threads.get(), &transport);
  const ElectedOptions where = {"file://" + folder.Sub("logs"),
                                /*create=*/true};
  const auto keep = [](SqlSession&, const std::string&) {};
  const auto data =
      SqliteResource::Open(
          folder.Sub("depot"),
          {/*create=*/true, "CREATE TABLE shipment (work, key, id, trace)",
           AddShipment, keep, keep})
          .value();
  const auto depot =
      ElectedParticipant::Start(net, "depot", data.get(), where).value();
  VoteTimes times;
  CoordinatorOptions options;
  options.observer = &times;
  const auto shop =
      ElectedCoordinator::Start(net, "shop", where, options).value();

  std::stringbuf printed;
  auto* const before = std::clog.rdbuf(&printed);
  EXPECT_EQ(Ship(*shop, "order-1", traceparent), absl::OkStatus());
  std::clog.rdbuf(before);
  EXPECT_THAT(printed.str(),
              ContainsRegex(traceparent + ": depot voted after .*s"));
  const auto check = [&](SqlSession& sql) {
    EXPECT_EQ(sql.Run("SELECT trace FROM shipment").at(0)[0].text, traceparent);
  };
  EXPECT_EQ(data->Transact(check), absl::OkStatus());
}

}  // namespace

}  // namespace trace_guide_test
}  // namespace trivet
