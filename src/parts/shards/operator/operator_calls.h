// SPDX-License-Identifier: Apache-2.0
//
// OperatorCalls: implements the calls of ShardRouter that are for operators.
// Each asynchronous call keeps its own copy of this object.

#ifndef TRIVET_SRC_PARTS_SHARDS_OPERATOR_OPERATOR_CALLS_H_
#define TRIVET_SRC_PARTS_SHARDS_OPERATOR_OPERATOR_CALLS_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct OperatorCalls : ClusterStore {
  // Computes a register's next value from its present one.
  using Change =
      std::function<absl::StatusOr<std::string>(const VersionedValue&)>;

  void Diagnose(VersionedStore::Done<ShardReport> done) const;
  void AcceptDisk(const std::string& id, Done done) const;
  void SetDrained(const std::string& id, bool is_drained, Done done) const;
  void SetCopies(uint32_t copies, Executor* executor, absl::Duration timeout,
                 Done done) const;
  void Create(const ShardOptions& options, Done done) const;
  void Recover(const ShardRouter::RecoverOptions& options, Executor* executor,
               absl::Duration timeout,
               VersionedStore::Done<ShardReport> done) const;

  // The last step of SetCopies. Checks that the cluster can change to this
  // number of copies, and writes the number to the table.
  void WriteCopies(uint32_t copies, Done done) const;
  // Reads, changes and writes a register. Starts over after a conflict, for at
  // most `attempts` attempts in all.
  void Modify(const std::string& key, int attempts, Change change,
              Done done) const;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_OPERATOR_OPERATOR_CALLS_H_
