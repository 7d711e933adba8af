// SPDX-License-Identifier: Apache-2.0
//
// ShardAudit: the true state of a simulated key-value service, and its checks.
// Each key has one writer, whose values count up.

#ifndef TRIVET_TESTS_PARTS_SHARDS_SIM_AUDIT_H_
#define TRIVET_TESTS_PARTS_SHARDS_SIM_AUDIT_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/testing/violations.h"

namespace trivet {

using Rows = std::map<std::string, uint64_t>;
using Disk = std::map<ShardId, Rows>;

class ShardAudit {
 public:
  static constexpr char kDatabase[] = "database";
  static constexpr char kOperator[] = "operator";
  enum class Store { kTrue, kFalse, kForeign };

  // The register. Checks each change against the rules S2, S3, S6, S9 and S12.
  // `writer_runs` is false for a write that arrives after its process's death.
  absl::StatusOr<uint64_t> CompareAndSet(const std::string& writer,
                                         uint64_t expected,
                                         const std::string& value,
                                         bool writer_runs);

  void CheckHeadWrite(const std::string& writer);

  // A client has seen `value`, so every copy must keep at least that.
  void Acknowledge(ShardId shard, const std::string& key, uint64_t value);
  void CheckCopies(ShardId shard);
  void CheckOpen(const std::string& node, const ShardStamp& stamp,
                 const std::vector<std::string>& copies);
  // `node` would answer a read now.
  void CheckLeader(const std::string& node, ShardId shard);

  // The node gets the disk with this serial number.
  void Mount(const std::string& id, uint64_t serial);
  // Whether the node can join only if an operator accepts its disk.
  bool NeedsAcceptance(const std::string& id) const;
  VersionedValue& MarkOf(const std::string& id);

  bool IsSettled() const;
  // Each node has less than two copies above its share.
  bool IsBalanced() const;
  std::string Describe() const;

  bool in_database = false;  // The rows are in disks[kDatabase].
  bool is_stateless = false;
  bool has_marks = false;  // Nodes must notice a changed disk themselves.
  // Unless it is kTrue, `table` is the last true one, and `stored` another.
  Store store = Store::kTrue;
  VersionedValue stored;
  std::map<std::string, VersionedValue> registers;  // All but the table.
  internal::ShardTable table;
  std::map<std::string, Disk> disks;
  std::set<std::string>
      wiped;  // Nodes that lost their data and have not said so.
  std::map<std::string, uint64_t> mounted;  // The serial number of each disk.
  std::set<std::string> accepted;  // Nodes that may replace dead copies.
  std::map<std::string, uint64_t> counters;
  testing::Violations violations;

 private:
  void OnRecovered(internal::ShardTable next);
  void OnEnter(const std::string& id, const internal::ShardTable& before,
               bool process_runs);
  void CheckChange(const std::string& writer,
                   const internal::ShardTable& before, ShardId shard,
                   bool enters);

  Disk acknowledged_;
  uint64_t highest_opened_ = 0;
  std::map<std::string, uint64_t> entered_with_;  // Serial numbers of disks.
  std::map<std::pair<ShardId, uint64_t>, std::vector<std::string>> epochs_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_SIM_AUDIT_H_
