// SPDX-License-Identifier: Apache-2.0
//
// Implements ShardNode. A ShardMachine makes all decisions, but does no I/O.
// This file calls the stores and the application's ShardHost (the host) on the
// machine's behalf.

#include "trivet/parts/shards/shard_node.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/compiler.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/simulated_process.h"
#include "src/internal/status.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/shard_gate.h"
#include "src/parts/shards/node/shard_leases.h"
#include "src/parts/shards/node/shard_machine.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/key_hash.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::Register;
using internal::ShardEffects;
using internal::ShardGate;
using internal::ShardMachine;

namespace {

// Refuses the options with which the loss of one disk, or of the shared store,
// would cost data that has survived. ShardOptions::Validate cannot do so,
// because it also checks options that no node runs with, such as those of
// ShardRouter::Create.
absl::Status CheckDataIsGuarded(const ShardOptions& options) {
  if (options.local != nullptr && options.create_table) {
    return absl::InvalidArgumentError(
        "ShardOptions.create_table is set for data on disk, so a new node "
        "would serve empty shards after a loss of the store; leave it off, as "
        "ShardOptions::Durable does, and run `trivet shards create` once");
  }
  // A single copy that may restart empty has no other copy to erase.
  const bool is_expendable = options.begin_anew && options.replicas == 1;
  if (options.local == nullptr && options.kept_data && !is_expendable) {
    return absl::InvalidArgumentError(
        "ShardOptions.local is null, so a start with an empty disk would erase "
        "the other nodes' copies; use ShardOptions::Durable with a store on "
        "this node's disk. For data in memory, clear kept_data. For shards "
        "without data, use ShardOptions::Stateless");
  }
  return absl::OkStatus();
}

ShardOptions WithNodeDefaults(ShardOptions options) {
  if (options.min_copies == 0)
    options.min_copies =
        options.local != nullptr ? options.replicas / 2 + 1 : 1;
  return internal::WithDefaultLog(std::move(options));
}

}  // namespace

// Runs a ShardMachine: passes events to the machine, and performs the effects
// that the machine returns.
class ShardNode::Impl final : public internal::Pump<ShardMachine> {
 public:
  Impl(Executor* executor, VersionedStore* store, ShardHost* host,
       RingNode self, const ShardOptions& options)
      : Pump(executor,
             ShardMachine(self.id, self.weight, options, internal::RandomSeed(),
                          options.spread_over_zones ? self.zone : "")),
        store_(store),
        local_(options.local),
        awaits_senders_(local_ != nullptr &&
                        options.rebuild_after == absl::ZeroDuration()),
        is_stateless_(options.stateless),
        host_(host),
        table_(options.table),
        on_lost_(options.on_lost),
        log_(options.event_log, "shards", "node " + internal::Quoted(self.id)),
        leases_(std::make_shared<internal::ShardLeases>(
            executor, std::move(self.id), options)) {
    for (ShardId shard = 0; shard < options.shards; ++shard)
      gates_.push_back(std::make_shared<ShardGate>(shard));
    LogSlowCalls(&log_, "this node's moves, failovers and membership");
  }

  absl::Status Start(LockBackend* locks) {
    if (log_.Accepts(LogEvent::Level::kError)) PollProblems();
    return leases_->Start(locks,
                          [this](Event event) { Post(std::move(event)); });
  }

  void Stop() {
    Close();
    ReportAllLost();
    leases_->Stop();
  }

  // Every event goes through the executor, so the ShardHost is called only on
  // the executor's threads.
  void Post(Event event) {
    if (IsOpen())
      CallBack([this, event = std::move(event)]() mutable {
        Enqueue(std::move(event));
      });
  }

  void Heard(uint64_t version) {
    if (version > version_) RequestTableRead();
  }

  void NoteWrite(ShardId shard, std::string_view node,
                 const absl::Status& result) {
    if (!result.ok()) any_failing_ = true;
    if (any_failing_)
      Post(ShardMachine::Written{shard, std::string(node), result});
  }

  // A follower admits a write only with a stamp. So a program that never takes
  // a stamp does not replicate its writes.
  void OnPassWithFollowers() {
    constexpr uint64_t kPassesPerCheck = 100;
    if (has_stamped_ || ++unstamped_passes_ % kPassesPerCheck != 0) return;
    has_stamped_ =
        std::any_of(gates().begin(), gates().end(),
                    [](const auto& gate) { return gate->HasStamped(); });
    Post(ShardMachine::StampsChecked{has_stamped_});
  }

  void RequestTableRead() {
    if (!IsOpen() || hint_posted_.exchange(true)) return;
    CallBack([this] {
      hint_posted_ = false;
      Enqueue(ShardMachine::Hinted{});
    });
  }

  void OnDataRefused(const ShardStamp& stamp) {
    RequestTableRead();
    if (awaits_senders_) Post(ShardMachine::DataRefused{stamp});
  }

  absl::Status CheckServing(uint64_t seen) {
    if (!IsOpen() || executor()->Now() >= serve_until_.load()) {
      return absl::UnavailableError(
          "this node is not a member now; see its Health");
    }
    if (seen <= version_) return CheckDisk();
    Heard(seen);
    return absl::UnavailableError(
        "this node's table is older than the route; try again");
  }

  // Fails if the local store is no longer on the same volume, for example
  // because another volume was mounted over it. The host would then serve or
  // send the wrong files.
  absl::Status CheckDisk() {
    if (local_ == nullptr) return absl::OkStatus();
    absl::Status medium = local_->CheckMedium();  // S54
    if (medium.ok() && !disk_is_gone_) return medium;
    if (!disk_is_gone_.exchange(true))
      Post(ShardMachine::DiskGone{std::move(medium)});
    return absl::UnavailableError(
        "this node has lost its disk; see its Health");
  }

  const std::vector<std::shared_ptr<ShardGate>>& gates() const {
    return gates_;
  }

  // Calls a const method of the machine, and returns its result. In a child
  // process after fork(), returns a default value without calling the machine.
  template <typename Result>
  Result Ask(Result (ShardMachine::*question)() const) const {
    return IsForked() ? Result() : Inspect(std::mem_fn(question));
  }

 private:
  void PollProblems() {
    CallBackAfter(internal::kProblemPoll, [this] {
      if (has_stopped_) return;
      log_.Update(executor()->Now(), Ask(&ShardMachine::Problems));
      PollProblems();
    });
  }

  void OnStopped() {
    if (!has_stopped_.exchange(true) && IsOpen()) {
      log_.Write(LogEvent::Level::kError, "stopped",
                 "it has stopped for good: " +
                     internal::LogText(Ask(&ShardMachine::Health)));
    }
    ReportAllLost();
    leases_->Stop();
  }

  // Calls `on_lost_` for each shard in `led_`. That callback may destroy the
  // node, and the node's destructor empties `led_`. So this loop must not hold
  // an iterator.
  void ReportAllLost() {
    while (!led_.empty()) ReportLost(*led_.begin());
  }

  void ReportLost(ShardId shard) {
    if (led_.erase(shard) > 0) on_lost_(shard);
  }

  // Returns a callback that passes its arguments to `make`, and posts the
  // resulting event.
  template <typename MakeEvent>
  auto Reply(MakeEvent make) {
    return [weak = weak_from_this(), make](auto&&... result) {
      if (const auto self = weak.lock())
        static_cast<Impl&>(*self).Post(
            make(std::forward<decltype(result)>(result)...));
    };
  }

  void Perform(Effects& effects) override {
    // The node refuses all requests from the time `serve_until_` on. If that
    // time moves earlier, update it before the gates change. If it moves later,
    // update it only after the gates have changed. Otherwise a gate that is
    // about to close could admit requests under the extended time.
    serve_until_ = std::min(serve_until_.load(), effects.serve_until);
    for (auto& change : effects.gates)
      std::visit([this](auto& gate) { this->Apply(gate); }, change);
    version_ = effects.version;
    serve_until_ = effects.serve_until;
    for (ShardEffects::RegisterCall& call : effects.registers) {
      if (IsOpen()) CallRegister(call);
    }
    if (effects.stopped) return OnStopped();
    any_failing_ = effects.any_failing;
    leases_->SetMembers(effects.members);
    if (effects.watch.has_value()) leases_->Watch(*effects.watch);
    if (effects.read && IsOpen()) {
      const auto timed = TimeCall("VersionedStore::Get");
      store_->Get(table_, Reply([](absl::StatusOr<VersionedValue> stored) {
                    return ShardMachine::ReadDone{
                        internal::Unmarked(std::move(stored))};
                  }));
    }
    // The write of the table below may give a shard to another node. Call
    // `on_lost` before that write, so that two nodes never do the shard's work
    // at once (S57).
    if (on_lost_ != nullptr) CallHostForEach(std::exchange(effects.calls, {}));
    // Check the disk before writing the table. The write may list a copy that
    // this node has just sent to another node. If the volume has changed, that
    // copy may have been made from the wrong files.
    if (effects.write.has_value() && IsOpen() && CheckDisk().ok()) {
      const uint64_t expected = effects.write->expected;
      const auto timed = TimeCall("VersionedStore::CompareAndSet");
      store_->CompareAndSet(table_, expected, std::move(effects.write->value),
                            Reply([expected](absl::StatusOr<uint64_t> version) {
                              return ShardMachine::WriteDone{
                                  expected,
                                  internal::Unmarked(std::move(version))};
                            }));
    }
    CallHostForEach(std::move(effects.calls));
    for (const std::string& node : effects.tell) {
      const auto timed = TimeCall("ShardHost::Tell");
      if (IsOpen()) host_->Tell(node, effects.version);
    }
  }

  void Apply(ShardEffects::NewEpoch& start) {
    gates_[start.shard]->StartEpoch(start.epoch, std::move(start.others),
                                    start.is_receiver);
  }

  void Apply(ShardEffects::Gate& gate) {
    ShardGate::OnDrained on_drained;
    if (gate.drain != 0)
      on_drained = Reply([shard = gate.shard, drain = gate.drain] {
        return ShardMachine::Drained{shard, drain};
      });
    gates_[gate.shard]->SetAccess(gate.access, std::move(gate.refusal),
                                  std::move(on_drained));
  }

  void CallRegister(ShardEffects::RegisterCall& call) {
    const Register which = call.which;
    VersionedStore& store = call.is_local ? *local_ : *store_;
    std::string& key = call.key;
    const auto done = Reply([which](absl::StatusOr<VersionedValue> stored) {
      return ShardMachine::RegisterDone{which,
                                        internal::Unmarked(std::move(stored))};
    });
    if (!call.write.has_value()) {
      const auto timed = TimeCall("VersionedStore::Get");
      return store.Get(std::move(key), done);
    }
    if (call.is_local && which == Register::kCounter) SaveDate();
    const auto timed = TimeCall("VersionedStore::CompareAndSet");
    store.CompareAndSet(std::move(key), call.write->expected,
                        std::move(call.write->value),
                        [done](const absl::StatusOr<uint64_t>& version) {
                          if (!version.ok()) return done(version.status());
                          done(VersionedValue{"", *version});
                        });
  }

  // Writes the time of day to the local store, at most once per
  // kDiskDateInterval. When an operator rebuilds a lost table, this date tells
  // a current disk from a backup. The machine cannot write the date, because it
  // has no access to the time of day.
  void SaveDate() {
    const MonotonicTime now = executor()->Now();
    if (now < next_date_) return;
    next_date_ = now + internal::kDiskDateInterval;
    const auto timed = TimeCall("VersionedStore::Get");
    local_->Get(
        internal::kLocalDateKey,
        [weak = weak_from_this()](const absl::StatusOr<VersionedValue>& old) {
          const auto self = weak.lock();
          if (self != nullptr) static_cast<Impl&>(*self).WriteDate(old);
        });
  }

  // Replaces the stored date `old` with the present time. An error stops the
  // node, because a disk with an outdated date would look like a backup.
  void WriteDate(const absl::StatusOr<VersionedValue>& old) {
    if (!IsOpen()) return;
    const auto fail = Reply([](absl::Status cause) {
      return ShardMachine::DiskGone{internal::Unmarked(std::move(cause))};
    });
    if (!old.ok()) return fail(old.status());
    CallBack([this, fail, version = old->version] {
      if (!IsOpen()) return;
      const auto timed = TimeCall("VersionedStore::CompareAndSet");
      local_->CompareAndSet(internal::kLocalDateKey, version,
                            internal::EncodeDate(static_cast<uint64_t>(
                                absl::ToUnixSeconds(absl::Now()))),
                            [fail](const absl::StatusOr<uint64_t>& next) {
                              if (!next.ok() && !absl::IsAborted(next.status()))
                                fail(next.status());
                            });
    });
  }

  void CallHostForEach(std::vector<ShardEffects::Call> calls) {
    for (ShardEffects::Call& call : calls) {
      if (!IsOpen()) return;
      if (call.kind == ShardEffects::Call::kLose) {
        ReportLost(call.shard);
      } else if (CheckDisk().ok()) {
        CallHost(call);
      }
    }
  }

  void CallHost(ShardEffects::Call& call) {
    // The default Send fails (S66), but a stateless shard has nothing to send.
    const bool is_optional =
        is_stateless_ && call.kind == ShardEffects::Call::kSend;
    const auto done =
        Reply([shard = call.shard, is_optional](absl::Status status) {
          if (is_optional && absl::IsUnimplemented(status))
            status = absl::OkStatus();
          return ShardMachine::CallDone{shard, std::move(status)};
        });
    if (call.kind == ShardEffects::Call::kDrop) {
      // The machine repeats a failed Drop, if the table still allows it then.
      if (gates_[call.shard]->has_readers())  // S67
        return done(absl::UnavailableError("a ReadPass is still held"));
      const auto timed = TimeCall("ShardHost::Drop");
      return host_->Drop(call.shard, done);
    }
    const bool advances = call.kind != ShardEffects::Call::kFollow;  // S19
    const ShardStamp stamp = gates_[call.shard]->Stamp(advances);
    if (call.kind == ShardEffects::Call::kSendAhead) {
      const auto timed = TimeCall("ShardHost::SendAhead");
      return host_->SendAhead(
          stamp, call.nodes[0], call.first,
          Reply([shard = call.shard](const absl::StatusOr<bool>& more) {
            return ShardMachine::CallDone{shard, more.status(),
                                          more.value_or(false)};
          }));
    }
    if (call.kind == ShardEffects::Call::kSend) {
      const auto timed = TimeCall("ShardHost::Send");
      return host_->Send(stamp, call.nodes[0], done);
    }
    if (on_lost_ != nullptr && call.kind == ShardEffects::Call::kLead)
      led_.insert(call.shard);
    const auto timed = TimeCall("ShardHost::Open");
    host_->Open(stamp, std::move(call.nodes), done);
  }

  VersionedStore* const store_;
  VersionedStore* const local_;
  // Whether this node, as a move's receiver, keeps its old copy of the shard
  // until the leader has tried to send the shard (S65).
  const bool awaits_senders_;
  const bool is_stateless_;
  ShardHost* const host_;
  const std::string table_;
  const std::function<void(ShardId)> on_lost_;
  // The shards that this node has opened as their leader, and whose loss it has
  // not yet reported to `on_lost_`. Accessed only by Perform, or after Close.
  std::set<ShardId> led_;
  internal::ProblemLog log_;  // Only the executor's callbacks change it.
  std::atomic<bool> has_stopped_{false};
  const std::shared_ptr<internal::ShardLeases> leases_;
  std::vector<std::shared_ptr<ShardGate>> gates_;
  MonotonicTime next_date_ = MonotonicTime::InfinitePast();  // Used by Perform.
  std::atomic<uint64_t> version_{0};
  std::atomic<MonotonicTime> serve_until_{MonotonicTime::InfinitePast()};
  std::atomic<bool> hint_posted_{false};
  std::atomic<bool> any_failing_{false};
  std::atomic<bool> has_stamped_{false};
  std::atomic<uint64_t> unstamped_passes_{0};
  std::atomic<bool> disk_is_gone_{false};
};

absl::StatusOr<std::unique_ptr<ShardNode>> ShardNode::Join(
    Executor* executor, VersionedStore* store, LockBackend* locks,
    ShardHost* host, RingNode self, const ShardOptions& options) {
  absl::Status status = options.Validate();
  // The id must be valid on a hash ring, because the planner of moves builds a
  // ring of the nodes' ids.
  status.Update(HashRing::Builder().Add(self.id).Build().status());
  if (options.spread_over_zones) {
    status.Update(internal::CheckSize("the node's zone", self.zone, 0,
                                      internal::kZoneSizeMax));
  }
  if (options.local != nullptr && options.local == store) {
    status.Update(absl::InvalidArgumentError(
        "local is the shared store; give it a store on this node's disk"));
  }
  // A simulated host has no store for `local`, and no operator who could create
  // the table.
  if (internal::Simulator::ProcessOf(executor) == nullptr)
    status.Update(CheckDataIsGuarded(options));
  if (!status.ok()) return status;
  std::unique_ptr<ShardNode> node(new ShardNode(internal::MakeForkSafe<Impl>(
      executor, store, host, std::move(self), WithNodeDefaults(options))));
  status = node->impl_->Start(locks);
  if (!status.ok()) return status;
  return node;
}

ShardNode::ShardNode(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

ShardNode::~ShardNode() {
  if (!impl_->IsForked()) impl_->Stop();
}

ShardId ShardNode::ShardOf(std::string_view key) const {
  return internal::ShardOfKey(key, impl_->gates().size());
}

std::vector<ShardId> ShardNode::LedShards() const {
  if (!impl_->CheckServing(0).ok()) return {};
  return impl_->Ask(&ShardMachine::LedShards);
}

ShardNode::PassOr<ShardNode::Pass> ShardNode::Write(std::string_view key,
                                                    uint64_t seen) {
  const std::shared_ptr<ShardGate>& gate = impl_->gates()[ShardOf(key)];
  // Let the CPU load the gate into its cache while CheckServing reads the
  // clock.
  TRIVET_PREFETCH(gate.get(), 1);
  if (absl::Status serving = impl_->CheckServing(seen); !serving.ok())
    return serving;
  if (absl::Status open = gate->Write(); !open.ok()) return open;
  if (!gate->others().empty()) impl_->OnPassWithFollowers();
  return Pass(gate);
}

ShardNode::PassOr<ShardNode::ReadPass> ShardNode::Read(std::string_view key,
                                                       uint64_t seen) {
  if (absl::Status serving = impl_->CheckServing(seen); !serving.ok())
    return serving;
  const std::shared_ptr<ShardGate>& gate = impl_->gates()[ShardOf(key)];
  if (absl::Status open = gate->Read(); !open.ok()) return open;
  return ReadPass(gate);
}

ShardNode::PassOr<ShardNode::Pass> ShardNode::Admit(const ShardStamp& stamp) {
  absl::Status status = internal::CheckLimit("the stamp's shard", stamp.shard,
                                             0, impl_->gates().size() - 1);
  if (status.ok()) status = impl_->CheckServing(0);
  if (status.ok()) status = impl_->gates()[stamp.shard]->Admit(stamp);
  if (status.ok()) return Pass(impl_->gates()[stamp.shard]);
  // The node that sent the stamp may have a newer table, in which the shard
  // moves to this node. So read the table again, whatever the stamp's epoch is.
  // Planning a move does not change the shard's epoch, so the stamp cannot show
  // that the sender's table is newer.
  if (absl::IsUnavailable(status)) impl_->OnDataRefused(stamp);
  return status;
}

void ShardNode::NoteWrite(const Pass& pass, std::string_view node,
                          const absl::Status& result) {
  if (!result.ok()) pass.gate_->NoteFailure(node);
  impl_->NoteWrite(pass.shard(), node, result);
}

void ShardNode::SetWeight(uint32_t weight) {
  impl_->Post(ShardMachine::WeightSet{weight});
}

bool ShardNode::HasLeft() const { return impl_->Ask(&ShardMachine::HasLeft); }

void ShardNode::PrepareStop() { impl_->Post(ShardMachine::StopPlanned{}); }

bool ShardNode::IsReadyToStop() const {
  return impl_->Ask(&ShardMachine::IsReadyToStop);
}

bool ShardNode::HasStopped() const {
  return impl_->Ask(&ShardMachine::HasStopped);
}

void ShardNode::Heard(uint64_t version) { impl_->Heard(version); }

absl::Status ShardNode::Health() const {
  if (impl_->IsForked())
    return absl::FailedPreconditionError(
        "the node belongs to this process's parent");
  return impl_->Ask(&ShardMachine::Health);
}

std::vector<std::string> ShardNode::SafetyWarnings() const {
  return impl_->Ask(&ShardMachine::SafetyWarnings);
}

std::vector<ShardHostError> ShardNode::HostErrors() const {
  return impl_->Ask(&ShardMachine::HostErrors);
}

absl::Status ShardNode::LastHostError() const {
  const std::vector<ShardHostError> errors = HostErrors();
  return errors.empty() ? absl::OkStatus() : errors[0].status;
}

ShardCounters ShardNode::Counters() const {
  return impl_->Ask(&ShardMachine::Counters);
}

ShardReport ShardNode::Report() const {
  return impl_->Ask(&ShardMachine::Report);
}

ShardNode::Pass::Pass(std::shared_ptr<ShardGate> gate)
    : gate_(std::move(gate)), others_(&gate_->others()) {}

ShardNode::Pass& ShardNode::Pass::operator=(Pass&& other) noexcept {
  Pass previous(std::move(other));
  gate_.swap(previous.gate_);
  others_ = previous.others_;
  return *this;
}

ShardNode::Pass::~Pass() {
  if (gate_ != nullptr) gate_->EndPass();
}

ShardId ShardNode::Pass::shard() const { return gate_->shard(); }

const std::vector<std::string>& ShardNode::Pass::others() const {
  return *others_;
}

ShardStamp ShardNode::Pass::NextStamp() const {
  gate_->NoteStampedWrite();
  return gate_->Stamp(/*advance=*/true);
}

ShardNode::ReadPass::ReadPass(std::shared_ptr<ShardGate> gate)
    : gate_(std::move(gate)) {}

ShardNode::ReadPass& ShardNode::ReadPass::operator=(ReadPass&& other) noexcept {
  ReadPass previous(std::move(other));
  gate_.swap(previous.gate_);
  return *this;
}

ShardNode::ReadPass::~ReadPass() {
  if (gate_ != nullptr) gate_->EndRead();
}

TRIVET_NAMESPACE_END
}  // namespace trivet
