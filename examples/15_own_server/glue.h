// SPDX-License-Identifier: Apache-2.0
//
// All that joins trivet to this server's store, loop and network.

#ifndef OWN_SERVER_GLUE_H_
#define OWN_SERVER_GLUE_H_

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/status.h>
#include <uv.h>

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "network.h"
#include "trivet/embed.h"

// [store]
class RocksStore : public trivet::embed::KeyValueStore {
 public:
  explicit RocksStore(rocksdb::DB* db) : db_(db) {}

  absl::StatusOr<Value> Get(const std::string& key) override {
    std::string value;
    const rocksdb::Status status = db_->Get({}, key, &value);
    if (status.IsNotFound()) return Value();
    if (!status.ok()) return absl::UnavailableError(status.ToString());
    return Value(value);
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
    if (it->status().ok()) return entries;
    return absl::UnavailableError(it->status().ToString());
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    rocksdb::WriteBatch batch;
    for (const auto& [key, value] : writes)
      value ? batch.Put(key, *value) : batch.Delete(key);
    rocksdb::WriteOptions options;
    options.sync = true;
    const rocksdb::Status status = db_->Write(options, &batch);
    if (status.ok()) return absl::OkStatus();
    db_->Resume();  // RocksDB is read-only after an error.
    return absl::UnavailableError(status.ToString());
  }

 private:
  rocksdb::DB* const db_;
};
// [/store]

// `options` has the node's name and its work.
// [host]
inline absl::StatusOr<std::unique_ptr<trivet::embed::Host>> OpenHost(
    trivet::embed::HostOptions options, RocksStore* store, Peers* peers,
    uv_async_t* wake_up) {
  uv_async_init(uv_default_loop(), wake_up, [](uv_async_t* handle) {
    static_cast<trivet::embed::Host*>(handle->data)->Poll();
  });
  options.wake = [wake_up] { uv_async_send(wake_up); };
  options.send = [peers](const std::string& node, const std::string& bytes) {
    peers->Send(node, bytes);
  };
  auto opened = trivet::embed::Host::Open(store, options);
  if (!opened.ok()) return opened;
  trivet::embed::Host* const host = opened->get();
  wake_up->data = host;
  peers->on_message = [host](const auto& bytes) { host->Deliver(bytes); };
  return opened;
}
// [/host]

#endif  // OWN_SERVER_GLUE_H_
