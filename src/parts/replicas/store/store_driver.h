// SPDX-License-Identifier: Apache-2.0
//
// StoreDriver: runs a CopySet on the thread of the node's KeyValueStore, in
// *turns*. Each turn handles the queued events, sends the resulting messages,
// and writes all changes with one disk sync.
//
// The node's ShardNode uses the driver both as its ShardHost and as
// ShardOptions::local. In `local`, the ShardNode keeps its *mark*, a counter
// that it raises regularly to detect a disk that was restored from a backup.
// While the KeyValueStore is failing, the ShardNode cannot raise the mark, and
// so hands its shards to other nodes (R9). If the KeyValueStore keeps failing,
// the driver gives up and returns an error for each read or write of the mark.
// That error stops the node (R11).
//
// Thread safety: thread-safe. Owned by a shared_ptr.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_STORE_DRIVER_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_STORE_DRIVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/simulated_process.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy_set.h"
#include "src/parts/replicas/store/local_registers.h"
#include "src/parts/replicas/store/restarted_transfers.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class StoreDriver final : public ShardHost,
                          public VersionedStore,
                          private Gate,
                          public std::enable_shared_from_this<StoreDriver> {
 public:
  using Output = std::function<void(std::vector<Letter>)>;
  using Log = std::function<void(std::string name, std::string message)>;

  StoreDriver(Executor* thread, KeyValueStore* store, Settings settings,
              uint64_t seed, Output send, Log warn);

  // Checks and reads the store. Call it first, on the store's thread.
  absl::Status Load();
  // Call set_node before the first call of Receive.
  void set_node(ShardNode* node) { node_ = node; }

  // In a simulation, makes each disk sync take simulated time. `process` is
  // null outside a simulation.
  void set_simulated(internal::SimulatedProcess* process) {
    simulated_ = process;
  }

  // Waits until the store's thread has finished its current task for this
  // driver, and prevents all further turns.
  void Close() { turns_.Close(); }

  // Queues incoming messages for the next turn, or drops them if the queue is
  // full.
  void Receive(std::vector<Letter> letters);

  // Reports how long a ping between this node and `node` has taken.
  void NoteRoundTrip(const std::string& node, absl::Duration time);

  // In the returned status, `health` describes only the store. It does not
  // include the health of the ShardNode.
  ReplicatedStatus Status() const;
  std::vector<internal::Problem> Problems() const;

  void Open(const ShardStamp& stamp, std::vector<std::string> copies,
            ShardHost::Done done) override;
  void SendAhead(const ShardStamp& stamp, std::string to, bool first,
                 More done) override;
  void Send(const ShardStamp& stamp, std::string to,
            ShardHost::Done done) override;
  void Drop(ShardId shard, ShardHost::Done done) override;
  void Tell(std::string to, uint64_t version) override;

  void Get(std::string key, VersionedStore::Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value,
                     VersionedStore::Done<uint64_t> done) override;
  // Returns an error once the driver has given up on the store. This method
  // does not call KeyValueStore::CheckStoreMedium, because only the store's
  // thread may use the store.
  absl::Status CheckMedium() const override;

 private:
  absl::Status MayRead(const std::string& group, uint64_t seen) override;
  absl::StatusOr<ShardStamp> NextStamp(const std::string& group) override;
  absl::Status Admit(const ShardStamp& stamp) override;
  void NoteWrite(const std::string& group, const std::string& node,
                 const absl::Status& result) override;
  absl::Duration TurnTime() override { return thread_->Now() - context_.now; }
  void Warn(std::string name, std::string message) override;

  void Post(Executor::Task job, size_t bytes = 0);
  Executor::Task WhileOpen(void (StoreDriver::*step)());
  void RunJobs();
  void NoteHandlerTime();
  void SendLetters();
  void Write();
  void EndTurn();
  void OnTimer();
  void OnReadTimer();

  void TryWrite();
  bool IsMediumIntact();
  void CountFailure(const absl::Status& error, bool is_disk_full);
  void GiveUp(absl::Status why);
  ReplicatedStatus StatusWithoutFailedReads() const;

  Executor* const thread_;
  internal::SimulatedProcess* simulated_ = nullptr;
  const Output send_;
  const Log warn_;
  std::atomic<ShardNode*> node_{nullptr};
  internal::CallGate turns_;
  std::atomic<bool> has_given_up_{false};
  // `final_error_` needs no mutex: it is written once, before `has_given_up_`
  // is set.
  absl::Status final_error_;

  // Only the store's thread uses the following members.
  Context context_;
  CopySet copies_{&context_};
  LocalRegisters registers_{&context_};
  MonotonicTime rewrite_at_ = MonotonicTime::InfinitePast();
  absl::Duration failed_for_;
  // The time of the latest failed write.
  MonotonicTime failed_at_;
  bool has_timer_ = false;
  bool has_read_timer_ = false;
  uint64_t syncs_ = 0;

  mutable internal::Mutex mu_;
  std::vector<Executor::Task> jobs_ ABSL_GUARDED_BY(mu_);
  size_t job_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<MonotonicTime> turn_began_ ABSL_GUARDED_BY(mu_);
  ReplicatedStatus status_ ABSL_GUARDED_BY(mu_);
  absl::Status health_of_reads_ ABSL_GUARDED_BY(mu_);
  std::optional<internal::Problem> problem_of_reads_ ABSL_GUARDED_BY(mu_);
  RestartedTransfers transfers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_STORE_DRIVER_H_
