// SPDX-License-Identifier: Apache-2.0
//
// An operator follows the runbooks for transactions across services. The logs
// are files, and the data is in SQLite.

#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/roles/account.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "tests/support/runbook.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace service_runbook_test {
namespace {

struct Network : InProcessTransport {
  using InProcessTransport::InProcessTransport;
  void Send(Envelope envelope) override {
    if (is_west_cut_off && envelope.to == "west") return;
    InProcessTransport::Send(std::move(envelope));
  }
  std::atomic<bool> is_west_cut_off{false};
};

struct ServiceRunbookTest : ::testing::Test {
  ServiceRunbookTest() {
    for (const char* const name : {"east", "west"})
      std::filesystem::create_directory(folder.Sub(name));
    Start();
    Pay("order-1");
  }
  ~ServiceRunbookTest() override { Stop(); }

  std::string FileOf(const std::string& name) const {
    return folder.Sub(name + "/data.db");
  }

  // Ignores the numbers of transactions, and ages.
  Runbook Open(const std::string& name) const {
    return {TRIVET_TOOL,
            name,
            {{"STORE", "file://" + folder.Sub("logs")},
             {"EAST", "sqlite://" + FileOf("east")},
             {"WEST", "sqlite://" + FileOf("west")}},
            R"(\b\d+\.\d+|for \d\w+)"};
  }

  void Start(bool with_west = true) {
    network.is_west_cut_off = false;
    RoleNetwork net(threads.get(), &network);
    net.is_in_process = false;  // Each role stands for a process.
    ElectedOptions where = {"file://" + folder.Sub("logs"), /*create=*/true};
    where.drain_timeout = absl::ZeroDuration();
    CoordinatorOptions patient;
    patient.prepare_timeout = kPatience;
    bank = ElectedCoordinator::Start(net, "bank", where, patient).value();
    SqliteResourceOptions sql = SqliteAccount();
    east_data = SqliteResource::Open(FileOf("east"), sql).value();
    east =
        ElectedParticipant::Start(net, "east", east_data.get(), where).value();
    if (!with_west) return;
    sql.reserve = [this](SqlSession& session, const std::string& work) {
      if (cuts_west_off.exchange(false)) network.is_west_cut_off = true;
      return ChangeBalance(session, work);
    };
    west_data = SqliteResource::Open(FileOf("west"), sql).value();
    west =
        ElectedParticipant::Start(net, "west", west_data.get(), where).value();
  }

  void Stop() {
    bank.reset();
    east.reset();
    west.reset();
    east_data.reset();
    west_data.reset();
  }

  // Returns when each participant that can be reached has applied the commit.
  void Send(const std::string& key, const std::vector<Branch>& branches) const {
    ASSERT_EQ(east->AwaitServing(kPatience), absl::OkStatus());
    ASSERT_EQ(west->AwaitServing(kPatience), absl::OkStatus());
    CommitOptions options;
    options.await_apply = false;  // West may be cut off.
    ASSERT_EQ(bank->Commit(key, branches, kPatience, options).status(),
              absl::OkStatus());
    Eventually([&] {
      return east->Status().unfinished.empty() &&
             bank->Status().unfinished.size() ==
                 (network.is_west_cut_off ? 1U : 0U);
    });
  }
  void Pay(const std::string& key) const {
    Send(key, {{"east", key + " -60"}, {"west", key + " 60"}});
  }

  // East commits. West votes yes, and never gets the decision.
  void LeaveWestInDoubt() {
    cuts_west_off = true;
    Pay("order-2");
    Stop();
  }

  void Copy(const std::string& from, const std::string& to) const {
    std::filesystem::remove_all(folder.Sub(to));
    std::filesystem::copy(folder.Sub(from), folder.Sub(to),
                          std::filesystem::copy_options::recursive);
  }

  static std::string AwaitLoss(const ElectedRole& role) {
    Eventually([&] { return absl::IsDataLoss(role.Health()); });
    return role.Health().ToString();
  }

  // The service works again, and both accounts have each order once.
  void ExpectRepaired() const {
    Pay("order-3");
    for (const std::string& file : {FileOf("east"), FileOf("west")}) {
      Eventually([&] {
        return SqliteFile(file).Run(
                   "SELECT group_concat(request) FROM (SELECT request FROM "
                   "entry ORDER BY 1)") == "order-1,order-2,order-3";
      });
    }
  }

  const TempDir folder{WhereSyncsAreCheap()};
  std::atomic<bool> cuts_west_off{false};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  Network network{threads.get()};
  std::unique_ptr<SqliteResource> east_data;
  std::unique_ptr<SqliteResource> west_data;
  std::unique_ptr<ElectedParticipant> east;
  std::unique_ptr<ElectedParticipant> west;
  std::unique_ptr<ElectedCoordinator> bank;
};

TEST_F(ServiceRunbookTest, ARestartFinishesAStuckRequest) {
  LeaveWestInDoubt();
  Runbook book = Open("request-stuck");
  book.Run("list");
  Start();
  book.Await("list");
  ExpectRepaired();
}

TEST_F(ServiceRunbookTest, ResolvesTheBranchesOfALostCoordinatorLog) {
  LeaveWestInDoubt();
  for (const char* const log : {"logs/bank", "logs/bank.home"})
    ASSERT_GT(std::filesystem::remove_all(folder.Sub(log)), 0U);
  Runbook book = Open("coordinator-log-lost");
  book.Set("ID", book.Run("list"));
  book.Run("show");
  book.Run("resolve");
  Start();
  book.Await("list");
  ExpectRepaired();
}

TEST_F(ServiceRunbookTest, AcceptsARestoredCoordinatorLog) {
  Stop();
  Copy("logs/bank", "backup");
  Start();
  Pay("order-2");
  Stop();
  Copy("backup", "logs/bank");
  Start();
  Runbook book = Open("coordinator-log-restored");
  book.ExpectShows("## Symptom", AwaitLoss(*bank));
  book.ExpectNamedBy(AwaitLoss(*bank));
  Stop();
  book.Run("list");
  book.Run("accept");
  Start();
  book.Await("list");
  ExpectRepaired();
}

TEST_F(ServiceRunbookTest, RepairsARestoredParticipant) {
  std::filesystem::create_directory(folder.Sub("backup"));
  ASSERT_EQ(
      SqliteFile(FileOf("west")).Run("VACUUM INTO '" + FileOf("backup") + "'"),
      "");
  Pay("order-2");
  Stop();
  Copy("backup", "west");
  Start();
  Runbook book = Open("participant-data-lost");
  book.ExpectShows("## Symptom", AwaitLoss(*west));
  book.ExpectNamedBy(AwaitLoss(*west));
  Stop();
  book.Run("list");
  book.Run("accept");
  Start();
  const std::string keys = SqlAfter(book.page(), "## Steps");
  EXPECT_EQ(SqliteFile(FileOf("east")).Run(keys), "order-2");
  EXPECT_EQ(SqliteFile(FileOf("west")).Run(keys), "order-1");
  Send("order-2", {{"west", "order-2 60"}});
  book.Await("list");
  ExpectRepaired();
}

TEST_F(ServiceRunbookTest, RetiresAParticipantThatIsGone) {
  LeaveWestInDoubt();
  std::filesystem::remove_all(folder.Sub("west"));
  Runbook book = Open("participant-gone");
  book.Set("ID", book.Run("list"));
  book.Run("show");
  book.Run("retire");
  book.Run("retire");
  Start(/*with_west=*/false);
  book.Await("list");
}

}  // namespace
}  // namespace service_runbook_test
}  // namespace trivet
