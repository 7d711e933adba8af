// SPDX-License-Identifier: Apache-2.0
//
// The stored form of a ShardTable, version 1 (tests/golden/shard_table_v1.txt).
//
//   table   "TVS1" | replicas | begin_anew | count, members | count, rows | crc
//   member  size, id | weight | u64 session
//   row     epoch | 2 * copies + is_moving | copies | if moving: to, instead
//
// Numbers are varints unless marked. `instead` is 65535 for none. See frame.h
// for `crc`.

#ifndef TRIVET_SRC_SHARDS_TABLE_TABLE_FORMAT_H_
#define TRIVET_SRC_SHARDS_TABLE_TABLE_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

TRIVET_EXPORT std::string EncodeShardTable(const ShardTable& table);

// Errors:
//   kNotFound       The table was never written.
//   kDataLoss       The value is damaged.
//   kUnimplemented  A newer version of trivet wrote it.
TRIVET_EXPORT absl::StatusOr<ShardTable> DecodeShardTable(
    const VersionedValue& stored);

// Returns an upper bound on the encoded size of a table with these members. The
// size depends on `version`, because epochs exceed the table's version, and
// some stores start their versions at the current time. The bound holds until
// the table's version reaches twice `version` or 2^35, whichever is larger.
TRIVET_EXPORT size_t ShardTableSizeMax(const ShardOptions& options,
                                       const std::vector<ShardMember>& members,
                                       uint64_t version);

// Fails if a node's record of the table could outgrow `table_size_max`, on a
// store whose versions are as large as `version`.
absl::Status CheckRecordFits(const ShardOptions& options,
                             const std::vector<ShardMember>& members,
                             uint64_t version);

// Returns a table without members.
TRIVET_EXPORT ShardTable NewShardTable(const ShardOptions& options);

// The error for a table that is missing although TABLE/head exists.
absl::Status MissingTableError();

// Returns "it went back from WHAT FROM to TO".
std::string WentBackText(const char* what, uint64_t from, uint64_t to);
// Returns the error for a table that has reverted to an earlier state. A node
// normally reports such a table in TABLE/head, which stops all nodes. A node
// that cannot do so, such as one without ShardOptions::local, stops alone with
// this error.
absl::Status TableWentBackError(const std::string& text);

// Adds the table's name to an error.
absl::Status OfTable(const std::string& name, const absl::Status& status);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_TABLE_TABLE_FORMAT_H_
