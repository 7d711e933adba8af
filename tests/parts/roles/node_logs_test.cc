// SPDX-License-Identifier: Apache-2.0
//
// Elected roles open the logs that Node::AddCoordinator and AddParticipant of
// release 0.13 have written.

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <ios>
#include <map>
#include <memory>
#include <sstream>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/roles/commit_ids.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/file_resource.h"
#include "tests/support/hex.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace node_logs_test {
namespace {

using ::testing::ElementsAre;

void WriteGoldenLogs(const std::filesystem::path& folder) {
  std::map<std::string, uintmax_t> sizes;
  std::ifstream golden("tests/golden/node_logs_0.13.txt");
  for (std::string line; std::getline(golden, line);) {
    if (line.front() == '#') continue;
    std::string name;
    std::string hex;
    std::istringstream fields(line);
    fields >> name;
    fields >> sizes[name] >> hex;
    std::filesystem::create_directories((folder / name).parent_path());
    std::ofstream(folder / name, std::ios::app) << BytesFromHex(hex);
  }
  for (const auto& [name, size] : sizes)
    std::filesystem::resize_file(folder / name, size);
}

struct NodeLogsTest : ::testing::Test {
  NodeLogsTest() {
    WriteGoldenLogs(folder.Sub("logs"));
    for (FileResource* const resource : {&a, &b})
      resource->Prepare(unapplied, "w", [](const Vote&) {});
  }

  std::unique_ptr<ElectedParticipant> Start(const char* name,
                                            FileResource* resource) const {
    return ElectedParticipant::Start(net, name, resource, where).value();
  }

  const TxnId unapplied =
      TxnId::Parse("bank#95a2d09bc8496f776e65723a84eb454c/1.2").value();
  const TempDir folder{WhereSyncsAreCheap()};
  FileResource a{folder.Sub("a")};
  FileResource b{folder.Sub("b")};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  const ElectedOptions where = {"file://" + folder.Sub("logs"),
                                /*create=*/false};
};

TEST_F(NodeLogsTest, TheUnappliedCommitFinishesAndNewOnesFollow) {
  const auto in_a = Start("a", &a);
  const auto in_b = Start("b", &b);
  ASSERT_EQ(in_a->AwaitServing(kPatience), absl::OkStatus());
  ASSERT_EQ(in_b->AwaitServing(kPatience), absl::OkStatus());
  // Only the coordinator's log can end the doubt of b.
  EXPECT_THAT(b.prepared(), ElementsAre(unapplied));

  CommitIds ids;
  const auto bank =
      ElectedCoordinator::Start(net, "bank", where, ids.Options()).value();
  ASSERT_EQ(bank->AwaitServing(kPatience), absl::OkStatus());
  CommitOptions patient;
  patient.prepare_timeout = kPatience;
  std::future<CommitResult> pending;
  ASSERT_TRUE(bank->With([&](Coordinator& role) {
    pending = role.TryCommitAsync({{"a", "w"}, {"b", "w"}}, kFuture, patient);
  }));
  ASSERT_THAT(pending.get(), HasCommitted());
  const TxnId next = ids.Of(/*key=*/"");

  Eventually([&] { return a.prepared().empty() && b.prepared().empty(); });
  EXPECT_THAT(a.committed(), ElementsAre(unapplied, next));
  EXPECT_THAT(b.committed(), ElementsAre(unapplied, next));
  Eventually([&] { return bank->Status().unfinished.empty(); });
}

}  // namespace
}  // namespace node_logs_test
}  // namespace trivet
