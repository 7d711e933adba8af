// SPDX-License-Identifier: Apache-2.0
//
// StatusMachine: keeps the register TABLE/status/ID. The node tells operators
// there what is wrong, and finds what must outlast a process: a drain, and the
// number of short runs. Every `poll` it reads the register, and writes it if it
// has to change. No data depends on this register, so its errors stop nothing.
//
//   step      the call             then
//   kIdle     none                 kReading, when a round is due
//   kReading  read the register    kRead
//   kRead     none                 kWriting if it has to change, else kIdle
//   kWriting  write the register   kIdle
//
// An error leads to kIdle, and to a new round within a second; a conflict, at
// once. No round begins while the role is kNone.

#ifndef TRIVET_SRC_SHARDS_NODE_STATUS_MACHINE_H_
#define TRIVET_SRC_SHARDS_NODE_STATUS_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/shards/node/step_context.h"
#include "src/shards/table/node_format.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT StatusMachine {
 public:
  enum class Role {
    kNone,     // The process has no lease.
    kTwin,     // It has waited for so long that another must have its id.
    kWaiting,  // It has an unproven disk, has stopped, or is refused its lease.
    kReady,    // It could enter.
    kMember
  };
  using Notes = absl::FunctionRef<std::vector<NodeStatus::Note>()>;

  StatusMachine(std::string key, uint64_t process)
      : key_(std::move(key)), process_(process) {}

  void OnDone(const StepContext& context,
              const absl::StatusOr<VersionedValue>& result);
  void Advance(const StepContext& context, Role role, Notes notes);

  // Starts a round without waiting for `poll`.
  void Hurry() { next_round_ = MonotonicTime::InfinitePast(); }
  void SetDrain(NodeStatus::Drain drain);

  bool is_drained() const {
    return wanted_.value_or(drain_) != NodeStatus::Drain::kNone;
  }
  // A restart now would lose a drain that should outlast it.
  bool is_drain_unsaved() const {
    return wanted_ == NodeStatus::Drain::kLasting;
  }
  // The register counts this run, or cannot be written.
  bool has_counted() const { return has_counted_; }
  bool is_in_crash_loop() const;
  const absl::Status& error() const { return error_; }

 private:
  enum class Step { kIdle, kReading, kRead, kWriting };

  NodeStatus Update(const StepContext& context, Notes notes);
  void EndRound();

  const std::string key_;
  const uint64_t process_;  // Tells this process from earlier ones.
  Role role_ = Role::kNone;
  Step step_ = Step::kIdle;
  MonotonicTime next_round_ = MonotonicTime::InfinitePast();
  NodeStatus stored_;     // As last read.
  uint64_t version_ = 0;  // Of `stored_`.
  absl::Status error_;    // The latest, until a round ends.

  NodeStatus::Drain drain_ = NodeStatus::Drain::kNone;  // Of the last round.
  std::optional<NodeStatus::Drain> wanted_;  // By SetDrain, and not yet stored.
  bool saves_wanted_ = false;                // This round stores it.

  uint64_t earlier_runs_ = 0;  // Short ones in a row, before this process.
  bool counts_ = false;        // This round counts the run.
  bool has_counted_ = false;   // A round has, or has failed to.
  // From then on, this run is no short one.
  MonotonicTime long_run_at_ = MonotonicTime::InfiniteFuture();

  // A twin is another process with this id. It raises a count in each round.
  uint64_t twin_beats_ = 0;  // The count as last seen.
  MonotonicTime twin_gone_at_ = MonotonicTime::InfinitePast();  // If it stays.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_STATUS_MACHINE_H_
