// SPDX-License-Identifier: Apache-2.0
//
// Rocks: a new RocksDB in the working directory, set up as in
// examples/15_own_server. The destructor deletes it.

#ifndef TRIVET_BENCH_EMBED_ROCKS_H_
#define TRIVET_BENCH_EMBED_ROCKS_H_

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/iterator.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>

#include <atomic>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/embed/key_value_store.h"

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
  explicit Rocks(std::string path) : path_(std::move(path)) {
    rocksdb::Options options;
    options.create_if_missing = options.error_if_exists = true;
    rocksdb::BlockBasedTableOptions table;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    rocksdb::DB* db = nullptr;
    Check(rocksdb::DB::Open(options, path_, &db));
    db_.reset(db);
  }
  ~Rocks() override {
    db_ = nullptr;
    rocksdb::DestroyDB(path_, {});
  }

  absl::StatusOr<Value> Get(const std::string& key) override {
    const Inside inside;
    std::string value;
    const rocksdb::Status status = db_->Get({}, key, &value);
    if (status.IsNotFound()) return Value();
    Check(status);
    return Value(std::move(value));
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    const Inside inside;
    const rocksdb::Slice bound = end;
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(options));
    Entries entries;
    for (it->Seek(first); it->Valid() && entries.size() < limit; it->Next())
      entries.emplace_back(it->key().ToString(), it->value().ToString());
    Check(it->status());
    return entries;
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    const Inside inside;
    rocksdb::WriteBatch batch;
    for (const auto& write : writes) {
      const Value& value = write.second;
      Check(value.has_value() ? batch.Put(write.first, *value)
                              : batch.Delete(write.first));
    }
    rocksdb::WriteOptions options;
    options.sync = true;
    Check(db_->Write(options, &batch));
    ++syncs;
    return absl::OkStatus();
  }

  std::atomic<size_t> syncs{0};

 private:
  struct Inside {
    Inside() { is_outside_rocksdb = false; }
    ~Inside() { is_outside_rocksdb = true; }
  };

  static void Check(const rocksdb::Status& status) {
    if (!status.ok()) Require(false, status.ToString());
  }

  const std::string path_;
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace trivet::embed

#endif  // TRIVET_BENCH_EMBED_ROCKS_H_
