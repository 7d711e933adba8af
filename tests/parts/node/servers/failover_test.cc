// SPDX-License-Identifier: Apache-2.0
//
// A coordinator is stopped during a transaction, a standby takes over, and the
// old one continues.

#include <sys/wait.h>

#include <atomic>
#include <csignal>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/node/role_on_node.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/node/node.h"
#include "trivet/txn/participant.h"

namespace trivet {
namespace failover_test {
namespace {

struct FailoverTest : ::testing::Test {
  FailoverTest() {
    a.on_prepared = [this] { Freeze(&stop_at_vote); };
    a.on_apply = [this](const std::string&) {
      Freeze(&stop_at_commit);
      return absl::OkStatus();
    };
  }

  std::unique_ptr<Node> OpenNode() const {
    NodeOptions options;
    options.net.listen = Socket("p");
    options.net.peers["bank"] = Socket("0") + "," + Socket("1");
    return Node::Open(options).value();
  }

  std::string Socket(const char* name) const {
    return "unix:" + folder.Sub(name);
  }

  static void Freeze(std::atomic<pid_t>* pid) {
    if (*pid == 0) return;
    kill(*pid, SIGSTOP);
    waitpid(*pid, nullptr, WUNTRACED);
    *pid = 0;
  }

  void AwaitCommits(size_t count) const {
    Eventually([&] {
      return a.committed().size() == count && a.committed() == b.committed() &&
             a.prepared().empty() && b.prepared().empty();
    });
  }

  void FailOver(const char* store, const std::string& connection,
                const std::string& url) {
    const std::string program = TRIVET_PROGRAMS "/standby";
    ForeignClient one({program, store, connection, Socket("0"), Socket("p")});
    ForeignClient two({program, store, connection, Socket("1"), Socket("p")});
    ForeignClient* old = &one;
    ForeignClient* next = &two;
    ASSERT_EQ(old->Ask("lead"), "leading");
    size_t commits = 0;
    for (int round = 0; round < 6 && !HasFailure();
         ++round, std::swap(old, next)) {
      const bool is_decided = round % 3 == 0;
      std::atomic<pid_t>& stop = is_decided ? stop_at_commit : stop_at_vote;
      stop = old->pid();
      old->Tell("run");
      Eventually([&] { return stop == 0; });
      ASSERT_EQ(next->Ask("lead"), "leading");
      // The old one wakes before or after the participants have aborted.
      if (round % 3 == 1) AwaitCommits(commits);
      kill(old->pid(), SIGCONT);
      EXPECT_EQ(old->Answer(), is_decided ? "commit" : "no commit");
      // Reading the log does not depose its writer.
      EXPECT_THAT(TxnTool({{url}}), ::testing::EndsWith(" unfinished\n"));
      EXPECT_EQ(next->Ask("run"), "commit");
      AwaitCommits(commits += is_decided ? 2 : 1);
    }
  }

  const TempDir folder{WhereSyncsAreCheap()};
  std::atomic<pid_t> stop_at_vote{0};
  std::atomic<pid_t> stop_at_commit{0};
  FileResource a{folder.Sub("a")};
  FileResource b{folder.Sub("b")};
  const std::unique_ptr<LogStore> a_log =
      FileLogStore::Create(folder.Sub("a.log")).value();
  const std::unique_ptr<LogStore> b_log =
      FileLogStore::Create(folder.Sub("b.log")).value();
  const std::unique_ptr<Node> node = OpenNode();
  const RoleOnNode<Participant> a_role{*node, "a", a_log.get(), &a};
  const RoleOnNode<Participant> b_role{*node, "b", b_log.get(), &b};
};

TEST_F(FailoverTest, NothingIsDecidedTwiceOnPostgres) {
  const PostgresServer server;
  ASSERT_TRUE(CreatePostgresLog(At(server), "bank").ok());
  FailOver("postgres", At(server).connection,
           absl::StrCat("postgres://postgres@127.0.0.1:", server.port(),
                        "/postgres?sslmode=disable&log=bank"));
}

TEST_F(FailoverTest, NothingIsDecidedTwiceOnEtcd) {
  const EtcdServer server;
  ASSERT_TRUE(CreateEtcdLog(At(server), "bank").ok());
  const std::string endpoint = At(server).endpoints[0];
  FailOver("etcd", endpoint, "etcd://" + endpoint + "?log=bank");
}

}  // namespace
}  // namespace failover_test
}  // namespace trivet
