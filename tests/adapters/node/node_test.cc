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
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "tests/support/temp_dir.h"
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/process_log.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

#ifdef TRIVET_HAS_OPENSSL
#include "tests/support/certificates.h"
#endif

#ifdef __cpp_impl_coroutine
#include <atomic>
#include <chrono>
#include <coroutine>
#include <future>
#include <thread>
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
    options.net.envelope_size_max = 1 << 19;
    for (const char* const name : {"bank", "a", "absent", "north", "south"})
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
  EXPECT_EQ(files.committed().size(), 1U);
}

TEST_F(NodeTest, LogsAnUnreachablePeerToTheProcessLog) {
  RecordedLog events;
  RedirectProcessLog([&](const LogEvent& event) { events.Write(event); });
  for (int i = 0; i < 2; ++i)
    bank->RunAsync({{"absent", "w"}}, {absl::Milliseconds(50)}, kFuture).wait();
  EXPECT_TRUE(events.Await("txn.peer_silent"));
  RedirectProcessLog(nullptr);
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

TEST_F(NodeTest, RefusesABranchThatCanNeverBeDelivered) {
  const absl::Status typo = bank->Run({{"a", "w"}, {"aa", "w"}}).status();
  EXPECT_TRUE(absl::IsNotFound(typo));
  EXPECT_THAT(typo.ToString(),
              HasSubstr(R"(branches[1] cannot be delivered: the role "aa")"));
  EXPECT_THAT(bank->Run({{"a", std::string(1 << 19, 'w')}}).status().ToString(),
              HasSubstr("envelope_size_max is 524288"));
  EXPECT_EQ(bank->Counters().messages_sent, 0U);
}

TEST_F(NodeTest, TheStatusSaysWhyAPeerIsUnreachable) {
  bank->RunAsync({{"a", "w"}, {"absent", "w"}}, {kPatience},
                 [](const auto&) {});
  Eventually([&] { return !a->InDoubt().empty(); });
  near = nullptr;
  const auto error = [&] {
    return a->Status().unfinished.at(0).last_error.ToString();
  };
  Eventually([&] { return absl::StrContains(error(), folder.Sub("bank")); });
  far->transport()->SetPeer("bank", "");
  EXPECT_THAT(error(), HasSubstr("has no address"));
}

TEST_F(NodeTest, DrainFailsUntilTheCommitIsAppliedAndAdmitsNoNewBranch) {
  std::atomic<bool> is_broken = true;
  files.on_apply = [&](const std::string&) {
    return is_broken ? absl::UnavailableError("read-only") : absl::OkStatus();
  };
  EXPECT_EQ(bank->Run({{"a", "w"}}).value().decision, Decision::kCommit);
  Eventually([&] { return a->InDoubt().empty(); });
  EXPECT_FALSE(far->Drain(absl::Milliseconds(20)));
  EXPECT_THAT(bank->Run({{"a", "w"}}).value().reason, HasSubstr("draining"));
  is_broken = false;
  EXPECT_TRUE(far->Drain(kPatience));
  EXPECT_EQ(files.committed().size(), 1U);
}

TEST_F(NodeTest, ARoleCanBeAddedRightAfterRemoveBesideOtherCalls) {
  NodeOptions options;
  options.directory = folder.Sub("small");
  options.create_logs = true;
  options.logs = {1 << 20, 600 << 10};
  const auto node = Node::Open(options).value();
  std::atomic<bool> stop = false;
  std::thread checker([&] {
    while (!stop) {
      EXPECT_EQ(node->Health(), absl::OkStatus());
      node->Remove("c");
    }
  });
  for (int round = 0; round < 100; ++round) {
    for (const char* const name : {"b", "c"}) {
      node->Remove(name);
      EXPECT_EQ(node->AddCoordinator(name).status(), absl::OkStatus());
    }
  }
  stop = true;
  checker.join();
}

TEST_F(NodeTest, RemoveDestroysARoleThatAnotherThreadDrains) {
  auto outcome = bank->RunAsync({{"absent", "w"}}, {kPatience}, kFuture);
  std::thread drainer([&] { EXPECT_FALSE(near->Drain(kPatience)); });
  Eventually(
      [&] { return absl::IsFailedPrecondition(bank->Run({}).status()); });
  near->Remove("bank");
  EXPECT_EQ(outcome.wait_for(std::chrono::seconds(0)),
            std::future_status::ready);
  EXPECT_EQ(near->AddCoordinator("bank").status(), absl::OkStatus());
  drainer.join();
}

#ifdef TRIVET_HAS_OPENSSL
TEST_F(NodeTest, RefusesARoleThatItsCertificateLacks) {
  const Certificates pem;
  NodeOptions options;
  options.directory = folder.Sub("tls");
  options.create_logs = true;
  options.net.tls = {pem.File("ca.pem"), pem.File("client.pem"),
                     pem.File("client.key")};
  const auto node = Node::Open(options).value();
  EXPECT_THAT(node->AddCoordinator("bank").status().ToString(),
              HasSubstr(R"(issue one with "bank")"));
  EXPECT_FALSE(std::filesystem::exists(options.directory));
  EXPECT_NE(node->AddCoordinator("client").value()->Status().certificate_expiry,
            absl::InfiniteFuture());
}
#endif

}  // namespace
}  // namespace node_test
}  // namespace trivet
