// SPDX-License-Identifier: Apache-2.0
//
// RocksDbSpace: gets the disk space of deleted rows back.
//
// RocksDB compacts only when new data fills a level. Deletions are tiny, so a
// node whose rows have moved away would keep its size. This class estimates by
// how much the data has shrunk, and then has RocksDB compact the deletions in
// the background. A call of CompactRange would do that too, but the store could
// not reopen the database after a failed write until that call had returned.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_SPACE_H_
#define TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_SPACE_H_

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/slice.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <random>
#include <string>

#include "trivet/config.h"
#include "trivet/internal/rocksdb/tombstones.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbSpace {
 public:
  using Writes = embed::KeyValueStore::Writes;

  // NOLINTNEXTLINE(bugprone-random-generator-seed): any sample will do.
  explicit RocksDbSpace(rocksdb::Options* tuning) {
    tuning->table_properties_collector_factories.push_back(marker_);
  }

  // Estimates what an earlier process has deleted, as if all rows had the same
  // size.
  void Load(rocksdb::DB& db) {
    rocksdb::TablePropertiesCollection tables;
    if (!db.GetPropertiesOfAllTables(&tables).ok()) return;
    rocksdb::TableProperties sum;
    for (const auto& [path, table] : tables) sum.Add(*table);
    const uint64_t rows = sum.num_entries - sum.num_deletions;
    if (rows == 0) return;
    freed_ = sum.data_size / rows * std::min(sum.num_deletions, rows);
  }

  // Returns about how many bytes `writes` will delete. A few large rows can
  // outweigh a million receipts, so counting the deletions is not enough. To
  // keep writes fast, this method reads only a random sample of the rows.
  uint64_t EstimateDeleted(rocksdb::DB& db, const Writes& writes) {
    constexpr uint64_t kStepMax = 16;
    uint64_t deletions = 0;
    for (const auto& [key, value] : writes)
      deletions += value.has_value() ? 0U : 1U;
    if (deletions == 0) return 0;

    const uint64_t step = std::min(deletions, kStepMax);
    uint64_t position = random_() % step;
    uint64_t sampled = 0;
    for (const auto& [key, value] : writes) {
      if (value.has_value() || ++position % step != 0) continue;
      rocksdb::PinnableSlice old;
      if (db.Get({}, db.DefaultColumnFamily(), key, &old).ok())
        sampled += key.size() + old.size();
    }
    return sampled * step;
  }

  // New data offsets deleted data, because a node keeps deleting what it wrote
  // earlier, such as log records. RocksDB's usual compactions handle those.
  void NoteWritten(const Writes& writes, uint64_t deleted) {
    uint64_t added = 0;
    for (const auto& [key, value] : writes) {
      if (value.has_value()) added += key.size() + value->size();
    }
    freed_ += deleted;
    freed_ -= std::min(freed_, added);
  }

  bool MayReclaim() const { return freed_ >= kFreedMin; }

  // Starts compactions if a fifth of the store is deleted, and does not wait
  // for them. If they cannot be started, the next call tries again. If RocksDB
  // fails to flush, the store's listener hears of it.
  void Reclaim(rocksdb::DB& db) {
    using Names = rocksdb::DB::Properties;
    // The store's size is out of date until the previous compactions are done.
    if (Property(db, Names::kNumImmutableMemTable) > 0 ||
        Property(db, Names::kCompactionPending) > 0 ||
        Property(db, Names::kNumRunningCompactions) > 0 ||
        freed_ < Property(db, Names::kLiveSstFilesSize) / 5)
      return;

    marker_->MarkUpTo(db.GetLatestSequenceNumber());
    if (!db.SuggestCompactRange(db.DefaultColumnFamily(), nullptr, nullptr)
             .ok())
      return;
    // The call above does nothing while all files are in level 0. Only a flush
    // of a tombstone helps then, so keep `freed_` until there is a tombstone.
    if (Property(db, Names::kNumDeletesActiveMemTable) == 0) return;
    rocksdb::FlushOptions options;
    options.wait = false;
    options.allow_write_stall = true;  // Otherwise the call can block.
    if (db.Flush(options).ok()) freed_ = 0;
  }

 private:
  static constexpr uint64_t kFreedMin = uint64_t{8} << 20;

  static uint64_t Property(rocksdb::DB& db, const std::string& name) {
    uint64_t value = 0;
    return db.GetIntProperty(name, &value) ? value : 0;
  }

  const std::shared_ptr<RocksDbTombstoneMarker> marker_ =
      std::make_shared<RocksDbTombstoneMarker>();
  std::minstd_rand random_;
  // By about this many bytes, the data has shrunk since the last compactions
  // that Reclaim has started.
  uint64_t freed_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_SPACE_H_
