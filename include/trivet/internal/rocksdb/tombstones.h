// SPDX-License-Identifier: Apache-2.0
//
// RocksDbTombstoneMarker: marks each new table file for compaction if the file
// has an old tombstone (the record of a deletion). The output of that
// compaction is marked too, so the tombstone sinks to the last level, where it
// vanishes.
//
// Thread safety: thread-safe.

#ifndef TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_TOMBSTONES_H_
#define TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_TOMBSTONES_H_

#include <rocksdb/slice.h>
#include <rocksdb/status.h>
#include <rocksdb/table_properties.h>
#include <rocksdb/types.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "trivet/config.h"

// A RocksDB without RTTI lacks this symbol; see hooks.h.
__asm__(".weak _ZTIN7rocksdb12CustomizableE\n");

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbTombstoneMarker final
    : public rocksdb::TablePropertiesCollectorFactory {
 public:
  // Later tombstones are left to RocksDB's usual compactions. Almost every file
  // of a busy node has some, so the extra compactions would never end.
  void MarkUpTo(rocksdb::SequenceNumber last) { last_ = last; }

  const char* Name() const override { return kName; }

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(
      Context /*context*/) override {
    return new Collector(&last_);
  }

 private:
  static constexpr char kName[] = "trivet.TombstoneMarker";

  class Collector final : public rocksdb::TablePropertiesCollector {
   public:
    explicit Collector(const std::atomic<rocksdb::SequenceNumber>* last)
        : last_(last) {}

    const char* Name() const override { return kName; }

    rocksdb::Status AddUserKey(const rocksdb::Slice& /*key*/,
                               const rocksdb::Slice& /*value*/,
                               rocksdb::EntryType type,
                               rocksdb::SequenceNumber sequence,
                               uint64_t /*file_size*/) override {
      if (type == rocksdb::kEntryDelete) oldest_ = std::min(oldest_, sequence);
      return rocksdb::Status::OK();
    }

    bool NeedCompact() const override { return oldest_ <= *last_; }

    rocksdb::Status Finish(
        rocksdb::UserCollectedProperties* /*properties*/) override {
      return rocksdb::Status::OK();
    }

    rocksdb::UserCollectedProperties GetReadableProperties() const override {
      return {};
    }

   private:
    const std::atomic<rocksdb::SequenceNumber>* const last_;
    rocksdb::SequenceNumber oldest_ = UINT64_MAX;
  };

  std::atomic<rocksdb::SequenceNumber> last_{0};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_TOMBSTONES_H_
