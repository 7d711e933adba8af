// SPDX-License-Identifier: Apache-2.0
//
// A store marks the errors that end a wait. A user sees only their messages.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/status.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace plain_errors_test {
namespace {

using ::testing::EndsWith;

class MissingStore final : public VersionedStore {
 public:
  void Get(std::string /*key*/, Done<VersionedValue> done) override {
    std::move(done)(Error());
  }
  void CompareAndSet(std::string /*key*/, uint64_t /*expected_version*/,
                     std::string /*value*/, Done<uint64_t> done) override {
    std::move(done)(Error());
  }

 private:
  static absl::Status Error() {
    return internal::Permanent(absl::UnavailableError("no such socket"));
  }
};

absl::Status Work(const HeldLock& /*held*/) { return absl::OkStatus(); }

TEST(PlainErrorsTest, OfLocks) {
  ASSERT_EQ(RegisterStore({"missing",
                           [](const StoreUrl& /*url*/) {
                             return std::make_unique<MissingStore>();
                           }}),
            absl::OkStatus());
  const auto locks = Locks::Open("missing:").value();
  const absl::Duration never = absl::InfiniteDuration();
  const LockedWorker worker(locks.get(), "job", Work, never);
  Eventually([&] { return !worker.status().ok(); });
  for (const absl::Status& error :
       {locks->Lock("job", never).status(), locks->TryLock("job").status(),
        locks->RunShared("job#shared", never, Work),
        locks->RunOncePer("job", absl::Hours(1), never, Work).status(),
        worker.status()}) {
    EXPECT_THAT(error.ToString(), EndsWith("no such socket"));
  }
}

#ifdef TRIVET_HAS_SHARDS
TEST(PlainErrorsTest, OfShards) {
  MissingStore store;
  const ShardRouter router(&store, "table");
  EXPECT_THAT(router.Diagnose(kFuture).get().status().ToString(),
              EndsWith("no such socket"));
}
#endif

#if defined(TRIVET_HAS_MYSQL) && defined(TRIVET_HAS_TXN)
TEST(PlainErrorsTest, OfMysql) {
  const TempDir folder;
  MysqlOptions options;
  options.endpoints = {folder.Sub("absent.sock")};
  options.username = "app";
  options.database = "shop";
  const auto locks =
      Locks::Open("mysql://app@/shop?socket=" + options.endpoints[0]).value();
  for (const absl::Status& error : {locks->Lock("job", kPatience).status(),
                                    MysqlDatabase::Open(options).status()}) {
    EXPECT_EQ(error, absl::UnavailableError(error.message()));
  }
}
#endif

}  // namespace
}  // namespace plain_errors_test
}  // namespace trivet
