// SPDX-License-Identifier: Apache-2.0
//
// ShardMachine: one node's protocol, as a state machine that does no I/O, reads
// no clock and has no thread.
//
// The machine's CopyMachines and its ShardKeeper decide how to change the
// table, and its TableExchange schedules the table's reads and writes. Its
// RestoreChecks look for signs that the store or the node's disk was lost or
// restored. The node uses a table, and joins it, only if those checks allow it.
//
// shard_machine_report.cc has the methods that describe the state.
// src/parts/shards/DESIGN.md has the terms, and the rules such as S1.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/parts/shards/node/copy_machine.h"
#include "src/parts/shards/node/evictions.h"
#include "src/parts/shards/node/failing_copies.h"
#include "src/parts/shards/node/false_deaths.h"
#include "src/parts/shards/node/host_calls.h"
#include "src/parts/shards/node/late_nodes.h"
#include "src/parts/shards/node/membership.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/sickness.h"
#include "src/parts/shards/node/status_machine.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/node/table_exchange.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/node/zone_machine.h"
#include "src/parts/shards/planner/keeper.h"
#include "src/parts/shards/restore/clearance.h"
#include "src/parts/shards/restore/restore_checks.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Problem;

class TRIVET_EXPORT ShardMachine {
 public:
  struct Leases {
    uint64_t grants = 0;  // How often the node's lease was acquired.
    MonotonicTime until = MonotonicTime::InfinitePast();
    bool is_keeper = false;
    absl::Status error = {};
  };
  // Another node, whose lease this node watches, has lost that lease.
  struct LeaseEnded {
    std::string id;
    uint64_t session;
  };
  struct ReadDone {
    absl::StatusOr<VersionedValue> stored;
  };
  struct WriteDone {
    uint64_t expected;
    absl::StatusOr<uint64_t> version;
  };
  struct RegisterDone {
    Register which;
    // The result of the call. For a write, only the version is set.
    absl::StatusOr<VersionedValue> stored;
  };
  struct CallDone {
    ShardId shard;
    absl::Status status;
    bool more = false;  // SendAhead has asked to be called again.
  };
  // The shard's last ShardNode::Pass has ended; see ShardEffects::Gate::drain.
  struct Drained {
    ShardId shard;
    uint64_t drain;
  };
  struct WeightSet {
    uint32_t weight;
  };
  struct Written {  // The host reports the result of a write on one copy.
    ShardId shard;
    std::string node;
    absl::Status status;
  };
  struct DiskGone {
    absl::Status cause;
  };
  struct Hinted {};  // The store may have a newer table.
  // Another node has sent data for which this node was not ready.
  struct DataRefused {
    ShardStamp stamp;
  };
  struct StopPlanned {};
  // The application has had many passes for writes that need replication.
  struct StampsChecked {
    bool has_stamped;
  };
  struct Ticked {};
  using Event =
      std::variant<Leases, LeaseEnded, ReadDone, WriteDone, RegisterDone,
                   CallDone, Drained, WeightSet, Written, DiskGone, Hinted,
                   DataRefused, StopPlanned, StampsChecked, Ticked>;
  using Effects = ShardEffects;

  // `random` is a random number, from which the process derives its sessions.
  // `zone` must be empty unless ShardOptions::spread_over_zones is set.
  ShardMachine(std::string id, uint32_t weight, ShardOptions options,
               uint64_t random, std::string zone = "");

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const { return wakeup_; }

  absl::Status Health() const;
  bool HasLeft() const;
  bool IsReadyToStop() const;
  bool HasStopped() const { return !stopped_.ok(); }
  std::vector<ShardId> LedShards() const;
  std::vector<std::string> SafetyWarnings() const;
  // Returns the problems that the node writes to ShardOptions::event_log.
  std::vector<Problem> Problems() const;
  std::vector<ShardHostError> HostErrors() const;
  ShardCounters Counters() const;
  ShardReport Report() const;

 private:
  void On(const Leases& event);
  void On(const LeaseEnded& event) {
    keeper_.OnLeaseEnded(now_, event.id, event.session);
    failing_.OnLeaseEnded(event.id, event.session);
  }
  void On(const ReadDone& event);
  void On(const WriteDone& event);
  void On(const RegisterDone& event);
  void On(const CallDone& event);
  void On(const Drained& event);
  void On(const WeightSet& event);
  void On(const Written& event);
  void On(const DiskGone& event);
  void On(const Hinted&) { exchange_.WantRead(); }
  void On(const DataRefused& event) {
    if (has_table_) restore_.OnSender(Context(), event.stamp);
  }
  void On(const StopPlanned&);
  void On(const StampsChecked& event) { never_stamps_ = !event.has_stamped; }
  void On(const Ticked&) {}

  void OnCheckDone(const RegisterDone& event);
  void OnHeadRead(const absl::StatusOr<VersionedValue>& stored);
  bool Believes(const TableExchange::Read& read, const ShardTable* table,
                uint64_t version);
  void Obey(const absl::StatusOr<Clearance>& clearance);
  void Adopt(ShardTable table);
  void ForgetTable();
  void AdvanceRegisters(const StepContext& context);
  StepContext Context();
  bool HasLease() const { return now_ < leases_.until; }
  bool IsMember() const;
  uint32_t Weight() const { return status_.is_drained() ? 0 : weight_; }
  StatusMachine::Role StatusRole() const;
  bool AdvanceCopies(const StepContext& context, const Event& event);
  bool AdvanceCopy(const StepContext& context, ShardId shard);
  void UpdateWatches(const StepContext& context);
  void Join(const StepContext& context);
  bool GivesWay() const {
    return membership_.Is(Membership::State::kGivingWay);
  }
  bool MustYield(const StepContext& context) const;
  bool StaysAway(const StepContext& context);
  void GiveWay();
  void Enter();
  void ProposeChanges(const StepContext& context, bool copies_want_change);
  void Plan(const StepContext& context);
  void Exchange(const StepContext& context);
  void TrackHost(size_t first_gate, size_t first_call);

  // Returns a note for operators about each unsafe option. The node publishes
  // these notes in its status register, and SafetyWarnings reports them too.
  std::vector<NodeStatus::Note> UnsafeOptions() const;
  std::string StatusErrorText() const;
  std::string ZonesErrorText() const;
  std::string WhyNoMember() const;
  std::string WhatTheDiskWaitsFor() const;
  void AddDelayedStrikesNote(std::vector<NodeStatus::Note>* notes) const;
  void AddLateNodesNote(std::vector<NodeStatus::Note>* notes) const;
  std::vector<NodeStatus::Note> Notes() const;

  const ShardOptions options_;
  const std::string id_;
  uint32_t weight_;  // The weight that applies unless the node is drained.
  Membership membership_;
  // The time until which the node keeps the copies on its disk that the table
  // does not list (S50). Just after the node has joined, such a copy may be the
  // last of its shard. Empty once that time has passed.
  std::optional<MonotonicTime> keeps_leftovers_until_;
  Leases leases_;
  absl::Status stopped_;
  std::optional<MonotonicTime> stop_by_;  // The deadline of a planned stop.
  bool never_stamps_ = false;
  SplitMix64 random_;
  TableExchange exchange_;
  RestoreChecks restore_;
  StatusMachine status_;
  ZoneMachine zones_;
  HostCalls host_;
  FailingCopies failing_;
  Evictions evictions_;
  Sickness sickness_;
  FalseDeaths false_deaths_;
  LateNodes late_;
  // When the process started, or when its lease was last granted.
  MonotonicTime waiting_since_ = MonotonicTime::InfiniteFuture();

  // The table as last read from the store or written to it. It has no rows
  // until the first read.
  ShardTable table_;
  // Whether `table_` has been read, and is still trusted.
  bool has_table_ = false;
  // Whether the node may write its status register. It may do so only once the
  // store is known to hold the node's own cluster, and not some other cluster.
  bool may_report_ = false;
  // The highest shard epoch (ShardTable::clock) in the tables that ForgetTable
  // has discarded.
  uint64_t forgotten_clock_ = 0;
  MemberIndex me_ = kNoMember;
  MovePart moves_ = MovePart::kNoMoves;
  // The number of moving shards that the node leads.
  size_t sends_ = 0;
  std::vector<CopyMachine> copies_;
  // The shards whose machines may have work. In a large cluster, nearly all
  // machines are idle until the table changes their rows.
  std::set<ShardId> awake_;
  ShardKeeper keeper_;
  ShardEffects::Sessions watched_;
  MonotonicTime planned_at_ = MonotonicTime::InfinitePast();
  uint64_t planned_version_ = 0;

  MonotonicTime now_;
  MonotonicTime wakeup_ = MonotonicTime::InfiniteFuture();
  Effects* effects_ = nullptr;  // Valid only during Step.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_MACHINE_H_
