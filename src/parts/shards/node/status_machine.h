// SPDX-License-Identifier: Apache-2.0
//
// StatusMachine: maintains TABLE/status/ID. That register has the node's notes
// for operators, and two facts that must outlast a restart: whether the node is
// drained, and how many of its processes in a row ran only briefly (S28).
//
// Every ShardOptions::poll, the machine runs a *round*: it reads the register,
// and writes the register if the value has to change. The safety of the shards'
// data does not depend on the register, so its errors do not stop the node.
//
//   step      the call             then
//   kIdle     none                 kReading, when a round is due
//   kReading  read the register    kRead
//   kRead     none                 kWriting if it has to change, else kIdle
//   kWriting  write the register   kIdle
//
// An error leads to kIdle, and a new round starts within a second. After a
// conflicting write, the new round starts at once. No round starts while the
// process has Role::kNone.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_STATUS_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_STATUS_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT StatusMachine {
 public:
  // How far the process has got in joining the cluster's table of nodes.
  enum class Role {
    kNone,  // The process has no lease.
    // The process has waited for its lease for so long that another process
    // with the same id must be holding the lease.
    kTwin,
    // The process cannot join the table. Either it has yet to prove that its
    // disk is not outdated, or its node has stopped, or the lock store refuses
    // its lease.
    kWaiting,
    kReady,  // The process may join the table.
    kMember
  };
  using Notes = absl::FunctionRef<std::vector<NodeStatus::Note>()>;

  StatusMachine(std::string key, uint64_t process)
      : key_(std::move(key)), process_(process) {}

  void OnDone(const StepContext& context,
              const absl::StatusOr<VersionedValue>& result);
  void Advance(const StepContext& context, Role role, Notes notes);

  // Makes the next round start without waiting for `poll`.
  void Hurry() { next_round_ = MonotonicTime::InfinitePast(); }
  void SetDrain(NodeStatus::Drain drain);

  bool is_drained() const {
    return wanted_.value_or(drain_) != NodeStatus::Drain::kNone;
  }
  // Whether a drain that should outlast restarts is not stored yet, so that a
  // restart would lose it.
  bool is_drain_unsaved() const {
    return wanted_ == NodeStatus::Drain::kLasting;
  }
  // Whether this process has been added to the register's count of short runs,
  // or the attempt to add it has failed.
  bool has_counted() const { return has_counted_; }
  bool is_in_crash_loop() const;
  const absl::Status& error() const { return error_; }

 private:
  enum class Step { kIdle, kReading, kRead, kWriting };

  NodeStatus Update(const StepContext& context, Notes notes);
  void EndRound();

  const std::string key_;
  const uint64_t process_;  // Distinguishes this process from earlier ones.
  Role role_ = Role::kNone;
  Step step_ = Step::kIdle;
  MonotonicTime next_round_ = MonotonicTime::InfinitePast();
  NodeStatus stored_;     // The register's value as last read.
  uint64_t version_ = 0;  // The version of `stored_`.
  absl::Status error_;    // The latest error, until a round succeeds.

  // Whether and how the node is drained, as of the latest round.
  NodeStatus::Drain drain_ = NodeStatus::Drain::kNone;
  // The argument of the latest SetDrain. Empty once a round has stored it in
  // the register.
  std::optional<NodeStatus::Drain> wanted_;
  bool saves_wanted_ = false;  // The current round stores `wanted_`.

  // How many processes in a row ran only briefly before this process.
  uint64_t earlier_runs_ = 0;
  // Whether the current round adds this process to the count of short runs.
  bool counts_ = false;
  bool has_counted_ = false;  // See has_counted().
  // The time at which this process has run long enough not to count as a short
  // run.
  MonotonicTime long_run_at_ = MonotonicTime::InfiniteFuture();

  // A twin is another process with this node's id. A twin that waits for the
  // lease raises the count NodeStatus::twin_beats in each of its rounds, as a
  // heartbeat. This field holds that count as last seen.
  uint64_t twin_beats_ = 0;
  // The twin counts as gone at this time, unless `twin_beats` changes again.
  MonotonicTime twin_gone_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_STATUS_MACHINE_H_
