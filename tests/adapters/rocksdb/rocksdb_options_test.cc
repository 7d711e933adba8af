// SPDX-License-Identifier: Apache-2.0
//
// The fields of RocksDbOptions: tuning, column families and the log.

#include <rocksdb/advanced_options.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/comparator.h>
#include <rocksdb/compression_type.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>
#include <rocksdb/wal_filter.h>
#include <sys/resource.h>

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"

namespace trivet::rocksdb_options_test {
namespace {

using ::absl::OkStatus;
using ::absl::StatusCode;
using ::rocksdb::WALRecoveryMode;
using ::testing::Contains;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using RocksDbOptionsTest = RocksDbTest;

struct Filter : rocksdb::CompactionFilter {
  const char* Name() const override { return "Filter"; }
};

struct FilterFactory : rocksdb::CompactionFilterFactory {
  const char* Name() const override { return "FilterFactory"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context&) override {
    return std::make_unique<Filter>();
  }
};

struct LogFilter : rocksdb::WalFilter {
  const char* Name() const override { return "LogFilter"; }
};

struct Unsafe {
  std::string name;
  std::function<void(rocksdb::Options&)> set;
};

#define UNSAFE(name, value) \
  (Unsafe{#name, [](rocksdb::Options& tuning) { tuning.name = (value); }})

std::vector<Unsafe> UnsafeOptions() {
  using Tables = std::shared_ptr<rocksdb::TableFactory>;
  static const Filter filter;
  static LogFilter log_filter;
  static const std::vector<rocksdb::DbPath> paths = {{"elsewhere", 0}};
  return {
    UNSAFE(create_if_missing, true), UNSAFE(error_if_exists, true),
        UNSAFE(comparator, rocksdb::ReverseBytewiseComparator()),
        UNSAFE(table_factory, Tables(rocksdb::NewPlainTableFactory())),
        UNSAFE(table_factory, nullptr), UNSAFE(compaction_filter, &filter),
        UNSAFE(compaction_filter_factory, std::make_shared<FilterFactory>()),
        UNSAFE(compaction_style, rocksdb::kCompactionStyleFIFO),
        UNSAFE(wal_recovery_mode, WALRecoveryMode::kAbsoluteConsistency),
        UNSAFE(wal_recovery_mode, WALRecoveryMode::kSkipAnyCorruptedRecords),
        UNSAFE(wal_recovery_mode,
               WALRecoveryMode::kTolerateCorruptedTailRecords),
        UNSAFE(best_efforts_recovery, true), UNSAFE(wal_filter, &log_filter),
        UNSAFE(recycle_log_file_num, 1), UNSAFE(manual_wal_flush, true),
        UNSAFE(paranoid_checks, false), UNSAFE(allow_mmap_writes, true),
        UNSAFE(two_write_queues, true),
        UNSAFE(avoid_flush_during_recovery, true), UNSAFE(wal_dir, "elsewhere"),
        UNSAFE(db_paths, paths), UNSAFE(cf_paths, paths),
        UNSAFE(track_and_verify_wals_in_manifest, true),
        UNSAFE(inplace_update_support, true),
        UNSAFE(wal_compression, rocksdb::kZSTD),
        UNSAFE(experimental_mempurge_threshold, 1.0),
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1108
        UNSAFE(track_and_verify_wals, true), UNSAFE(async_wal_precreate, true),
        UNSAFE(background_close_inactive_wals, true),
        UNSAFE(optimize_manifest_for_recovery, true),
        UNSAFE(open_files_async, true), UNSAFE(reuse_manifest_on_open, true),
        UNSAFE(enable_blob_direct_write, true),
#endif
  };
}

#undef UNSAFE

TEST_F(RocksDbOptionsTest, EachUnsafeOptionIsRefusedByNameAndIsInTheManual) {
  const std::string manual = ReadFile("src/manual/data/rocksdb.md");
  for (const Unsafe& unsafe : UnsafeOptions()) {
    options_.tuning = RocksDbOptions().tuning;
    unsafe.set(options_.tuning);
    EXPECT_THAT(Open(), FailsWith(StatusCode::kInvalidArgument,
                                  unsafe.name + " of `tuning`"));
    EXPECT_NE(manual.find("`" + unsafe.name + "`"), std::string::npos)
        << unsafe.name;
  }
  EXPECT_FALSE(std::filesystem::exists(folder_));
}

TEST_F(RocksDbOptionsTest, AnUnsafeFamilyIsRefusedByName) {
  options_.families = {{"mine", {}}};
  options_.families[0].options.cf_paths = {{"elsewhere", 0}};
  EXPECT_THAT(Open(), FailsWith(StatusCode::kInvalidArgument,
                                "cf_paths of the family \"mine\""));
  for (const char* const name : {"mine", "default"}) {
    options_.families = {{"mine", {}}, {name, {}}};
    EXPECT_THAT(Open(), FailsWith(StatusCode::kInvalidArgument,
                                  absl::StrCat("repeats the family \"", name)));
  }
}

// [tune]
RocksDbOptions TunedOptions() {
  RocksDbOptions options;
  options.tuning.write_buffer_size = size_t{16} << 20;
  options.tuning.max_background_jobs = 4;
  options.families = {{"sessions", rocksdb::ColumnFamilyOptions()}};
  return options;
}

absl::Status SaveSession(RocksDbStore& store, const std::string& user) {
  return store.Use([&](rocksdb::DB& db, const RocksDbStore::Families& own) {
    return db.Put(rocksdb::WriteOptions(), own[0], user, "signed in");
  });
}
// [/tune]

TEST_F(RocksDbOptionsTest, TuningAndANewFamilyApplyToAnExistingStore) {
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("ada", "row"), OkStatus());
  options_ = TunedOptions();
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(SaveSession(*store_, "ada"), OkStatus());

  ASSERT_EQ(Open(), OkStatus());
  std::string session;
  const auto read = [&](rocksdb::DB& db, const auto& families) {
    EXPECT_EQ(db.GetOptions().write_buffer_size, size_t{16} << 20);
    return db.Get({}, families[0], "ada", &session);
  };
  EXPECT_EQ(store_->Use(read), OkStatus());
  EXPECT_EQ(session, "signed in");
  EXPECT_EQ(Get("ada"), "row");
}

TEST_F(RocksDbOptionsTest, FamiliesComeInTheOrderOfTheOptions) {
  options_.families = {{"a", {}}, {"b", {}}};
  ASSERT_EQ(Open(), OkStatus());
  options_.families = {{"b", {}}, {"new", {}}, {"a", {}}};
  // The rules for trivet's rows do not apply to the user's own.
  options_.families[1].options.compaction_filter_factory =
      std::make_shared<FilterFactory>();
  ASSERT_EQ(Open(), OkStatus());

  std::string names;
  const auto list = [&](rocksdb::DB&, const auto& families) {
    for (const auto* family : families) names += family->GetName() + " ";
    return rocksdb::Status::OK();
  };
  EXPECT_EQ(store_->Use(list), OkStatus());
  EXPECT_EQ(names, "b new a ");
}

TEST_F(RocksDbOptionsTest, AnOmittedFamilyIsNamed) {
  options_.families = {{"mine", {}}};
  ASSERT_EQ(Open(), OkStatus());
  options_.families.clear();
  EXPECT_THAT(Open(), FailsWith(StatusCode::kInvalidArgument, "mine"));
}

TEST_F(RocksDbOptionsTest, OpensADatabaseWhoseManifestTracksItsLogs) {
  rocksdb::Options tracking;
  tracking.track_and_verify_wals_in_manifest = true;
  std::unique_ptr<rocksdb::DB> plain;
  ASSERT_TRUE(OpenPlainRocksDb(folder_, &plain, tracking).ok());
  rocksdb::ColumnFamilyHandle* mine = nullptr;
  ASSERT_TRUE(plain->CreateColumnFamily({}, "mine", &mine).ok());
  // The flush closes a log that the default family still needs.
  EXPECT_TRUE(plain->Put({}, "key", "value").ok());
  EXPECT_TRUE(plain->Put({}, mine, "key", "mine").ok());
  EXPECT_TRUE(plain->Flush({}, mine).ok());
  EXPECT_TRUE(plain->SyncWAL().ok());
  EXPECT_TRUE(plain->DestroyColumnFamilyHandle(mine).ok());
  plain = nullptr;

  options_.families = {{"mine", {}}};
  for (int start = 0; start < 2; ++start) {
    ASSERT_EQ(Open(), OkStatus());
    EXPECT_EQ(Get("key"), "value");
  }
}

TEST_F(RocksDbOptionsTest, APrefixExtractorHidesNoRow) {
  options_.tuning.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(2));
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(store_->WriteAndSync({{"bb1", "1"}, {"cc2", "2"}}), OkStatus());
  ASSERT_EQ(Open(), OkStatus());  // Only a table file has the filter.
  EXPECT_EQ(store_->Scan("aa", "zz", 10).value(),
            (RocksDbStore::Entries{{"bb1", "1"}, {"cc2", "2"}}));
}

TEST_F(RocksDbOptionsTest, MoreTableFilesThanDescriptorsStopNoWrite) {
  constexpr int kDescriptors = 1024;
  rlimit before = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit usual = {kDescriptors, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  const absl::Cleanup restore = [&] { setrlimit(RLIMIT_NOFILE, &before); };

  // The compaction writes a table file for every one or two rows.
  options_.tuning.compression = rocksdb::kNoCompression;
  options_.tuning.target_file_size_base = 1;
  ASSERT_EQ(Open(), OkStatus());
  const std::string value(5000, 'v');
  RocksDbStore::Writes rows;
  for (int i = 0; i < 2 * kDescriptors; ++i) rows[absl::StrCat(i)] = value;
  const auto compact = [](rocksdb::DB& db, const auto&) {
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction =
        rocksdb::BottommostLevelCompaction::kForce;
    return db.CompactRange(all, nullptr, nullptr);
  };
  ASSERT_EQ(store_->WriteAndSync(rows), OkStatus());
  ASSERT_EQ(store_->Use(compact), OkStatus());
  ASSERT_GT(ReadFolder(folder_).size(), size_t{kDescriptors});

  ASSERT_EQ(Open(), OkStatus());
  for (const auto& [key, row] : rows) ASSERT_EQ(Get(key), value);
  EXPECT_EQ(Put("key", "value"), OkStatus());
}

TEST_F(RocksDbOptionsTest, AHealthyStoreLogsNothing) {
  for (int start = 0; start < 3; ++start) {
    ASSERT_EQ(Open(), OkStatus());
    ASSERT_EQ(Put("key", "value"), OkStatus());
  }
  store_ = nullptr;
  for (const LogEvent& event : Events()) ADD_FAILURE() << event.ToString();
  EXPECT_FALSE(std::filesystem::exists(folder_ + "/LOG"));
}

TEST_F(RocksDbOptionsTest, AWarningOfRocksDbReachesTheLog) {
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "value"), OkStatus());
  store_ = nullptr;
  const std::string path = NewestFile(folder_, ".log");
  std::string log = ReadFile(path);
  log.back() ^= 1;
  WriteFile(path, log);
  ASSERT_NE(Open(), OkStatus());

  const std::vector<LogEvent> events = Events();
  ASSERT_FALSE(events.empty());
  EXPECT_THAT(events[0].ToString(), HasSubstr("warning embed.rocksdb_warning"));
  EXPECT_THAT(events[0].message, HasSubstr(path + ": dropping"));
}

// Makes RocksDB log `count` warnings.
absl::Status Warn(RocksDbStore& store, int count) {
  return store.Use([&](rocksdb::DB& db, const auto&) {
    const std::shared_ptr<rocksdb::Logger> log = db.GetDBOptions().info_log;
    for (int i = 0; i < count; ++i) rocksdb::Warn(log, "number %d\n", i);
    return rocksdb::Status::OK();
  });
}

TEST_F(RocksDbOptionsTest, AFloodOfWarningsIsCutShort) {
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Warn(*store_, 1000), OkStatus());
  const std::vector<LogEvent> events = Events();
  EXPECT_LT(events.size(), 100U);
  EXPECT_THAT(events, Contains(Field(&LogEvent::message,
                                     HasSubstr("number 9 (further warnings"))));
}

TEST_F(RocksDbOptionsTest, WarningsGoToTheProcessLogByDefault) {
  RedirectProcessLog([this](const LogEvent& event) { log_.Write(event); });
  options_.event_log = nullptr;
  EXPECT_TRUE(Open().ok() && Warn(*store_, 1).ok());
  EXPECT_TRUE(Eventually([&] { return !Events().empty(); }));
  RedirectProcessLog(nullptr);
}

TEST_F(RocksDbOptionsTest, TheUsersOwnLoggerReplacesTheLog) {
  const std::string path = directory_.Sub("own log");
  std::shared_ptr<rocksdb::Logger>& logger = options_.tuning.info_log;
  ASSERT_TRUE(rocksdb::Env::Default()->NewLogger(path, &logger).ok());
  logger->SetInfoLogLevel(rocksdb::WARN_LEVEL);
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Warn(*store_, 1), OkStatus());
  logger->Flush();
  EXPECT_THAT(ReadFile(path), HasSubstr("number 0"));
  EXPECT_THAT(Events(), IsEmpty());
}

}  // namespace
}  // namespace trivet::rocksdb_options_test
