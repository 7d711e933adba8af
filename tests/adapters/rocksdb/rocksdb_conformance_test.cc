// SPDX-License-Identifier: Apache-2.0
//
// RocksDbStore keeps every promise of KeyValueStoreSuite, with all hooks.

#include <rocksdb/io_status.h>

#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/simulated_disk.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet::rocksdb_conformance_test {
namespace {

class RocksDbSubject final : public testing::KeyValueStoreSubject {
 public:
  RocksDbSubject() {
    options_.tuning.env = disk_.env();
    options_.event_log = &no_log_;
    options_.create = true;
    EXPECT_EQ(Start(), absl::OkStatus());
    options_.create = false;
  }

  embed::KeyValueStore* store() override { return store_.get(); }

  bool Stop(End how) override {
    if (how != End::kClose) disk_.StopAfter(0);
    store_ = nullptr;
    if (how == End::kPowerLoss) disk_.CutPower();
    disk_.SetFault(nullptr);
    return true;
  }

  absl::Status Start() override {
    auto opened = RocksDbStore::Open(folder_, options_);
    if (!opened.ok()) return opened.status();
    store_ = *std::move(opened);
    return absl::OkStatus();
  }

  std::optional<absl::Status> OpenRival() override {
    return RocksDbStore::Open(folder_).status();
  }

  // A compaction must not get the error, because that would fail a later write.
  bool FailNextWrite() override {
    disk_.SetFault([writer = std::this_thread::get_id(),
                    has_failed = false](SimulatedDisk::Call call) mutable {
      if (call != SimulatedDisk::Call::kSync ||
          std::this_thread::get_id() != writer ||
          std::exchange(has_failed, true))
        return rocksdb::IOStatus::OK();
      return rocksdb::IOStatus::IOError("sync failed");
    });
    return true;
  }

  bool StopAfterDiskCalls(int count) override {
    disk_.StopAfter(count);
    return true;
  }

 private:
  const TempDir directory_{WhereSyncsAreCheap()};
  const std::string folder_ = directory_.Sub("store");
  const EventLog no_log_{nullptr};
  SimulatedDisk disk_{folder_};
  RocksDbOptions options_;
  std::unique_ptr<RocksDbStore> store_;
};

// A promise that is not checked fails too.
TEST(RocksDbConformanceTest, KeepsEveryPromise) {
  const auto make = [] { return std::make_unique<RocksDbSubject>(); };
  for (const testing::TriedPromise& tried :
       testing::TryAll<testing::KeyValueStoreSuite>(make)) {
    EXPECT_EQ(tried.finding.kind, testing::Finding::kKept)
        << tried.name << ": " << tried.finding.text;
  }
}

}  // namespace
}  // namespace trivet::rocksdb_conformance_test
