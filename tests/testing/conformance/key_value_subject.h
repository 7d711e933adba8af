// SPDX-License-Identifier: Apache-2.0
//
// LoggedStore: a KeyValueStore that appends each batch to a log on a simulated
// disk, and is its own subject. It can make one of the mistakes that adapters
// for real storage engines make.

#ifndef TRIVET_TESTS_TESTING_CONFORMANCE_KEY_VALUE_SUBJECT_H_
#define TRIVET_TESTS_TESTING_CONFORMANCE_KEY_VALUE_SUBJECT_H_

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/pace.h"

namespace trivet::key_value_test {

enum class Mistake {
  kNone,
  kStoresText,
  kEmptyIsNull,
  kSmallMap,
  kWrongKeySizeMax,
  kRefusesLongScanBound,
  kLimitsKeysOfBatch,
  kLimitsBytesOfBatch,
  kSignedOrder,
  kPrefixExtractor,
  kShortPages,
  kKeepsSnapshot,
  kBoundToThread,
  kNoSync,
  kSyncsOnlyAtCheckpoints,
  kNoSyncOfDeletes,
  kBuffersInMemory,
  kSkipsUnchanged,
  kCommitsEachKey,
  kWritesEachKeyAndSyncsOnce,
  kSplitsLargeBatches,
  kNeverRecovers,
  kKeepsFailedLog,
  kLeavesTransactionOpen,
  kIgnoresFailedSync,
  kRefusesUnsyncedTail,
  kNoFileLock,
  kFalseMediumAlarm,
};

// One file of atomic records, and the kernel's cache of it.
struct LogDisk {
  using Record = embed::KeyValueStore::Writes;

  void Append(Record record) {
    if (TakesEffect()) records.push_back(std::move(record));
  }

  // As on Linux, a failed sync leaves the data readable, and a later sync does
  // not write that data. Recovery then ends at the resulting hole.
  bool Sync() {
    if (std::exchange(fails_next_sync, false)) {
      has_hole = true;
      return false;
    }
    if (TakesEffect() && !has_hole) synced = records.size();
    return true;
  }

  void DropUnsynced() {
    records.resize(synced);
    has_hole = false;
  }

  bool TakesEffect() { return !calls_left.has_value() || (*calls_left)-- > 0; }

  std::vector<Record> records;
  size_t synced = 0;
  bool has_hole = false;
  bool fails_next_sync = false;
  std::optional<int> calls_left;
};

class LoggedStore : public embed::KeyValueStore,
                    public testing::KeyValueStoreSubject {
 public:
  explicit LoggedStore(Mistake mistake = Mistake::kNone) : mistake_(mistake) {}

  // --- The store ------------------------------------------------------------

  absl::StatusOr<Value> Get(const std::string& key) override {
    if (IsOnWrongThread()) return absl::InternalError("bad reader slot");
    const auto found = View().find(key);
    return found == View().end() ? Value() : Value(found->second);
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    if (Makes(Mistake::kRefusesLongScanBound) && first.size() > KeySizeMax())
      return absl::InternalError("bad key size");
    if (Makes(Mistake::kShortPages)) limit = std::min<size_t>(limit, 100);
    Entries found;
    for (auto entry = View().lower_bound(first);
         entry != View().end() && entry->first < end && found.size() < limit;
         ++entry) {
      if (Makes(Mistake::kPrefixExtractor) && has_table_files_ &&
          first.size() >= 8 && entry->first.compare(0, 8, first, 0, 8) != 0)
        break;
      found.emplace_back(*entry);
    }
    if (Makes(Mistake::kSignedOrder)) SortAsSigned(&found);
    return found;
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    absl::Status status = CheckLimits(writes);
    if (status.ok() && has_failed_) status = Recover();
    if (!status.ok()) return status;
    if (Makes(Mistake::kSkipsUnchanged) && ChangesNothing(writes))
      return absl::OkStatus();
    for (Writes& record : ToRecords(writes)) {
      Apply(record);
      if (Makes(Mistake::kBuffersInMemory)) {
        buffer_.push_back(std::move(record));
        continue;
      }
      disk_.Append(std::move(record));
      if (Makes(Mistake::kCommitsEachKey)) status.Update(Sync());
    }
    if (Syncs(writes)) status.Update(Sync());
    return Makes(Mistake::kIgnoresFailedSync) ? absl::OkStatus() : status;
  }

  absl::Status CheckStoreMedium() const override {
    if (Makes(Mistake::kFalseMediumAlarm) && has_table_files_)
      return absl::DataLossError("the log has another inode");
    return absl::OkStatus();
  }

  // --- The subject ----------------------------------------------------------

  KeyValueStore* store() override { return this; }

  testing::Pace pace() const override {
    return testing::Pace([](absl::Duration) {});
  }

  bool Stop(End how) override {
    if (how == End::kPowerLoss) disk_.DropUnsynced();
    if (how == End::kClose) {
      for (Writes& record : buffer_) disk_.Append(std::move(record));
      disk_.Sync();
    }
    return true;
  }

  absl::Status Start() override {
    if (Makes(Mistake::kRefusesUnsyncedTail) &&
        disk_.synced < disk_.records.size())
      return absl::DataLossError("the log has a torn tail");
    disk_.calls_left.reset();
    buffer_.clear();
    snapshot_.reset();
    has_failed_ = false;
    Replay();
    has_table_files_ = !data_.empty();
    return absl::OkStatus();
  }

  std::optional<absl::Status> OpenRival() override {
    if (Makes(Mistake::kNoFileLock)) return absl::OkStatus();
    return absl::FailedPreconditionError("the store is locked");
  }

  bool FailNextWrite() override {
    disk_.fails_next_sync = true;
    return true;
  }

  bool StopAfterDiskCalls(int count) override {
    disk_.calls_left = count;
    return true;
  }

 private:
  using Data = std::map<std::string, std::string>;

  bool Makes(Mistake mistake) const { return mistake_ == mistake; }

  bool IsOnWrongThread() const {
    return Makes(Mistake::kBoundToThread) &&
           std::this_thread::get_id() != opener_;
  }

  const Data& View() {
    if (!Makes(Mistake::kKeepsSnapshot)) return data_;
    if (!snapshot_.has_value()) snapshot_ = data_;
    return *snapshot_;
  }

  static void SortAsSigned(Entries* entries) {
    const auto less = [](char left, char right) {
      return static_cast<signed char>(left) < static_cast<signed char>(right);
    };
    std::sort(entries->begin(), entries->end(),
              [&](const auto& left, const auto& right) {
                return std::lexicographical_compare(
                    left.first.begin(), left.first.end(), right.first.begin(),
                    right.first.end(), less);
              });
  }

  absl::Status CheckLimits(const Writes& writes) const {
    size_t bytes = 0;
    for (const auto& [key, value] : writes) {
      if (key.size() > (Makes(Mistake::kWrongKeySizeMax) ? 500 : KeySizeMax()))
        return absl::InternalError("bad key size");
      if (value.has_value()) bytes += value->size();
    }
    if ((Makes(Mistake::kSmallMap) && bytes > (10U << 20)) ||
        (Makes(Mistake::kLimitsBytesOfBatch) && bytes > (32U << 20)) ||
        (Makes(Mistake::kLimitsKeysOfBatch) && writes.size() > 32766))
      return absl::ResourceExhaustedError("the batch is too large");
    return absl::OkStatus();
  }

  bool ChangesNothing(const Writes& writes) {
    return std::all_of(writes.begin(), writes.end(), [this](const auto& write) {
      return *Get(write.first) == write.second;
    });
  }

  std::vector<Writes> ToRecords(const Writes& writes) const {
    size_t keys_max = writes.size();
    if (Makes(Mistake::kSplitsLargeBatches)) keys_max = 10000;
    if (Makes(Mistake::kCommitsEachKey) ||
        Makes(Mistake::kWritesEachKeyAndSyncsOnce))
      keys_max = 1;
    std::vector<Writes> records(1);
    for (auto [key, value] : writes) {
      if (Makes(Mistake::kStoresText) && value.has_value())
        value->resize(std::min(value->size(), value->find('\0')));
      if (Makes(Mistake::kEmptyIsNull) && value == "") value.reset();
      if (records.back().size() == keys_max) records.emplace_back();
      records.back().emplace_hint(records.back().end(), key, std::move(value));
    }
    return records;
  }

  bool Syncs(const Writes& writes) const {
    if (Makes(Mistake::kSyncsOnlyAtCheckpoints))
      return disk_.records.size() >= disk_.synced + 3;
    if (Makes(Mistake::kNoSyncOfDeletes)) {
      return std::any_of(writes.begin(), writes.end(), [](const auto& write) {
        return write.second.has_value();
      });
    }
    return !Makes(Mistake::kNoSync);
  }

  absl::Status Sync() {
    if (disk_.Sync()) return absl::OkStatus();
    has_failed_ = true;
    return absl::InternalError("I/O error");
  }

  absl::Status Recover() {
    if (Makes(Mistake::kNeverRecovers))
      return absl::InternalError("cannot resume after a fatal error");
    if (Makes(Mistake::kLeavesTransactionOpen))
      return absl::InternalError("cannot start a transaction within another");
    has_failed_ = false;
    if (Makes(Mistake::kKeepsFailedLog)) return absl::OkStatus();
    disk_.DropUnsynced();
    Replay();
    return absl::OkStatus();
  }

  void Replay() {
    data_.clear();
    for (const Writes& record : disk_.records) Apply(record);
  }

  void Apply(const Writes& record) {
    for (const auto& [key, value] : record) {
      if (value.has_value()) {
        data_[key] = *value;
      } else {
        data_.erase(key);
      }
    }
  }

  const Mistake mistake_;
  const std::thread::id opener_ = std::this_thread::get_id();
  LogDisk disk_;
  Data data_;
  std::optional<Data> snapshot_;
  std::vector<Writes> buffer_;
  bool has_table_files_ = false;
  bool has_failed_ = false;
};

}  // namespace trivet::key_value_test

#endif  // TRIVET_TESTS_TESTING_CONFORMANCE_KEY_VALUE_SUBJECT_H_
