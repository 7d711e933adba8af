// SPDX-License-Identifier: Apache-2.0
//
// PlainRocks: the thinnest KeyValueStore on RocksDB. It is the baseline for
// RocksDbStore, and survives none of the faults that RocksDbStore handles.

#ifndef TRIVET_BENCH_EMBED_PLAIN_ROCKS_H_
#define TRIVET_BENCH_EMBED_PLAIN_ROCKS_H_

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/slice.h>
#include <rocksdb/status.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/rocksdb/rocksdb_options.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed {

class PlainRocks final : public KeyValueStore {
 public:
  static absl::StatusOr<std::unique_ptr<PlainRocks>> Create(
      const std::string& path) {
    rocksdb::Options options = RocksDbOptions().tuning;
    options.create_if_missing = true;
    auto store = std::make_unique<PlainRocks>();
#if ROCKSDB_MAJOR >= 10
    const rocksdb::Status status =
        rocksdb::DB::Open(options, path, &store->db_);
#else
    rocksdb::DB* db = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(options, path, &db);
    store->db_.reset(db);
#endif
    if (!status.ok()) return Convert(status);
    return store;
  }

  absl::StatusOr<Value> Get(const std::string& key) override {
    std::string value;
    const rocksdb::Status status = db_->Get({}, key, &value);
    if (status.IsNotFound()) return Value();
    if (!status.ok()) return Convert(status);
    return Value(std::move(value));
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    const rocksdb::Slice bound = end;
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(options));
    Entries entries;
    for (it->Seek(first); it->Valid() && entries.size() < limit; it->Next())
      entries.emplace_back(it->key().ToString(), it->value().ToString());
    if (!it->status().ok()) return Convert(it->status());
    return entries;
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    rocksdb::WriteBatch batch;
    for (const auto& [key, value] : writes) {
      const rocksdb::Status status =
          value.has_value() ? batch.Put(key, *value) : batch.Delete(key);
      if (!status.ok()) return Convert(status);
    }
    rocksdb::WriteOptions options;
    options.sync = true;
    return Convert(db_->Write(options, &batch));
  }

 private:
  static absl::Status Convert(const rocksdb::Status& status) {
    if (status.ok()) return absl::OkStatus();
    return absl::UnavailableError(status.ToString());
  }

  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace trivet::embed

#endif  // TRIVET_BENCH_EMBED_PLAIN_ROCKS_H_
