// SPDX-License-Identifier: Apache-2.0
//
// Two nodes in one process.

#include "trivet/parts/node/node.h"

#include <atomic>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/node/role_on_node.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/process_log.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

#ifdef TRIVET_HAS_OPENSSL
#include "tests/support/certificates.h"
#endif

#ifdef __cpp_impl_coroutine
#include <coroutine>
#endif

namespace trivet {
namespace node_test {
namespace {

using ::testing::HasSubstr;

CommitOptions VotesWithin(absl::Duration timeout) {
  CommitOptions options;
  options.prepare_timeout = timeout;
  return options;
}

struct NodeTest : ::testing::Test {
  NodeTest() { StartBank(); }

  std::unique_ptr<Node> Open(const std::string& role) const {
    NodeOptions options;
    options.net.envelope_size_max = 1 << 19;
    for (const char* const name : {"bank", "a", "absent", "north", "south"})
      options.net.peers[name] = "unix:" + folder.Sub(name);
    options.net.listen = options.net.peers[role];
    return Node::Open(options).value();
  }

  void StartBank() {
    near = Open("bank");
    bank = bank_role.emplace(*near, "bank", bank_log.get()).get();
  }

  void StopBank() {
    bank_role.reset();
    near = nullptr;
  }

  absl::StatusOr<std::unique_ptr<ElectedCoordinator>> Elect(
      const Node& node, const std::string& name, bool create = true) const {
    return ElectedCoordinator::Start(
        RoleNetwork(node.executor(), node.transport()), name,
        {"file://" + folder.Sub("logs"), create});
  }

  const TempDir folder{WhereSyncsAreCheap()};
  FileResource files{folder.path()};
  const std::unique_ptr<LogStore> bank_log =
      FileLogStore::Create(folder.Sub("bank.log")).value();
  const std::unique_ptr<LogStore> a_log =
      FileLogStore::Create(folder.Sub("a.log")).value();
  std::unique_ptr<Node> near;
  const std::unique_ptr<Node> far = Open("a");
  std::optional<RoleOnNode<Coordinator>> bank_role;
  Coordinator* bank = nullptr;
  const RoleOnNode<Participant> a{*far, "a", a_log.get(), &files};
};

TEST_F(NodeTest, CommitsByFuture) {
  EXPECT_THAT(bank->TryCommitAsync({{"a", "w"}}, kFuture).get(),
              HasCommitted());
  EXPECT_EQ(bank->Counters().commits, 1U);
  EXPECT_EQ(files.committed().size(), 1U);
}

TEST_F(NodeTest, AnElectedRoleLogsAnUnreachablePeerToTheProcessLog) {
  RecordedLog events;
  RedirectProcessLog([&](const LogEvent& event) { events.Write(event); });
  const auto north = Elect(*near, "north").value();
  EXPECT_EQ(north->AwaitServing(kPatience), absl::OkStatus());
  for (int i = 0; i < 2; ++i) {
    std::future<CommitResult> result;
    EXPECT_TRUE(north->With([&](Coordinator& role) {
      result = role.TryCommitAsync({{"absent", "w"}}, kFuture,
                                   VotesWithin(absl::Milliseconds(50)));
    }));
    result.wait();
  }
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

Detached Transfer(Coordinator* bank, Executor* executor, CommitDone done) {
  const std::vector<Branch> branches = {{"a", "no"}};
  auto result = co_await bank->TryCommitAsync(branches, Await(executor));
  std::move(done)(std::move(result));
}

TEST_F(NodeTest, RunsInACoroutine) {
  Awaiter<CommitResult> result;
  Transfer(bank, near->executor(), result.Done());
  EXPECT_THAT(result.Wait().status().ToString(),
              ::testing::ContainsRegex("ABORTED.*refused"));
}
#endif

TEST_F(NodeTest, ATimeOutNamesTheParticipantsThatDidNotVote) {
  auto result = bank->TryCommitAsync({{"north", "w"}, {"south", "w"}}, kFuture,
                                     VotesWithin(absl::Milliseconds(1)));
  EXPECT_THAT(result.get().status().ToString(),
              ::testing::ContainsRegex("north.*south"));
  EXPECT_EQ(bank->Counters().aborts, 1U);
}

TEST_F(NodeTest, ADoubtLastsUntilTheCoordinatorIsBack) {
  auto result = bank->TryCommitAsync({{"a", "w"}, {"absent", "w"}}, kFuture,
                                     VotesWithin(kPatience));
  Eventually([&] { return !a->InDoubt().empty(); });
  StopBank();
  EXPECT_TRUE(absl::IsCancelled(result.get().status()));
  EXPECT_EQ(a->InDoubt().size(), 1U);
  StartBank();
  Eventually([&] { return a->Status().unfinished.empty(); });
  EXPECT_THAT(files.committed(), ::testing::IsEmpty());
}

TEST_F(NodeTest, AnElectedRoleCreatesItsLogOnlyOnRequestAndInItsFolder) {
  EXPECT_THAT(Elect(*near, "c", /*create=*/false).status().ToString(),
              HasSubstr("set ElectedOptions.create"));
  for (const char* const name : {"", "..", "a/b"})
    EXPECT_TRUE(absl::IsInvalidArgument(Elect(*near, name).status())) << name;
  EXPECT_FALSE(std::filesystem::exists(folder.Sub("logs")));
}

TEST_F(NodeTest, ARequestWaitsForAParticipantThatHasStartedOnTheSameNode) {
  const auto node = Node::Open({}).value();
  const RoleNetwork net(node->executor(), node->transport());
  ElectedOptions held_back;
  std::atomic<bool> may_open{false};
  held_back.open_log =
      [&](const std::string& name,
          bool /*create*/) -> absl::StatusOr<std::shared_ptr<LogStore>> {
    if (!may_open) return absl::FailedPreconditionError("it is open elsewhere");
    return FileLogStore::Open(folder.Sub(name + ".log"));
  };
  ASSERT_TRUE(FileLogStore::Create(folder.Sub("east.log")).ok());
  const TempDir east_folder{WhereSyncsAreCheap()};
  FileResource east_files(east_folder.path());
  const auto east =
      ElectedParticipant::StartOnOwnLog(net, "east", &east_files, held_back)
          .value();
  const auto north = Elect(*node, "north").value();
  ASSERT_EQ(north->AwaitServing(kPatience), absl::OkStatus());
  const auto run = [&](const char* participant) {
    std::future<CommitResult> result;
    EXPECT_TRUE(north->With([&](Coordinator& role) {
      result = role.TryCommitAsync({{participant, "w"}}, kFuture,
                                   VotesWithin(kPatience));
    }));
    return result;
  };

  auto result = run("east");
  EXPECT_TRUE(
      Eventually([&] { return node->transport()->Counters().no_address > 0; }));
  may_open = true;
  EXPECT_THAT(result.get(), HasCommitted());
  EXPECT_TRUE(absl::IsNotFound(run("eats").get().status()));
}

TEST(NodeOptionsTest, LoopbackWithoutTlsNeedsAllowPlaintext) {
  NodeOptions options;
  options.net.listen = "127.0.0.1:0";
  EXPECT_THAT(Node::Open(options).status().ToString(),
              ::testing::ContainsRegex(
                  "INVALID_ARGUMENT: listen.*unix:PATH.*tls.*allow_plaintext"));
  options.net.allow_plaintext = true;
  const auto node = Node::Open(options).value();

  CoordinatorClientOptions client = {
      "bank", "127.0.0.1:" + std::to_string(node->transport()->port()), "web"};
  EXPECT_THAT(OpenCoordinatorClient(client).status().ToString(),
              HasSubstr("TCP without TLS; use unix:PATH"));
  client.allow_plaintext = true;
  EXPECT_EQ(OpenCoordinatorClient(client).status(), absl::OkStatus());
}

TEST_F(NodeTest, RefusesABranchThatCanNeverBeDelivered) {
  const absl::Status typo = bank->TryCommit({{"a", "w"}, {"aa", "w"}}).status();
  EXPECT_TRUE(absl::IsNotFound(typo));
  EXPECT_THAT(typo.ToString(),
              HasSubstr(R"(branches[1] cannot be delivered: the role "aa")"));
  EXPECT_THAT(
      bank->TryCommit({{"a", std::string(1 << 19, 'w')}}).status().ToString(),
      HasSubstr("envelope_size_max is 524288"));
  EXPECT_EQ(bank->Counters().messages_sent, 0U);
}

TEST_F(NodeTest, TheStatusSaysWhyAPeerIsUnreachable) {
  bank->TryCommitAsync(
      {{"a", "w"}, {"absent", "w"}}, [](const auto&) {},
      VotesWithin(kPatience));
  Eventually([&] { return !a->InDoubt().empty(); });
  StopBank();
  const auto error = [&] {
    return a->Status().unfinished.at(0).last_error.ToString();
  };
  Eventually([&] { return absl::StrContains(error(), folder.Sub("bank")); });
  far->transport()->SetPeer("bank", "");
  EXPECT_THAT(error(), HasSubstr("has no address"));
}

#ifdef TRIVET_HAS_OPENSSL
TEST_F(NodeTest, RefusesARoleThatItsCertificateLacks) {
  const Certificates pem;
  NodeOptions options;
  options.net.tls = {pem.File("ca.pem"), pem.File("client.pem"),
                     pem.File("client.key")};
  const auto node = Node::Open(options).value();
  EXPECT_THAT(Elect(*node, "bank").status().ToString(),
              HasSubstr(R"(issue one with "bank")"));
  EXPECT_FALSE(std::filesystem::exists(folder.Sub("logs")));
  const auto client = Elect(*node, "client").value();
  ASSERT_EQ(client->AwaitServing(kPatience), absl::OkStatus());
  EXPECT_NE(client->Status().certificate_expiry, absl::InfiniteFuture());
}
#endif

}  // namespace
}  // namespace node_test
}  // namespace trivet
