// SPDX-License-Identifier: Apache-2.0
//
// The contract of OpenCluster and OpenReplicatedRows, on loopback. Most cases
// run for both.

#include "trivet/server.h"

#include <chrono>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <type_traits>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/replicas/messages.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/certificates.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace {

using embed::Cluster;
using embed::ReplicatedRows;
using embed::TextOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

template <typename T>
bool IsReady(const std::future<T>& future) {
  return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

struct RoomyStore : embed::TestStore {
  size_t KeySizeMax() const override { return 511; }
};

// The work is "ROW NUMBER", which adds to a row. "ROW =TEXT" stores a text
// instead, and "ROW ?" returns the row.
absl::StatusOr<std::string> AddOrStore(embed::Rows& rows,
                                       const std::string& work) {
  const size_t space = work.find(' ');
  const std::string row = work.substr(0, space);
  if (work.at(space + 1) == '?') return rows.Get(row).value_or("");
  if (work.at(space + 1) != '=') return embed::AddToRows(rows, work);
  rows.Put(row, work.substr(space + 2));
  return "";
}

// The nodes "a" and "b" of either class, each with a Node of its own.
template <typename Server>
class ServerTest : public ::testing::Test {
 protected:
  static constexpr bool kIsCluster = std::is_same_v<Server, Cluster>;
  using Opened = absl::StatusOr<std::unique_ptr<Server>>;

  ServerTest() {
    setup_.net.listen = "127.0.0.1:0";
    setup_.net.allow_plaintext = true;
    setup_.net.address_of = [this](const std::string& name) {
      std::string address;
      state_.Update([&] { address = addresses_[name]; });
      return address;
    };
    cluster_.host.work = replicated_.work = AddOrStore;
    cluster_.groups = replicated_.groups = embed::GroupRule::WholeKey();
    cluster_.host.storage.event_log = warnings_.log();
    replicated_.shards = ShardOptions::Durable(nullptr, 2);
    replicated_.shards.event_log = warnings_.log();
    replicated_.shards.shards = 2;
    const std::unique_ptr<VersionedStore> table = shared_->NewRegisters();
    const ShardRouter router(table.get(), replicated_.shards.table);
    EXPECT_EQ(router.Create(replicated_.shards, kFuture).get(),
              absl::OkStatus());
    replicated_.shards.steady = absl::Milliseconds(100);
    replicated_.shards.ttl = kPatience;
  }

  // With `certificates`, the Node has the certificate of `name`.
  Node& StartNode(const std::string& name,
                  const Certificates* certificates = nullptr) {
    NodeOptions setup = setup_;
    if (certificates != nullptr) {
      setup.net.tls = {certificates->File("ca.pem"),
                       certificates->File(name + ".pem"),
                       certificates->File(name + ".key")};
    }
    Node& node = *(nodes_[name] = Node::Open(setup).value());
    state_.Update([&] {
      addresses_[name] = absl::StrCat("127.0.0.1:", node.transport()->port());
    });
    return node;
  }

  Opened Open(Node& node, const std::string& name) {
    std::shared_ptr<RoomyStore>& store = stores_[name];
    if (store == nullptr) store = std::make_shared<RoomyStore>();
    cluster_.host.name = replicated_.name = name;
    if constexpr (kIsCluster) {
      return OpenCluster(node, store, cluster_);
    } else {
      const std::shared_ptr<VersionedStore> table = shared_->NewRegisters();
      return OpenReplicatedRows(
          node, table,
          std::make_unique<CasLockBackend>(node.executor(), table.get()), store,
          replicated_);
    }
  }

  absl::StatusOr<std::unique_ptr<ElectedCoordinator>> StartRole(
      Node& node, const std::string& name) const {
    return ElectedCoordinator::Start(
        {node.executor(), node.transport()}, name,
        {"file://" + logs_.path(), /*create=*/true});
  }

  void StartBoth(const Certificates* certificates = nullptr) {
    a_ = Open(StartNode("a", certificates), "a").value();
    b_ = Open(StartNode("b", certificates), "b").value();
    if constexpr (kIsCluster) {
      // With the weight 0, each request on "a" crosses the network.
      ASSERT_EQ(a_->SetNodesAsync({1, {{"a", 0}, {"b", 1}}}, kPatience, kFuture)
                    .get(),
                absl::OkStatus());
    } else {
      Eventually([this] {
        return a_->node()->Counters().copies == 2 &&
               b_->node()->Counters().copies == 2;
      });
    }
  }

  // Runs `work` on the group "x", and waits for its result.
  static std::string Commit(Server& server, const std::string& key,
                            const std::string& work) {
    if constexpr (kIsCluster) {
      const auto results =
          server.CommitAsync(key, {{"x", work}}, kPatience, kFuture).get();
      return results.ok() ? results->front() : results.status().ToString();
    } else {
      return TextOf(
          server.CommitAsync(key, {"x", work}, kPatience, kFuture).get());
    }
  }

  static std::string Read(Server& server) {
    return TextOf(server.ReadAsync({"x", "x ?"}, kPatience, kFuture).get());
  }

  // Returns a well-formed message for "b" that claims to be from `from`.
  static std::string MessageFrom(const std::string& from) {
    if constexpr (kIsCluster) {
      return embed::Seal(embed::Frame{embed::Frame::kReport, 0, from, "b", ""});
    } else {
      return embed::Seal(embed::replicas::Bundle{from, "b", "", 0});
    }
  }

  void AwaitWarning(const std::string& text) {
    EXPECT_TRUE(Eventually([&] {
      return absl::StrContains(warnings_.Text(), text);
    })) << text
        << " is not in:\n"
        << warnings_.Text();
  }

  const TempDir logs_;
  embed::Warnings warnings_;
  SharedState state_;
  std::map<std::string, std::string> addresses_;
  NodeOptions setup_;
  embed::ClusterOptions cluster_;
  embed::ReplicatedOptions replicated_;
  RoomyStore table_store_;
  const std::unique_ptr<embed::Storage> shared_ =
      embed::Storage::Open(&table_store_, {}).value();
  std::map<std::string, std::shared_ptr<RoomyStore>> stores_;
  std::map<std::string, std::unique_ptr<Node>> nodes_;
  std::unique_ptr<Server> a_;
  std::unique_ptr<Server> b_;
};

using Servers = ::testing::Types<Cluster, ReplicatedRows>;
TYPED_TEST_SUITE(ServerTest, Servers);

TYPED_TEST(ServerTest, CommitsOnceOverTlsAndStops) {
  const Certificates certificates({{"a", "DNS:a"}, {"b", "DNS:b"}});
  this->StartBoth(&certificates);
  EXPECT_EQ(this->Commit(*this->a_, "first", "x 5"), "5");
  EXPECT_EQ(this->Commit(*this->b_, "first", "x 5"), "5");
  EXPECT_EQ(this->Commit(*this->b_, "second", "x 5"), "10");
  EXPECT_EQ(this->a_->StopAsync(kPatience, kFuture).get(), absl::OkStatus());
}

TYPED_TEST(ServerTest, TheNodeAndTheStoreMayBeDestroyedFirst) {
  this->StartBoth();
  const std::weak_ptr<RoomyStore> store = this->stores_["b"];
  this->nodes_.clear();
  this->stores_.clear();
  EXPECT_EQ(this->Commit(*this->a_, "first", "x 5"), "5");

  this->b_ = nullptr;
  EXPECT_TRUE(store.expired());
}

TYPED_TEST(ServerTest, ACallbackMayDestroyTheResultAndTheNode) {
  this->StartBoth();
  const std::weak_ptr<RoomyStore> store = this->stores_["a"];
  this->stores_.erase("a");
  Event is_in_callback;
  Event may_destroy;
  Awaiter<bool> destroyed;
  this->a_->ReadAsync({"x", "x ?"}, kPatience,
                      [&, done = destroyed.Done()](const auto&) {
                        is_in_callback.Notify();
                        may_destroy.Wait();
                        this->nodes_["a"] = nullptr;
                        this->a_ = nullptr;
                        done(true);
                      });
  is_in_callback.Wait();
  const auto pending = this->a_->ReadAsync({"x", "x ?"}, kPatience, kFuture);
  may_destroy.Notify();
  destroyed.Wait();
  EXPECT_TRUE(store.expired());
  EXPECT_TRUE(IsReady(pending));
}

TYPED_TEST(ServerTest, ATaskOfTheNodeMayDestroyTheResult) {
  this->StartBoth();
  Awaiter<bool> destroyed;
  this->nodes_["b"]->executor()->Post([this, done = destroyed.Done()] {
    this->b_ = nullptr;
    done(true);
  });
  destroyed.Wait();
  EXPECT_TRUE(this->nodes_["b"]->transport()->Diagnose().local_roles.empty());
}

TYPED_TEST(ServerTest, TheDestructorEndsACallAndFreesTheName) {
  this->StartBoth();
  EXPECT_EQ(this->Commit(*this->a_, "first", "x 5"), "5");
  Node& node = *this->nodes_["a"];
  EXPECT_TRUE(absl::IsAlreadyExists(this->Open(node, "a").status()));

  this->cluster_.host.work = nullptr;  // A failed Open must not keep the name.
  this->replicated_.work = nullptr;
  EXPECT_FALSE(this->Open(node, "c").ok());
  EXPECT_THAT(node.transport()->Diagnose().local_roles, ElementsAre("a"));

  const auto pending = this->a_->ReadAsync({"x", "x ?"}, kPatience, kFuture);
  this->a_ = nullptr;
  EXPECT_TRUE(IsReady(pending));
  this->cluster_.host.work = this->replicated_.work = AddOrStore;
  EXPECT_EQ(this->Open(node, "a").status(), absl::OkStatus());
}

TYPED_TEST(ServerTest, AStoreInUseIsRefusedOnAnotherNodeAndByTheRepair) {
  this->a_ = this->Open(this->StartNode("a"), "a").value();
  Node& other = this->StartNode("other");
  embed::KeyValueStore* const store = this->stores_["a"].get();
  for (const absl::Status& status :
       {this->Open(other, "a").status(), embed::Storage::Open(store).status(),
        embed::RepairCluster({{"a", store}}, this->cluster_, {}).status()}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(status.ToString(),
                HasSubstr("KeyValueStore is already in use"));
  }
  this->a_ = nullptr;
  EXPECT_EQ(this->Open(other, "a").status(), absl::OkStatus());
}

TYPED_TEST(ServerTest, NoRoleCanTakeTheName) {
  this->StartBoth();
  Node& node = *this->nodes_["b"];
  const absl::Status status = this->StartRole(node, "b").status();
  EXPECT_TRUE(absl::IsAlreadyExists(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("by a Cluster or ReplicatedRows"));
  EXPECT_EQ(this->Commit(*this->a_, "first", "x 5"), "5");
  this->b_ = nullptr;
  EXPECT_EQ(this->StartRole(node, "b").status(), absl::OkStatus());
}

TYPED_TEST(ServerTest, AStandbyKeepsTheNameUntilItHasStopped) {
  const auto elected = this->StartRole(this->StartNode("first"), "a").value();
  ASSERT_EQ(elected->AwaitServing(kPatience), absl::OkStatus());
  Node& node = this->StartNode("second");
  const auto standby = this->StartRole(node, "a").value();
  const auto other_standby = this->StartRole(node, "a").value();
  EXPECT_TRUE(absl::IsAlreadyExists(this->Open(node, "a").status()));
  standby->Stop();
  EXPECT_TRUE(absl::IsAlreadyExists(this->Open(node, "a").status()));
  other_standby->Stop();
  EXPECT_EQ(this->Open(node, "a").status(), absl::OkStatus());
}

TYPED_TEST(ServerTest, ASendOfTheUserIsRefused) {
  this->cluster_.host.send = [](const std::string&, const std::string&) {};
  this->replicated_.send = this->cluster_.host.send;
  const absl::Status status = this->Open(this->StartNode("a"), "a").status();
  EXPECT_TRUE(absl::IsInvalidArgument(status));
  EXPECT_THAT(status.ToString(), HasSubstr("send is set; leave it null"));
}

TYPED_TEST(ServerTest, AnEnvelopeLimitThatCouldDropAMessageIsRefused) {
  this->setup_.net.envelope_size_max = size_t{1} << 20;
  const absl::Status status = this->Open(this->StartNode("a"), "a").status();
  EXPECT_TRUE(absl::IsInvalidArgument(status));
  EXPECT_THAT(status.ToString(), HasSubstr("envelope_size_max is 1048576"));
}

TYPED_TEST(ServerTest, TheLargestWorkAndResultFitTheDefaultLimits) {
  this->StartBoth();
  const std::string text((size_t{1} << 20) - 1000, 't');
  for (TypeParam* server : {this->a_.get(), this->b_.get()}) {
    const char* key = server == this->a_.get() ? "through a" : "through b";
    EXPECT_EQ(this->Commit(*server, key, "x =" + text), "");
    EXPECT_TRUE(this->Read(*server) == text);
  }
}

#ifdef TRIVET_HAS_OPENSSL
TYPED_TEST(ServerTest, ACertificateWithoutTheNameIsRefused) {
  const Certificates certificates({{"a", "DNS:a"}, {"b", "DNS:b"}});
  Node& node = this->StartNode("a", &certificates);
  const absl::Status status = this->Open(node, "b").status();
  EXPECT_TRUE(absl::IsInvalidArgument(status));
  EXPECT_THAT(status.ToString(), HasSubstr("issue one with \"b\""));
  EXPECT_THAT(this->Open(node, "A").status().ToString(),
              HasSubstr("lower-case DNS name"));
}
#endif

TYPED_TEST(ServerTest, APeerCannotSpeakForAnotherNode) {
  const Certificates certificates({{"b", "DNS:b"}, {"c", "DNS:c"}});
  this->b_ = this->Open(this->StartNode("b", &certificates), "b").value();
  GrpcTransport& c = *this->StartNode("c", &certificates).transport();
  const auto send_until_logged = [&](const char* from, const char* warning) {
    EXPECT_TRUE(Eventually([&] {
      c.Send({from, "b", this->MessageFrom("a")});
      return absl::StrContains(this->warnings_.Text(), warning);
    })) << this->warnings_.Text();
  };
  send_until_logged("a", "its sender's certificate lacks the sender's name");
  this->b_ = nullptr;  // The log omits repeats of a warning.
  this->b_ = this->Open(*this->nodes_["b"], "b").value();
  send_until_logged("c", R"(it came from "c", but names "a" as its sender)");
}

TYPED_TEST(ServerTest, ACallbackThatWaitsForAFutureIsLogged) {
  this->StartBoth();
  Awaiter<bool> was_answered;
  this->a_->ReadAsync(
      {"x", "x ?"}, kPatience, [this, done = was_answered.Done()](const auto&) {
        const auto read = this->a_->ReadAsync({"x", "x ?"}, kPatience, kFuture);
        this->AwaitWarning("must not wait for a future");
        done(IsReady(read));
      });
  EXPECT_FALSE(was_answered.Wait(2 * kPatience));
  EXPECT_EQ(this->Commit(*this->a_, "afterwards", "x 5"), "5");
}

using ClusterServerTest = ServerTest<Cluster>;

TEST_F(ClusterServerTest, AWakeOfTheUserIsRefused) {
  cluster_.host.wake = [] {};
  EXPECT_THAT(Open(StartNode("a"), "a").status().ToString(),
              HasSubstr("host.wake is set; leave it null"));
}

TEST_F(ClusterServerTest, TheOpeningThreadMayBlockOnALockAtOnce) {
  cluster_.host.lock_nodes = {"a"};
  a_ = Open(StartNode("a"), "a").value();
  EXPECT_EQ(a_->locks()->Lock("job", kPatience).status(), absl::OkStatus());
}

TEST_F(ClusterServerTest, WorkAboveGrpcsOwnLimitNeedsTheSizeThatTheErrorNames) {
  constexpr size_t kWorkBytes = size_t{5} << 20;
  cluster_.host.coordinator.max_work_bytes = kWorkBytes;
  cluster_.host.participant.max_work_bytes = kWorkBytes;
  const std::string error = Open(StartNode("a"), "a").status().ToString();
  const size_t needs = error.find("needs ");
  ASSERT_NE(needs, std::string::npos) << error;

  setup_.net.envelope_size_max = std::stoul(error.substr(needs + 6));
  StartBoth();
  const std::string text(kWorkBytes - 100, 't');
  EXPECT_EQ(Commit(*a_, "large", "x =" + text), "");
  EXPECT_TRUE(Read(*a_) == text);
}

TEST_F(ClusterServerTest, UnreachableNodesAreLoggedWithTheCause) {
  a_ = Open(StartNode("a"), "a").value();
  StartNode("b").transport()->Stop();
  a_->SetNodesAsync({1, {{"a", 1}, {"b", 1}, {"typo", 1}}},
                    absl::InfiniteDuration(), [](const absl::Status&) {});
  AwaitWarning(R"(cannot reach node "b" at )" + setup_.net.address_of("b"));
  AwaitWarning(R"(cannot reach node "typo" without an address)");
}

}  // namespace
}  // namespace trivet
