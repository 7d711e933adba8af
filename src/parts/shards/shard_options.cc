// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/shards/shard_options.h"

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

ShardOptions ShardOptions::Durable(VersionedStore* local, uint32_t replicas) {
  ShardOptions options;
  options.local = local;
  options.replicas = replicas;
  options.min_copies = replicas / 2 + 1;
  options.rebuild_after = absl::Minutes(1);
  // Let each node move several shards at once. Concurrent moves share their
  // round trips to the store, and their writes of the shard table.
  options.moves_per_node = 8;
  return options;
}

ShardOptions ShardOptions::Stateless() {
  ShardOptions options;
  options.stateless = options.create_table = options.begin_anew = true;
  options.kept_data = false;
  // Moving a stateless shard sends no data, so there is little reason to limit
  // the number of moves.
  options.moves = options.moves_per_node = 4096;
  options.patience = absl::Seconds(4);
  options.steady = options.poll = options.give_up_after = absl::Seconds(1);
  return options;
}

absl::Status ShardOptions::Validate() const {
  using internal::CheckDuration;
  using internal::CheckLimit;
  const absl::Duration day = absl::Hours(24);
  absl::Status status = internal::CheckFields(
      "ShardOptions",
      {internal::CheckSize("table", table, 1, 128),
       CheckLimit("shards", shards, 1, internal::kShardsMax),
       CheckLimit("replicas", replicas, 1, internal::kReplicasMax),
       CheckLimit("min_copies", min_copies, 0, replicas),
       CheckDuration("rebuild_after", rebuild_after, {}, day),
       CheckLimit("moves", moves, 1, 4096),
       CheckLimit("moves_per_node", moves_per_node, 1, 4096),
       CheckDuration("ttl", ttl, absl::Milliseconds(100), day),
       CheckDuration("give_up_after", give_up_after, {}, day),
       CheckDuration("steady", steady, {}, day),
       CheckDuration("avoid_for", avoid_for, {}, day),
       CheckDuration("poll", poll, absl::Milliseconds(10), day),
       CheckDuration("patience", patience, absl::Milliseconds(10), day)});
  if (stateless && (replicas != 1 || !begin_anew || !create_table ||
                    kept_data || local != nullptr)) {
    status.Update(absl::InvalidArgumentError(
        "ShardOptions: stateless needs replicas=1, begin_anew and "
        "create_table, and neither kept_data nor local; keep those as "
        "ShardOptions::Stateless sets them, or use Durable for data on disk"));
  }
  const size_t size = internal::ShardTableSizeMax(*this, {}, 0);
  if (!status.ok() || size <= table_size_max) return status;
  return absl::InvalidArgumentError(absl::StrCat(
      shards, " shards need a table of up to ", size,
      " bytes, and table_size_max is ", table_size_max, "; use fewer shards"));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
