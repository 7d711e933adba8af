// SPDX-License-Identifier: Apache-2.0
//
// The stored form of a ShardTable, version 1 (tests/golden/shard_table_v1.txt).
//
//   table   "TVS1" | replicas | begin_anew | count, members | count, rows | crc
//   member  size, id | weight | u64 session
//   row     epoch | 2 * copies + is_moving | copies | if moving: to, instead
//
// Numbers are varints, except those preceded by `u64`. `instead` is 65535 if
// the move replaces no copy. See frame.h for `crc`.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_TABLE_FORMAT_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_TABLE_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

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

// Returns an upper bound on the encoded size of a table with these members.
// `version` is the table's version in the store. It affects the size because
// each new epoch exceeds the version, and some stores use timestamps as
// versions. The bound holds until the table's version reaches twice `version`
// or 2^35, whichever is larger.
TRIVET_EXPORT size_t ShardTableSizeMax(const ShardOptions& options,
                                       const std::vector<ShardMember>& members,
                                       uint64_t version);

// Fails if a NodeRecord could outgrow `table_size_max`, on a store whose
// versions are as large as `version`. A NodeRecord is a node's saved table,
// plus about one byte for each shard. It must fit because a recovery needs each
// node to write its NodeRecord to the store.
absl::Status CheckRecordFits(const ShardOptions& options,
                             const std::vector<ShardMember>& members,
                             uint64_t version);

// Returns a table without members.
TRIVET_EXPORT ShardTable NewShardTable(const ShardOptions& options);

// Returns the error for a table that is missing, although the register
// TABLE/head shows that its cluster was created.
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

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_TABLE_FORMAT_H_
