// SPDX-License-Identifier: Apache-2.0
//
// One node of a service that keeps the states of devices in three copies.

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/iterator.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>

#include <cstddef>
#include <exception>
#include <iostream>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/replicas.h"

namespace {

using ::trivet::kFuture;
using ::trivet::embed::ReplicatedRows;

constexpr absl::Duration kTimeout = absl::Seconds(30);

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
    options.total_order_seek = true;  // Or a prefix_extractor would hide rows.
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

// The work is "VERB DEVICE [STATE]". A device's row is "REPORTS STATE".
absl::StatusOr<std::string> Work(trivet::embed::Rows& rows,
                                 const std::string& work) {
  std::string verb;
  std::string device;
  std::string state;
  std::istringstream(work) >> verb >> device >> state;
  std::string row = rows.Get(device).value_or("0 unknown");
  if (verb == "get") return row;
  if (verb != "report") return absl::UnavailableError("a later version's verb");
  const auto reports = std::stoll(row) + 1;
  rows.Put(device, absl::StrCat(reports, " ", state));
  return absl::StrCat(reports);
}

ReplicatedRows::Result Serve(ReplicatedRows& node, const std::string& line) {
  std::string verb;
  std::string device;
  std::string state;
  std::string id;
  std::istringstream(line) >> verb >> device >> state >> id;
  // [calls]
  if (verb == "report")
    return node.RunOnceAsync(id, {device, line}, kTimeout, kFuture).get();
  if (verb == "get")
    return node.ReadAsync({device, line}, kTimeout, kFuture).get();
  // [/calls]
  if (verb != "status")
    return absl::InvalidArgumentError(
        "use report DEVICE STATE ID, get DEVICE, or status");
  const auto status = node.Status();
  if (!status.health.ok()) return status.health;
  return absl::StrCat(node.node()->Counters().copies, " copies, ",
                      status.full_copies, " received in full");
}

std::unique_ptr<rocksdb::DB> OpenRocks(const std::string& folder) {
  rocksdb::Options options;
  options.create_if_missing = true;       // trivet notices an emptied disk.
  rocksdb::BlockBasedTableOptions table;  // Each request reads a missing key.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(options, folder, &db);
  if (!status.ok()) throw std::runtime_error(status.ToString());
  return std::unique_ptr<rocksdb::DB>(db);
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 5 && argc != 8)
    throw std::runtime_error(
        "usage: devices URL DIR NAME LISTEN [CA CERT KEY]");
  const auto db = OpenRocks(argv[2]);
  RocksStore store(db.get());
  const auto executor = trivet::ThreadExecutor::Create().value();
  const auto table = trivet::OpenVersionedStore(argv[1]).value();
  const auto locks = trivet::OpenLockBackend(argv[1], executor.get()).value();

  trivet::GrpcTransportOptions grpc;
  grpc.listen = argv[4];
  grpc.address_of = [](const std::string& name) { return name; };
  grpc.certificate_name = [](std::string_view name) {
    return std::string(name.substr(0, name.rfind(':')));
  };
  if (argc == 8) grpc.tls = trivet::TlsFiles{argv[5], argv[6], argv[7]};
  const auto net = trivet::GrpcTransport::Create(executor.get(), grpc).value();

  // [open]
  trivet::embed::ReplicatedOptions options;
  options.name = argv[3];
  options.work = Work;
  options.groups = trivet::embed::GroupRule::WholeKey();
  options.shards.shards = 32;  // As in `trivet shards create`.
  options.send = [&](const std::string& to, std::string bytes) {
    net->Send({options.name, to, std::move(bytes)});
  };
  const auto node = ReplicatedRows::Open(executor.get(), table.get(),
                                         locks.get(), &store, options)
                        .value();
  net->Register(options.name, [&](const trivet::Envelope& envelope) {
    node->Deliver(envelope.payload);
  });
  // [/open]

  for (std::string line;
       !node->node()->HasStopped() && getline(std::cin, line);) {
    const ReplicatedRows::Result result = Serve(*node, line);
    std::cout << result.value_or(result.status().ToString()) << "\n";
  }
  node->StopAsync(kTimeout, kFuture).wait();
  net->Unregister(options.name);
  return node->node()->HasStopped() ? 1 : 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
