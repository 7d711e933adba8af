// SPDX-License-Identifier: Apache-2.0
//
// TestStore: a KeyValueStore in memory, which counts its calls, and can fail or
// stall. Also the work and the log that the tests share.

#ifndef TRIVET_TESTS_PARTS_EMBED_TEST_STORE_H_
#define TRIVET_TESTS_PARTS_EMBED_TEST_STORE_H_

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/scan_limits.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"

namespace trivet {
namespace embed {

class TestStore : public KeyValueStore {
 public:
  using Data = std::map<std::string, std::string>;
  enum Fault { kNone, kLosesWrite, kWritesAndFails, kThrows, kStalls };

  absl::StatusOr<Value> Get(const std::string& key) override {
    const std::scoped_lock lock(mu_);
    if (++reads == failing_read || fails_gets || key == unreadable_)
      return absl::AbortedError("bad sector");
    const auto found = data_.find(key);
    return found == data_.end() ? Value() : Value(found->second);
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    const std::scoped_lock lock(mu_);
    ExpectStatedScanLimits(*this, first, end, limit);
    if (++reads == failing_read) return absl::AbortedError("bad sector");
    Entries found;
    for (auto it = data_.lower_bound(first);
         it != data_.end() && it->first < end && found.size() < limit; ++it)
      found.emplace_back(*it);
    reads += found.size();
    return found;
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    std::unique_lock lock(mu_);
    ++syncs;
    changed_.wait(lock, [this] { return fault_ != kStalls; });
    if (fault_ == kThrows) throw std::runtime_error("disk full");
    if (fault_ == kLosesWrite || fails_once.exchange(false) ||
        syncs > last_sync)
      return absl::AbortedError("disk full");
    largest_write = std::max(largest_write.load(), writes.size());
    for (const auto& write : writes) {
      EXPECT_LE(write.first.size(), KeySizeMax());
      if (const Value& value = write.second) {
        data_[write.first] = *value;
      } else {
        data_.erase(write.first);
      }
    }
    return fault_ == kNone ? absl::OkStatus() : absl::AbortedError("disk full");
  }

  size_t KeySizeMax() const override { return 300; }

  absl::Status CheckStoreMedium() const override {
    if (syncs < mounted_at_sync) return absl::OkStatus();
    return absl::DataLossError("another volume");
  }

  absl::Status CheckKnownDamage() const override {
    return is_damaged ? absl::DataLossError("a bad block") : absl::OkStatus();
  }

  // Get fails for this key. The empty key stands for none.
  void SetUnreadable(std::string key) {
    const std::scoped_lock lock(mu_);
    unreadable_ = std::move(key);
  }
  void Set(Fault fault) {
    const std::scoped_lock lock(mu_);
    fault_ = fault;
    changed_.notify_all();
  }
  Data Copy() {
    const std::scoped_lock lock(mu_);
    return data_;
  }
  void Restore(Data data) {
    const std::scoped_lock lock(mu_);
    data_ = std::move(data);
  }

  std::atomic<size_t> reads{0};  // Calls and entries.
  std::atomic<size_t> syncs{0};
  std::atomic<size_t> largest_write{0};
  std::atomic<size_t> failing_read{0};
  std::atomic<size_t> last_sync{SIZE_MAX};  // The power is cut after it.
  std::atomic<size_t> mounted_at_sync{SIZE_MAX};
  std::atomic<bool> fails_gets{false};
  std::atomic<bool> fails_once{false};
  std::atomic<bool> is_damaged{false};

 private:
  std::mutex mu_;
  std::condition_variable changed_;
  Fault fault_ = kNone;
  std::string unreadable_;
  Data data_;
};

// The work is pairs of a row and a number to add. Returns the last sum.
inline absl::StatusOr<std::string> AddToRows(Rows& rows,
                                             const std::string& work) {
  if (work == "refuse") return absl::FailedPreconditionError("refused");
  std::istringstream words(work);
  std::string sum;
  for (std::string row, change; words >> row >> change;) {
    sum = std::to_string(std::stoi(rows.Get(row).value_or("0")) +
                         std::stoi(change));
    if (change != "0") rows.Put(row, sum);
  }
  return sum;
}

// Like AddToRows, but refuses the work if the last sum is negative.
inline absl::StatusOr<std::string> AddWithoutDebts(Rows& rows,
                                                   const std::string& work) {
  absl::StatusOr<std::string> sum = AddToRows(rows, work);
  if (sum.ok() && std::stoi(*sum) < 0) return absl::OutOfRangeError("no funds");
  return sum;
}

inline LocalWork Locally(std::string work) {
  return [text = std::move(work)](Rows& rows) { return AddToRows(rows, text); };
}

inline std::string TextOf(const absl::StatusOr<std::string>& result) {
  return result.ok() ? *result : result.status().ToString();
}

// Collects the warnings and errors of a log.
class Warnings {
 public:
  const EventLog* log() const { return &log_; }
  std::string Text() {
    const std::scoped_lock lock(mu_);
    return text_;
  }

 private:
  std::mutex mu_;
  std::string text_;
  const EventLog log_{[this](const LogEvent& event) {
    const std::scoped_lock lock(mu_);
    text_ += event.ToString() + "\n";
  }};
};

// Returns `data` with the mark that RocksDbStore::BackUp gives its backups.
inline TestStore::Data MarkedAsBackup(TestStore::Data data) {
  data[std::string(KeyValueStore::kBackupKey)] = "";
  return data;
}

}  // namespace embed
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_EMBED_TEST_STORE_H_
