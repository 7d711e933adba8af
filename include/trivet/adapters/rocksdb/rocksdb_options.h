// SPDX-License-Identifier: Apache-2.0
//
// RocksDbOptions: the options of RocksDbStore::Open.

#ifndef TRIVET_ADAPTERS_ROCKSDB_ROCKSDB_OPTIONS_H_
#define TRIVET_ADAPTERS_ROCKSDB_ROCKSDB_OPTIONS_H_

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>

#include <cstdint>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/event_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {

inline rocksdb::Options DefaultRocksDbTuning() {
  rocksdb::BlockBasedTableOptions table;
  // Each request reads a key that is missing, which a Bloom filter makes cheap.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // RocksDB would reserve about 70 MB for each log. On a nearly full disk, that
  // takes the room that flushes and compactions need.
  options.allow_fallocate = false;
  // RocksDB would keep every table file open. Under the usual limit of 1,024
  // descriptors for a process, a store of about 50 GB could then not be
  // written.
  options.max_open_files = 512;
  // One unflushed write to a user's column family keeps all later write-ahead
  // logs, until RocksDB's own limit of a gigabyte or more forces a flush.
  options.max_total_wal_size = uint64_t{128} << 20;
  return options;
}

}  // namespace internal

struct RocksDbOptions {
  // If true, Open creates a missing database and its folder, but never the
  // folder's parent. A new folder gets mode 0700, and an existing folder keeps
  // its mode.
  //
  // A volume that is not mounted yet looks like a missing database, so by
  // default Open fails instead. To set this at every start, choose a folder
  // whose parent exists only on the volume, such as MOUNT_POINT/bank/store.
  // Open then fails while the volume is missing.
  bool create = false;

  // The options of the database and of its default column family, which holds
  // trivet's rows. The default is RocksDB's, with a Bloom filter, at most 512
  // open files and 128 MiB of write-ahead logs, and without `allow_fallocate`.
  // Open refuses the settings that can lose or hide rows, and ignores the
  // limits on the manifest's size. src/manual/data/rocksdb.md lists both.
  rocksdb::Options tuning = internal::DefaultRocksDbTuning();

  // Further column families, for your own data. Open creates the missing ones,
  // and fails if the database has a family that is not listed.
  std::vector<rocksdb::ColumnFamilyDescriptor> families = {};

  // The log that receives RocksDB's warnings, unless `tuning.info_log` is set.
  // It must outlive the store. Null means ProcessLog().
  const EventLog* event_log = nullptr;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ROCKSDB_ROCKSDB_OPTIONS_H_
