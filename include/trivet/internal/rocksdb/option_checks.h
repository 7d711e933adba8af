// SPDX-License-Identifier: Apache-2.0
//
// CheckRocksDbOptions: refuses the options under which RocksDB would break a
// promise of KeyValueStore. A silent correction would surprise the user.

#ifndef TRIVET_INTERNAL_ROCKSDB_OPTION_CHECKS_H_
#define TRIVET_INTERNAL_ROCKSDB_OPTION_CHECKS_H_

#include <rocksdb/advanced_options.h>
#include <rocksdb/comparator.h>
#include <rocksdb/compression_type.h>
#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>

#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "trivet/adapters/rocksdb/rocksdb_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RocksDbOptionRule {
  const char* option;
  bool is_broken;
  const char* harm;
};

// Returns `read(options)`, or false if this release of RocksDB lacks the option
// that `read` names. Use it through TRIVET_ROCKSDB_IS_ON.
template <typename Options, typename Read>
bool IsOnIfPresent([[maybe_unused]] const Options& options,
                   [[maybe_unused]] Read read) {
  if constexpr (std::is_invocable_v<Read, const Options&>) {
    return read(options);
  } else {
    return false;
  }
}

#define TRIVET_ROCKSDB_IS_ON(options, name) \
  IsOnIfPresent(                            \
      options, [](const auto& all) -> decltype(all.name) { return all.name; })

inline constexpr char kChangesRocksDbLog[] =
    "changes the write-ahead log or its recovery, on which the store's checks "
    "for lost writes rely";

// The rules for every column family, because all share one write-ahead log.
inline std::vector<RocksDbOptionRule> RocksDbFamilyRules(
    const rocksdb::ColumnFamilyOptions& family) {
  return {
      {"cf_paths", !family.cf_paths.empty(),
       "puts files outside the store's folder"},
      {"enable_blob_direct_write",
       TRIVET_ROCKSDB_IS_ON(family, enable_blob_direct_write),
       "loses synced values in a crash"},
      {"experimental_mempurge_threshold",
       family.experimental_mempurge_threshold != 0, kChangesRocksDbLog},
      {"inplace_update_support", family.inplace_update_support,
       "drops sequence numbers, so that an intact database looks damaged"},
  };
}

inline std::vector<RocksDbOptionRule> RocksDbOptionRules(
    const rocksdb::Options& tuning) {
  static constexpr char kDeletes[] = "can delete rows";
  static constexpr char kSkips[] = "changes which writes survive a restart";
  static constexpr char kReuses[] =
      "relies on a file whose sync may have failed";
  static constexpr char kOutside[] = "puts files outside the store's folder";
  const bool has_block_tables =
      tuning.table_factory != nullptr &&
      std::string_view(tuning.table_factory->Name()) ==
          rocksdb::TableFactory::kBlockBasedTableName();
  return {
      {"create_if_missing", tuning.create_if_missing,
       "is replaced by RocksDbOptions::create"},
      {"error_if_exists", tuning.error_if_exists,
       "prevents reopening the database after an error"},
      {"comparator", tuning.comparator != rocksdb::BytewiseComparator(),
       "must order keys as memcmp does"},
      {"table_factory", !has_block_tables,
       "must make block-based tables, because others cannot scan every range"},
      {"compaction_filter", tuning.compaction_filter != nullptr, kDeletes},
      {"compaction_filter_factory", tuning.compaction_filter_factory != nullptr,
       kDeletes},
      {"compaction_style",
       tuning.compaction_style == rocksdb::kCompactionStyleFIFO,
       "is FIFO, which deletes old rows"},
      {"wal_recovery_mode",
       tuning.wal_recovery_mode !=
           rocksdb::WALRecoveryMode::kPointInTimeRecovery,
       "can skip writes, or refuse to start after a power cut"},
      {"best_efforts_recovery", tuning.best_efforts_recovery, kSkips},
      {"wal_filter", tuning.wal_filter != nullptr, kSkips},
      {"recycle_log_file_num", tuning.recycle_log_file_num != 0, kSkips},
      {"manual_wal_flush", tuning.manual_wal_flush, kSkips},
      {"track_and_verify_wals_in_manifest",
       tuning.track_and_verify_wals_in_manifest,
       "can make an intact database look damaged after a checkpoint"},
      {"wal_compression", tuning.wal_compression != rocksdb::kNoCompression,
       "can make the write-ahead log unreadable"},
      {"track_and_verify_wals",
       TRIVET_ROCKSDB_IS_ON(tuning, track_and_verify_wals), kChangesRocksDbLog},
      {"async_wal_precreate", TRIVET_ROCKSDB_IS_ON(tuning, async_wal_precreate),
       kChangesRocksDbLog},
      {"background_close_inactive_wals",
       TRIVET_ROCKSDB_IS_ON(tuning, background_close_inactive_wals),
       kChangesRocksDbLog},
      {"optimize_manifest_for_recovery",
       TRIVET_ROCKSDB_IS_ON(tuning, optimize_manifest_for_recovery),
       kChangesRocksDbLog},
      {"open_files_async", TRIVET_ROCKSDB_IS_ON(tuning, open_files_async),
       kChangesRocksDbLog},
      {"paranoid_checks", !tuning.paranoid_checks,
       "is off, so RocksDB ignores damaged files and failed writes"},
      {"allow_mmap_writes", tuning.allow_mmap_writes,
       "lets a full disk kill the process"},
      {"two_write_queues", tuning.two_write_queues,
       "lets a full disk kill the process"},
      {"avoid_flush_during_recovery", tuning.avoid_flush_during_recovery,
       kReuses},
      {"reuse_manifest_on_open",
       TRIVET_ROCKSDB_IS_ON(tuning, reuse_manifest_on_open), kReuses},
      {"wal_dir", !tuning.wal_dir.empty(), kOutside},
      {"db_paths", !tuning.db_paths.empty(), kOutside},
  };
}

#undef TRIVET_ROCKSDB_IS_ON

// `owner` names the options that `rules` are about.
inline absl::Status CheckRocksDbRules(
    const std::string& owner, const std::vector<RocksDbOptionRule>& rules) {
  for (const RocksDbOptionRule& rule : rules) {
    if (!rule.is_broken) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("RocksDbOptions: ", rule.option, " of ", owner, " ",
                     rule.harm, "; leave it at its default"));
  }
  return absl::OkStatus();
}

inline absl::Status CheckRocksDbOptions(const RocksDbOptions& options) {
  absl::Status status =
      CheckRocksDbRules("`tuning`", RocksDbOptionRules(options.tuning));
  status.Update(
      CheckRocksDbRules("`tuning`", RocksDbFamilyRules(options.tuning)));

  std::set<std::string> names = {rocksdb::kDefaultColumnFamilyName};
  for (const rocksdb::ColumnFamilyDescriptor& family : options.families) {
    const std::string owner = absl::StrCat("the family \"", family.name, "\"");
    if (!names.insert(family.name).second) {
      return absl::InvalidArgumentError(absl::StrCat(
          "RocksDbOptions: `families` repeats ", owner,
          "; list each family once, and leave out the default family"));
    }
    status.Update(CheckRocksDbRules(owner, RocksDbFamilyRules(family.options)));
  }
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_OPTION_CHECKS_H_
