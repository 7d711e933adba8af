// SPDX-License-Identifier: Apache-2.0
//
// BlockingStore and RegisterStore. tests/guides runs the suites on both.

#include "trivet/store/blocking_store.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace own_store_test {
namespace {

using ::testing::HasSubstr;
using Answer = absl::StatusOr<VersionedValue>;

class Scripted final : public BlockingStore {
 public:
  explicit Scripted(std::function<Answer(const std::string&)> get)
      : get_(std::move(get)) {}
  Answer Get(const std::string& key) override { return get_(key); }
  absl::StatusOr<uint64_t> CompareAndSet(const std::string&, uint64_t,
                                         const std::string&) override {
    return absl::PermissionDeniedError("read only");
  }

 private:
  const std::function<Answer(const std::string&)> get_;
};

std::unique_ptr<VersionedStore> StoreOf(
    std::function<Answer(const std::string&)> get) {
  return MakeVersionedStore(std::make_unique<Scripted>(std::move(get))).value();
}

Answer Echo(const std::string& key) { return VersionedValue{key, 1}; }

TEST(BlockingStoreTest, AnOutageFailsTheBacklogButNotLaterRequests) {
  Event queued;
  const auto store = StoreOf([&](const std::string& key) -> Answer {
    if (key != "slow") return Echo(key);
    queued.Wait();
    return absl::UnavailableError("no answer");
  });
  Awaiter<Answer> slow, behind, later;
  store->Get("slow", slow.Done());
  store->Get("behind", behind.Done());
  queued.Notify();
  EXPECT_EQ(slow.Wait().status(), absl::UnavailableError("no answer"));
  EXPECT_EQ(behind.Wait().status(), absl::UnavailableError("no answer"));
  store->Get("later", later.Done());
  EXPECT_EQ(later.Wait().value().value, "later");
}

TEST(BlockingStoreTest, TheDestructorEndsAChainOfRequests) {
  auto store = StoreOf(Echo);
  absl::Status last;
  std::function<void()> ask = [&, registers = store.get()] {
    registers->Get("key", [&](const Answer& answer) {
      last = answer.status();
      if (answer.ok()) ask();
    });
  };
  ask();
  store = nullptr;
  EXPECT_TRUE(absl::IsUnavailable(last)) << last;
}

TEST(BlockingStoreTest, AForkedChildFailsAndDoesNotHang) {
  auto store = StoreOf(Echo);
  const pid_t child = fork();
  if (child == 0) {
    absl::Status status;
    store->Get("key", [&](const Answer& answer) { status = answer.status(); });
    store = nullptr;
    _exit(absl::IsFailedPrecondition(status) ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

// One register, which outlasts the object. A read takes a moment, as on a
// server, so that a release is still under way when its process exits.
class Rows final : public BlockingStore {
 public:
  explicit Rows(VersionedValue* row) : row_(*row) {}
  Answer Get(const std::string&) override {
    std::this_thread::yield();
    return row_;
  }
  absl::StatusOr<uint64_t> CompareAndSet(const std::string&, uint64_t expected,
                                         const std::string& value) override {
    if (expected != row_.version) return absl::AbortedError("another version");
    row_ = {value, expected + 1};
    return row_.version;
  }

 private:
  VersionedValue& row_;
};

TEST(BlockingStoreTest, AProcessThatExitsLeavesItsLockFree) {
  VersionedValue row;
  for (int process = 0; process < 20; ++process) {
    const auto executor = ThreadExecutor::Create().value();
    const auto store = MakeVersionedStore(std::make_unique<Rows>(&row)).value();
    EXPECT_TRUE(store->ServesOneCallAtATime());
    CasLockBackend backend(executor.get(), store.get());
    LockClientOptions options;
    options.lease.request_timeout = absl::Minutes(1);
    const auto locks =
        LockClient::Create(executor.get(), &backend, "me", options).value();
    ASSERT_TRUE(locks->TryLock("job").value().has_value()) << process;
  }
}

TEST(BlockingStoreTest, RefusesNull) {
  EXPECT_TRUE(absl::IsInvalidArgument(MakeVersionedStore(nullptr).status()));
}

absl::StatusOr<std::unique_ptr<VersionedStore>> Refuse(const StoreUrl& url) {
  return absl::NotFoundError(url.host + url.path + " " + url.Option("size"));
}

TEST(RegisterStoreTest, PassesOnTheUrlAndRefusesOtherOptions) {
  ASSERT_TRUE(RegisterStore({"My+Store", Refuse, {"size"}}).ok());
  const char url[] = "my+store://host/a%20b?size=1";
  EXPECT_EQ(Locks::Open(url).status(), absl::NotFoundError("host/a b 1"));
  EXPECT_EQ(OpenVersionedStore(url).status(), Locks::Open(url).status());
  EXPECT_THAT(Locks::Open("my+store://host?tls=1").status().ToString(),
              HasSubstr("\"tls\", which my+store does not support"));
  EXPECT_THAT(Locks::Open("floppy:").status().ToString(),
              HasSubstr("my+store"));
  EXPECT_TRUE(absl::IsAlreadyExists(RegisterStore({"my+store", Refuse})));
}

TEST(RegisterStoreTest, RefusesARowThatCouldOpenNothing) {
  EXPECT_TRUE(absl::IsInvalidArgument(RegisterStore({"", Refuse})));
  EXPECT_TRUE(absl::IsInvalidArgument(RegisterStore({"mine://", Refuse})));
  EXPECT_TRUE(absl::IsInvalidArgument(RegisterStore({"mine", nullptr})));
}

// No other test opens this scheme.
TEST(RegisterStoreTest, OwnLeasesReplaceABuiltInScheme) {
  StoreType type = {"rediss+cluster", nullptr};
  type.open_locks = [](const StoreUrl&, Executor* executor) {
    return std::make_unique<MemoryLockBackend>(executor);
  };
  ASSERT_TRUE(RegisterStore(type).ok());
  EXPECT_TRUE(Locks::Open("rediss+cluster:").value()->TryLock("a").ok());
  EXPECT_TRUE(
      absl::IsUnimplemented(OpenVersionedStore("rediss+cluster:").status()));
}

}  // namespace
}  // namespace own_store_test
}  // namespace trivet
