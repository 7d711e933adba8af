// SPDX-License-Identifier: Apache-2.0
//
// The guide's store passes the suites, and works by its URL.

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

absl::Status RegisterTable();

namespace {

class EmptyTable {
 public:
  EmptyTable() {
    static const absl::Status registered = RegisterTable();
    EXPECT_EQ(registered, absl::OkStatus());
  }
  std::string url() const { return "table://" + folder_.Sub("file"); }

 private:
  trivet::TempDir folder_;
};

class TableRegisters final : public trivet::testing::VersionedStoreSubject {
 public:
  TableRegisters() { Restart(); }
  trivet::VersionedStore* store() override { return store_.get(); }
  trivet::VersionedStore* rival() override { return rival_.get(); }
  trivet::testing::Pace pace() const override { return pace_; }
  bool Restart() override {
    store_ = trivet::OpenVersionedStore(table_.url()).value();
    rival_ = trivet::OpenVersionedStore(table_.url()).value();
    return true;
  }

 private:
  EmptyTable table_;  // Yours: it makes a store without keys, and has its URL.
  trivet::testing::Pace pace_;
  std::unique_ptr<trivet::VersionedStore> store_;
  std::unique_ptr<trivet::VersionedStore> rival_;
};

using trivet::testing::VersionedStoreSuite;
TRIVET_TEST_CONFORMANCE(Table, VersionedStoreSuite,
                        [] { return std::make_unique<TableRegisters>(); });

class TableLocks final : public trivet::testing::LockBackendSubject {
 public:
  TableLocks() { Restart(); }
  trivet::LockBackend* backend() override { return backend_.get(); }
  trivet::testing::Pace pace() const override { return pace_; }
  trivet::MonotonicTime Now() const override { return executor_->Now(); }
  absl::Duration ttl() const override { return absl::Milliseconds(400); }
  bool Restart() override {
    backend_ = trivet::OpenLockBackend(table_.url(), executor_.get()).value();
    rival_ = trivet::OpenLockBackend(table_.url(), executor_.get()).value();
    return true;
  }
  trivet::LockBackend* rival() override { return rival_.get(); }
  bool Destroy() override {
    backend_ = nullptr;
    return true;
  }

 private:
  EmptyTable table_;
  trivet::testing::Pace pace_;
  std::unique_ptr<trivet::ThreadExecutor> executor_ =
      trivet::ThreadExecutor::Create().value();
  std::unique_ptr<trivet::LockBackend> backend_;
  std::unique_ptr<trivet::LockBackend> rival_;
};

using trivet::testing::LockBackendSuite;
TRIVET_TEST_CONFORMANCE(Table, LockBackendSuite,
                        [] { return std::make_unique<TableLocks>(); });

TEST(OwnStoreTest, LocksExcludeEachOtherByUrl) {
  const EmptyTable table;
  const auto one = trivet::Locks::Open(table.url()).value();
  const auto other = trivet::Locks::Open(table.url()).value();
  const absl::Status ran =
      one->RunLocked("job", absl::Minutes(1), [&](const trivet::HeldLock&) {
        EXPECT_FALSE(other->TryLock("job").value().has_value());
        return absl::OkStatus();
      });
  EXPECT_EQ(ran, absl::OkStatus());
  EXPECT_TRUE(other->TryLock("job").value().has_value());
}

}  // namespace
