// SPDX-License-Identifier: Apache-2.0
//
// What all tests of RocksDbStore share: a folder, a log, and helpers for files.

#ifndef TRIVET_TESTS_ADAPTERS_ROCKSDB_FIXTURE_H_
#define TRIVET_TESTS_ADAPTERS_ROCKSDB_FIXTURE_H_

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/status.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/host/event_log.h"

namespace trivet {

// The contents of a folder's files, by name.
using FolderImage = std::map<std::string, std::string>;

inline std::string ReadFile(const std::string& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return bytes.str();
}

inline void WriteFile(const std::string& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary) << bytes;
}

inline FolderImage ReadFolder(const std::string& folder) {
  FolderImage image;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    image[entry.path().filename()] = ReadFile(entry.path());
  }
  return image;
}

// Replaces `folder` with a new one that has the files of `image`.
inline void WriteFolder(const std::string& folder, const FolderImage& image) {
  std::filesystem::remove_all(folder);
  std::filesystem::create_directory(folder);
  for (const auto& [name, bytes] : image) {
    WriteFile(std::filesystem::path(folder) / name, bytes);
  }
}

// Returns the path of the highest-numbered file whose name contains `part`.
inline std::string NewestFile(const std::string& folder, const char* part) {
  std::string newest;
  for (const auto& [name, bytes] : ReadFolder(folder)) {
    if (absl::StrContains(name, part)) newest = name;
  }
  return folder + "/" + newest;
}

inline void FlipABit(const std::string& path, size_t offset) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const auto place = static_cast<std::streamoff>(offset);
  const int byte = file.seekg(place).get();
  file.seekp(place).put(static_cast<char>(byte ^ 1));
}

inline std::string RowKey(size_t number) {
  return absl::StrCat("row ", 1000000 + number);
}

// Returns bytes that do not compress, and that are the same for each `seed`.
inline std::string Noise(size_t seed, size_t size) {
  std::mt19937_64 random(seed);
  std::vector<uint64_t> words(size / sizeof(uint64_t) + 1);
  for (uint64_t& word : words) word = random();
  return {reinterpret_cast<const char*>(words.data()), size};
}

// Opens a database without trivet, as the examples of 0.11 do.
inline rocksdb::Status OpenPlainRocksDb(const std::string& folder,
                                        std::unique_ptr<rocksdb::DB>* db,
                                        rocksdb::Options options = {}) {
  options.create_if_missing = true;
#if ROCKSDB_MAJOR >= 10
  return rocksdb::DB::Open(options, folder, db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(options, folder, &opened);
  db->reset(opened);
  return status;
#endif
}

// Matches a status with that code, whose message contains `text`.
MATCHER_P2(FailsWith, code, text, "") {
  return arg.code() == code && absl::StrContains(arg.message(), text);
}

class RocksDbTest : public ::testing::Test {
 protected:
  RocksDbTest() {
    options_.create = true;
    options_.event_log = &log_;
  }

  // Closes the store if it is open, and opens it.
  absl::Status Open() {
    store_ = nullptr;
    auto opened = RocksDbStore::Open(folder_, options_);
    if (!opened.ok()) return opened.status();
    store_ = *std::move(opened);
    return absl::OkStatus();
  }

  absl::Status Put(const std::string& key, const std::string& value) {
    return store_->WriteAndSync({{key, value}});
  }

  // Repeats the write until it succeeds, as trivet does.
  bool WriteWithRepeats(const RocksDbStore::Writes& writes) {
    return Eventually([&] { return store_->WriteAndSync(writes).ok(); });
  }

  // Returns the value, "missing", or the error.
  std::string Get(const std::string& key) {
    const auto value = store_->Get(key);
    return value.ok() ? value->value_or("missing") : value.status().ToString();
  }

  // Writes the rows with the numbers from `first` up to `end`.
  void PutRows(size_t first, size_t end, size_t size) {
    RocksDbStore::Writes writes;
    for (size_t row = first; row < end; ++row)
      writes[RowKey(row)] = Noise(row, size);
    EXPECT_EQ(store_->WriteAndSync(writes), absl::OkStatus());
  }

  absl::Status Flush() {
    return store_->Use([](rocksdb::DB& db, const auto&) {
      rocksdb::FlushOptions options;
      options.allow_write_stall = true;
      return db.Flush(options);
    });
  }

  uint64_t Property(const std::string& name) {
    uint64_t value = 0;
    const auto read = [&](rocksdb::DB& db, const auto&) {
      EXPECT_TRUE(db.GetIntProperty(name, &value));
      return rocksdb::Status::OK();
    };
    EXPECT_EQ(store_->Use(read), absl::OkStatus());
    return value;
  }

  std::vector<LogEvent> Events() {
    const std::scoped_lock lock(mu_);
    return events_;
  }

  const TempDir directory_{WhereSyncsAreCheap()};
  std::string folder_ = directory_.Sub("store");
  std::mutex mu_;
  std::vector<LogEvent> events_;
  const EventLog log_{[this](const LogEvent& event) {
    const std::scoped_lock lock(mu_);
    events_.push_back(event);
  }};
  RocksDbOptions options_;
  std::unique_ptr<RocksDbStore> store_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ROCKSDB_FIXTURE_H_
