// SPDX-License-Identifier: Apache-2.0
//
// `trivet txn` on the file logs of running and stopped roles.

#include <atomic>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/backends/stores.h"
#include "src/cli/txn/txn_command.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace txn_log_test {
namespace {

using ::testing::HasSubstr;

struct TxnLogTest : ::testing::Test {
  TxnLogTest() {
    net.Register("bank", [this](Envelope e) { bank->Receive(std::move(e)); });
    Start();
  }
  ~TxnLogTest() override {
    net.Unregister("bank");
    Stop();
  }
  void Start() {
    if (a_log == nullptr) a_log = FileLogStore::Open(a_path).value();
    a = Participant::Open(executor.get(), &net, a_log.get(), &files, "a", {})
            .value();
    net.Register("a", [this](Envelope e) { a->Receive(std::move(e)); });
  }
  void Stop() {
    net.Unregister("a");
    a = nullptr;
    a_log = nullptr;
  }
  std::string LeaveInDoubt() {
    CommitOptions patient;
    patient.prepare_timeout = absl::Hours(1);
    bank->TryCommitAsync(
        {{"a", "pay\n\xff"}, {"absent", ""}},
        [](const CommitResult& /*result*/) {}, patient);
    Eventually([&] { return !a->InDoubt().empty(); });
    return a->InDoubt().at(0).id.ToString();
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::string bank_path = folder.Sub("bank");
  const std::string a_path = folder.Sub("a");
  FileResource files{folder.path()};
  std::unique_ptr<ThreadExecutor> executor = ThreadExecutor::Create().value();
  InProcessTransport net{executor.get()};
  std::unique_ptr<FileLogStore> bank_log =
      FileLogStore::Create(bank_path).value();
  std::unique_ptr<FileLogStore> a_log = FileLogStore::Create(a_path).value();
  std::unique_ptr<Coordinator> bank =
      Coordinator::Open(executor.get(), &net, bank_log.get(), "bank", {})
          .value();
  std::unique_ptr<Participant> a;
};

TEST_F(TxnLogTest, ListsAndShowsWithoutDeposingARole) {
  const std::string id = LeaveInDoubt();
  Process list({TRIVET_TOOL, "txn", "list", bank_path, a_path});
  EXPECT_EQ(list.Status(), 0);
  EXPECT_EQ(list.said(),
            id + "\n  coordinator  bank\n  decision     unknown\n  branch      "
                 " a        prepared\n1 unfinished\n");
  Process show({TRIVET_TOOL, "txn", "show", id, a_path, "--json"});
  EXPECT_EQ(show.Status(), 0);
  EXPECT_THAT(show.said(), HasSubstr(R"("hex": "7061790aff")"));
  const CommitResult next = bank->TryCommit({{"a", "w"}});
  EXPECT_TRUE(next.ok()) << next.status();
}

TEST_F(TxnLogTest, ReadsALogThatIsBeingWritten) {
  std::atomic<bool> done{false};
  std::thread load([&] {
    for (int i = 0; i < 2000 && !done; ++i)
      EXPECT_TRUE(bank->TryCommit({{"a", "w"}}).ok());
  });
  for (int i = 0; i < 5; ++i)
    EXPECT_THAT(TxnTool({{a_path, bank_path}}), HasSubstr(" unfinished\n"));
  done = true;
  load.join();
}

TEST_F(TxnLogTest, ResolvesOnlyWhenStoppedConfirmedAndNotContradicted) {
  const std::string id = LeaveInDoubt();
  const cli::TxnCommand commit = {{a_path}, id, Decision::kCommit};
  EXPECT_THAT(TxnTool(commit, "commit"), HasSubstr("stop its participant"));
  Stop();
  EXPECT_THAT(TxnTool(commit, "y"), HasSubstr("not confirmed"));
  EXPECT_THAT(TxnTool({{a_path, bank_path}, id, Decision::kCommit}, "commit"),
              HasSubstr("recorded no commit"));
  EXPECT_EQ(
      Process({TRIVET_TOOL, "txn", "resolve", id, "commit", a_path}).Status(),
      1);
  Process resolve(
      {TRIVET_TOOL, "txn", "resolve", "--yes", id, "commit", a_path});
  EXPECT_EQ(resolve.Status(), 0);
  EXPECT_THAT(resolve.said(), HasSubstr("half committed"));
  EXPECT_THAT(TxnTool({{a_path}, id, Decision::kAbort}, "abort"),
              HasSubstr("has a heuristic commit"));
  Start();
  Eventually([&] { return files.committed().size() == 1; });
  EXPECT_EQ(a->Verdicts().at(0).id.ToString(), id);
}

TEST_F(TxnLogTest, ResolveRefusesWhileTheCoordinatorsLogIsInUse) {
  const cli::TxnCommand abort = {
      {a_path, bank_path}, LeaveInDoubt(), Decision::kAbort};
  Stop();
  EXPECT_THAT(TxnTool(abort, "abort"), HasSubstr("coordinator is running"));
  EXPECT_THAT(TxnTool({{a_path}}), HasSubstr("prepared"));
  net.Unregister("bank");
  bank = nullptr;
  bank_log = nullptr;
  EXPECT_THAT(TxnTool(abort, "abort"), HasSubstr("resolved: abort"));
}

TEST_F(TxnLogTest, ResolvesInAFolderAndNamesWhatIsNoLog) {
  const std::string id = LeaveInDoubt();
  Stop();
  net.Unregister("bank");
  bank = nullptr;
  bank_log = nullptr;
  const std::string url = "file://" + folder.path();
  EXPECT_THAT(TxnTool({{url}}), HasSubstr("not read: the log prepared; "));
  EXPECT_THAT(TxnTool({{url, a_path + "/."}, id, Decision::kAbort}, "abort"),
              HasSubstr("resolved: abort"));
  EXPECT_THAT(TxnTool({{url + "/absent"}}), HasSubstr("NOT_FOUND"));
  EXPECT_THAT(TxnTool({{url + "/done"}}), HasSubstr("has no logs"));
  EXPECT_THAT(TxnTool({{url + "\n"}}), HasSubstr("line feed"));
}

TEST_F(TxnLogTest, NamesBadInput) {
  EXPECT_THAT(TxnTool({{folder.path()}}), HasSubstr("holds no log"));
  EXPECT_THAT(TxnTool({{"ftp://x"}}), HasSubstr("this build reads"));
  EXPECT_THAT(TxnTool({{"etcd://127.0.0.1:1?log=a&typo=1"}}),
              HasSubstr(internal::FindStore("etcd")->read_log
                            ? "typo"
                            : "-DTRIVET_WITH_ETCD=ON"));
  EXPECT_THAT(TxnTool({{a_path}, "x"}), HasSubstr("INVALID_ARGUMENT"));
  EXPECT_THAT(TxnTool({{a_path}, "x#1/1.1"}), HasSubstr("no record"));
  LeaveInDoubt();
  Stop();
  const std::string segment = a_path + "/0000000000000002.log";
  std::string head(8192, '\0');
  std::fstream file(segment);
  file.read(head.data(), 8192);
  file.seekp(static_cast<int>(head.find("pay"))).put('x').flush();
  EXPECT_THAT(TxnTool({{a_path}}), HasSubstr("DATA_LOSS"));
}

}  // namespace
}  // namespace txn_log_test
}  // namespace trivet
