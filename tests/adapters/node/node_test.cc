// SPDX-License-Identifier: Apache-2.0
//
// Two nodes in one process.

#include "trivet/adapters/node/node.h"

#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/host/completion.h"
#include "trivet/host/executor.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

#ifdef __cpp_impl_coroutine
#include <coroutine>
#endif

namespace trivet {
namespace node_test {
namespace {

using ::testing::HasSubstr;

struct NodeTest : ::testing::Test {
  std::unique_ptr<Node> Open(const std::string& role, bool create_logs) const {
    NodeOptions options;
    options.directory = folder.Sub("logs");
    options.create_logs = create_logs;
    for (const char* const name : {"bank", "a"})
      options.net.peers[name] = "unix:" + folder.Sub(name);
    options.net.listen = options.net.peers[role];
    return Node::Open(options).value();
  }

  const TempDir folder{WhereSyncsAreCheap()};
  FileResource files{folder.path()};
  std::unique_ptr<Node> near = Open("bank", true);
  std::unique_ptr<Node> far = Open("a", true);
  Coordinator* bank = near->AddCoordinator("bank").value();
  Participant* a = far->AddParticipant("a", &files).value();
};

TEST_F(NodeTest, CommitsByFutureAndDrains) {
  EXPECT_EQ(bank->RunAsync({{"a", "w"}}, kFuture).get().value().decision,
            Decision::kCommit);
  EXPECT_TRUE(near->Drain(absl::InfiniteDuration()) && far->Drain(kPatience));
  EXPECT_EQ(bank->Counters().commits, 1U);
  EXPECT_TRUE(absl::IsFailedPrecondition(bank->Run({{"a", "w"}}).status()));
  Eventually([&] { return files.committed().size() == 1; });
}

#ifdef __cpp_impl_coroutine
struct Detached {
  struct Promise {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() {}
  };
  using promise_type = Promise;
};

Detached Transfer(Coordinator* bank, Executor* executor,
                  Coordinator::RunDone done) {
  const std::vector<Branch> branches = {{"a", "no"}};
  auto outcome = co_await bank->RunAsync(branches, Await(executor));
  std::move(done)(std::move(outcome));
}

TEST_F(NodeTest, RunsInACoroutine) {
  Awaiter<absl::StatusOr<Outcome>> outcome;
  Transfer(bank, near->executor(), outcome.Done());
  EXPECT_THAT(outcome.Wait().value().reason, HasSubstr("refused"));
}
#endif

TEST_F(NodeTest, ATimeOutNamesTheParticipantsThatDidNotVote) {
  auto outcome = bank->RunAsync({{"north", "w"}, {"south", "w"}},
                                {absl::Milliseconds(1)}, kFuture);
  EXPECT_THAT(outcome.get().value().reason,
              ::testing::ContainsRegex("north.*south"));
  EXPECT_EQ(bank->Counters().aborts, 1U);
}

TEST_F(NodeTest, ADoubtDelaysDrainUntilTheCoordinatorIsBack) {
  auto outcome =
      bank->RunAsync({{"a", "w"}, {"absent", "w"}}, {kPatience}, kFuture);
  Eventually([&] { return !a->InDoubt().empty(); });
  EXPECT_FALSE(near->Drain(absl::Milliseconds(1)));
  near = nullptr;
  EXPECT_TRUE(absl::IsCancelled(outcome.get().status()));
  EXPECT_FALSE(far->Drain(absl::Milliseconds(10)));
  near = Open("bank", false);
  EXPECT_TRUE(near->AddCoordinator("bank").ok());
  EXPECT_TRUE(far->Drain(kPatience));
}

TEST_F(NodeTest, CreatesLogsOnlyOnRequestAndOnlyInItsDirectory) {
  EXPECT_THAT(Open("c", false)->AddCoordinator("c").status().ToString(),
              HasSubstr("set create_logs"));
  EXPECT_FALSE(std::filesystem::exists(folder.Sub("logs/c")));
  for (const char* const name : {"", "..", "a/b"})
    EXPECT_TRUE(absl::IsInvalidArgument(near->AddCoordinator(name).status()));
  EXPECT_TRUE(absl::IsAlreadyExists(near->AddCoordinator("bank").status()));
  near->Remove("bank");
  EXPECT_TRUE(near->AddCoordinator("bank").ok());
}

}  // namespace
}  // namespace node_test
}  // namespace trivet
