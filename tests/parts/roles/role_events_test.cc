// SPDX-License-Identifier: Apache-2.0

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/commit_ids.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace role_events_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::FieldsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// The roles get no log, so they use that of the process.
struct RoleEventsTest : ::testing::Test {
  RoleEventsTest() {
    RedirectProcessLog([this](const LogEvent& event) { events.Write(event); });
  }
  void TearDown() override { RedirectProcessLog(nullptr); }

  void Start(const std::string& file = "east") {
    data = SqliteResource::Open(folder.Sub(file), account).value();
    east = ElectedParticipant::Start(net, "east", data.get(), where).value();
    bank = ElectedCoordinator::Start(net, "bank", where, ids.Options()).value();
  }
  void Stop() {
    bank = nullptr;
    east = nullptr;
    data = nullptr;
    Eventually(FlushProcessLog);
  }
  CommitResult Pay(const std::string& trace = "",
                   absl::Duration timeout = kPatience) const {
    CommitOptions options;
    options.trace = trace;
    return bank->Commit("order-1", {{"east", "secret -1"}}, timeout, options);
  }

  RecordedLog events;
  CommitIds ids;
  const TempDir folder{WhereSyncsAreCheap()};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  ElectedOptions where = {"sqlite://" + folder.Sub("leases"), /*create=*/true};
  SqliteResourceOptions account = SqliteAccount();
  std::unique_ptr<SqliteResource> data;
  std::unique_ptr<ElectedParticipant> east;
  std::unique_ptr<ElectedCoordinator> bank;
};

TEST_F(RoleEventsTest, SqlReadsItsRequestAndARepeatMayHaveAnotherTrace) {
  std::vector<TxnContext> seen;
  account.reserve = [&](SqlSession& sql, const std::string& work) {
    seen = {sql.context()};
    return ChangeBalance(sql, work);
  };
  account.confirm = [&](SqlSession& sql, const std::string&) {
    seen.push_back(sql.context());
  };
  Start();
  const std::vector<std::string> first = Pay("trace-1").value();
  EXPECT_EQ(Pay("trace-2").value(), first);
  EXPECT_EQ(bank->Counters().requests_committed, 2u);
  Stop();
  const auto context = FieldsAre(ids.Of("order-1"), "order-1", "trace-1");
  EXPECT_THAT(seen, ElementsAre(context, context));
  EXPECT_THAT(events.Names(), IsEmpty());
}

TEST_F(RoleEventsTest, AMessageThatCannotBeDecodedIsLogged) {
  Start();
  ASSERT_TRUE(Pay().ok());
  transport.Send({"till", "east", "\2"});
  events.Await("txn.bad_message");
  EXPECT_THAT(events.Text(), HasSubstr("from \"till\" with version 2"));
}

TEST_F(RoleEventsTest, LostDataIsOneError) {
  Start();
  ASSERT_TRUE(Pay().ok());
  Stop();
  Start("empty");
  EXPECT_TRUE(absl::IsDataLoss(east->AwaitServing(kPatience)));
  Stop();
  EXPECT_THAT(events.Names(), Contains("txn.stopped").Times(1));
  EXPECT_THAT(events.Text(), HasSubstr("error txn.stopped: role \"east\": it "
                                       "has stopped for good: DATA_LOSS"));
}

TEST_F(RoleEventsTest, AMissingLogIsLoggedUntilItIsBack) {
  Start();
  ASSERT_TRUE(Pay().ok());
  const std::string log = folder.Sub("leases.logs/bank");
  std::filesystem::rename(log, folder.Sub("away"));
  events.Await("txn.not_serving");
  std::filesystem::rename(folder.Sub("away"), log);
  events.Await("txn.not_serving_ended");
  EXPECT_THAT(events.Names(), Contains("txn.term_lost").Times(1));
  EXPECT_THAT(events.Names(), Not(Contains("lock.work_failed")));
}

TEST_F(RoleEventsTest, GivingWayQuotesNoWork) {
  where.store = "file://" + folder.Sub("logs");
  where.lease_ttl = absl::Seconds(2);
  account.reserve = [](SqlSession&, const std::string& work) {
    return absl::UnavailableError("cannot run " + work);
  };
  Start();
  int key = 0;
  Eventually([&] {
    EXPECT_FALSE(bank->Commit(std::to_string(++key), {{"east", "secret -1"}},
                              absl::Milliseconds(200))
                     .ok());
    return ::testing::Value(events.Names(), Contains("txn.term_lost"));
  });
  Stop();
  EXPECT_THAT(events.Text(), HasSubstr("given way"));
  EXPECT_THAT(events.Text(), Not(HasSubstr("secret")));
}

}  // namespace

}  // namespace role_events_test
}  // namespace trivet
