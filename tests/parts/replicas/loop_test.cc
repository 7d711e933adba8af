// SPDX-License-Identifier: Apache-2.0
//
// ReplicatedRows on real threads, and on the test's own loop.

#include <chrono>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet::embed::replicas {
namespace {

class ReplicaLoopTest : public ::testing::Test {
 protected:
  struct Store : TestStore {
    size_t KeySizeMax() const override { return 511; }
  };

  ReplicaLoopTest() {
    ReplicatedOptions options;
    options.work = AddToRows;  // As in the tests of Cluster.
    options.groups = GroupRule::WholeKey();
    options.shards.shards = 2;
    const ShardRouter router(table_.get(), options.shards.table);
    EXPECT_EQ(router.Create(options.shards, kFuture).get(), absl::OkStatus());
    options.shards.steady = absl::Milliseconds(100);
    options.shards.ttl = kPatience;
    options.send = [this](const std::string& to, const std::string& bytes) {
      EXPECT_FALSE(loop_->MayBlock());
      if (nodes_[to] != nullptr) nodes_[to]->Deliver(bytes);
    };
    for (const char* name : {"a", "b", "c"}) {
      options.name = name;
      nodes_[name] = ReplicatedRows::Open(loop_.get(), table_.get(), &locks_,
                                          &stores_[name], options)
                         .value();
    }
  }

  template <typename T>
  T Await(std::future<T> result) {
    while (result.wait_for(std::chrono::milliseconds(1)) !=
           std::future_status::ready)
      loop_->Poll();
    return result.get();
  }

  const std::unique_ptr<PolledExecutor> loop_ =
      PolledExecutor::Create([] {}).value();
  std::map<std::string, Store> stores_;
  const std::unique_ptr<Storage> shared_ =
      Storage::Open(&stores_["table"], {}).value();
  const std::unique_ptr<VersionedStore> table_ = shared_->NewRegisters();
  CasLockBackend locks_{loop_.get(), table_.get()};
  std::map<std::string, std::unique_ptr<ReplicatedRows>> nodes_;
};

TEST_F(ReplicaLoopTest, ANodeMayNotCreateTheTable) {
  ReplicatedOptions options;
  options.name = "d";
  options.work = AddToRows;
  options.groups = GroupRule::WholeKey();
  options.send = [](const std::string&, const std::string&) {};
  options.shards.create_table = true;
  const auto opened = ReplicatedRows::Open(loop_.get(), table_.get(), &locks_,
                                           &stores_["d"], options);
  EXPECT_THAT(opened.status().ToString(),
              ::testing::HasSubstr("run `trivet shards create` once"));
}

TEST_F(ReplicaLoopTest, CallsFromOtherThreadsTakeEffectOnce) {
  std::vector<std::future<void>> clients;
  clients.reserve(nodes_.size());
  for (const auto& node : nodes_) {
    clients.push_back(
        std::async(std::launch::async, [rows = node.second.get()] {
          for (int i = 1; i <= 30; ++i)
            EXPECT_EQ(TextOf(rows->CommitAsync(absl::StrCat(i), {"x", "x 1"},
                                               kPatience, kFuture)
                                 .get()),
                      absl::StrCat(i));
        }));
  }
  for (auto& client : clients) Await(std::move(client));
  EXPECT_TRUE(Await(nodes_["b"]->ListAsync("", kPatience, kFuture)).ok());
  EXPECT_EQ(Await(nodes_["a"]->StopAsync(2 * kPatience, kFuture)),
            absl::OkStatus());
  EXPECT_TRUE(absl::IsUnavailable(
      Await(nodes_["a"]->ReadAsync({"x", "x 0"}, kPatience, kFuture))
          .status()));
  nodes_["a"] = nullptr;
  EXPECT_THAT(Storage::Open(&stores_["a"], {}).status().ToString(),
              ::testing::HasSubstr("belongs to embed::ReplicatedRows"));
}

TEST_F(ReplicaLoopTest, ACallbackMayDestroyTheNodeWhichCancelsItsCalls) {
  nodes_["a"]->ReadAsync({}, kPatience,
                         [this](const auto&) { nodes_["a"] = nullptr; });
  EXPECT_TRUE(absl::IsCancelled(
      Await(nodes_["a"]->ReadAsync({"x", "x 0"}, kPatience, kFuture))
          .status()));
}

}  // namespace
}  // namespace trivet::embed::replicas
