// SPDX-License-Identifier: Apache-2.0
//
// Rocks: a new RocksDB in the working directory, which counts its syncs and
// ends the process after an error. The destructor deletes it.

#ifndef TRIVET_BENCH_EMBED_ROCKS_H_
#define TRIVET_BENCH_EMBED_ROCKS_H_

#include <atomic>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "bench/embed/plain_rocks.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed {

inline void Require(bool holds, const std::string& otherwise) {
  if (holds) return;
  std::fprintf(stderr, "failed: %s\n", otherwise.c_str());
  std::_Exit(1);
}

// True on a thread that uses a store, except while it is inside RocksDB.
inline thread_local bool is_outside_rocksdb = false;

class Rocks final : public KeyValueStore {
 public:
  enum class Kind { kPlain, kRocksDbStore };

  explicit Rocks(std::string path, Kind kind = Kind::kPlain)
      : path_(std::move(path)) {
    Require(!std::filesystem::exists(path_), path_ + " exists; delete it");
    if (kind == Kind::kPlain) {
      store_ = Checked(PlainRocks::Create(path_));
      return;
    }
    RocksDbOptions options;
    options.create = true;
    store_ = Checked(RocksDbStore::Open(path_, options));
  }
  ~Rocks() override {
    store_ = nullptr;
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  absl::StatusOr<Value> Get(const std::string& key) override {
    const Inside inside;
    return Checked(store_->Get(key));
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    const Inside inside;
    return Checked(store_->Scan(first, end, limit));
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    const Inside inside;
    Check(store_->WriteAndSync(writes));
    ++syncs;
    return absl::OkStatus();
  }

  absl::Status CheckStoreMedium() const override {
    return store_->CheckStoreMedium();
  }

  std::atomic<size_t> syncs{0};

 private:
  struct Inside {
    Inside() { is_outside_rocksdb = false; }
    ~Inside() { is_outside_rocksdb = true; }
  };

  static void Check(const absl::Status& status) {
    if (!status.ok()) Require(false, status.ToString());
  }

  template <typename T>
  static T Checked(absl::StatusOr<T> result) {
    Check(result.status());
    return *std::move(result);
  }

  const std::string path_;
  std::unique_ptr<KeyValueStore> store_;
};

}  // namespace trivet::embed

#endif  // TRIVET_BENCH_EMBED_ROCKS_H_
