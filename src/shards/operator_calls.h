// SPDX-License-Identifier: Apache-2.0
//
// OperatorCalls: the calls of ShardRouter that use the nodes' own registers.
// Each reads the table first. A copy of the object travels with the call.

#ifndef TRIVET_SRC_SHARDS_OPERATOR_CALLS_H_
#define TRIVET_SRC_SHARDS_OPERATOR_CALLS_H_

#include <functional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/shards/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct OperatorCalls {
  using Done = absl::AnyInvocable<void(absl::Status) &&>;
  // Returns a register's next value.
  using Change =
      std::function<absl::StatusOr<std::string>(const VersionedValue&)>;

  void Diagnose(VersionedStore::Done<ShardReport> done) const;
  void AcceptDisk(const std::string& id, Done done) const;
  void SetDrained(const std::string& id, bool is_drained, Done done) const;

  void ReadTable(VersionedStore::Done<ShardTable> done) const;
  // Reads, changes and writes a register. Starts over after a conflict.
  void Modify(const std::string& key, int attempts, Change change,
              Done done) const;

  VersionedStore* store = nullptr;
  std::string name;  // Of the table.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_OPERATOR_CALLS_H_
