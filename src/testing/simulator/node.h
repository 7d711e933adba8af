// SPDX-License-Identifier: Apache-2.0
//
// Node: one machine, the implementation of SimHost. Process: one run of the
// program on a node, with its ports.
//
//   Node  (clock, disks, up or down) 1 ----- n Process  (ports, pending work)
//
// A process ends in two steps. Die() disables its ports at once. Reap()
// destroys its pending work and then the program; it is deferred while the
// program is on the stack.

#ifndef TRIVET_SRC_TESTING_SIMULATOR_NODE_H_
#define TRIVET_SRC_TESTING_SIMULATOR_NODE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/simulated_process.h"
#include "src/testing/simulator/dice.h"
#include "src/testing/simulator/event_queue.h"
#include "src/testing/simulator/local_store.h"
#include "src/testing/simulator/log_file.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LocalLog;
class Process;
class SharedLog;
class World;

// A host's clock, with its own origin and rate. Uses only integers, so that all
// platforms agree.
class SimClock {
 public:
  SimClock() = default;
  SimClock(int64_t world_origin, int64_t own_origin, int64_t fast_ppb)
      : world_origin_(world_origin),
        own_origin_(own_origin),
        fast_ppb_(fast_ppb) {}

  MonotonicTime At(int64_t world_time) const;

  // The first world time at which this clock shows `own_time` or later.
  // INT64_MAX: never.
  int64_t WorldTime(MonotonicTime own_time) const;

  // When the host was powered on.
  int64_t world_origin() const { return world_origin_; }

 private:
  int64_t Elapsed(int64_t world_time) const;

  int64_t world_origin_ = 0;
  int64_t own_origin_ = 0;
  int64_t fast_ppb_ = 0;  // Parts per billion faster than the world.
};

class Node {
 public:
  Node(World* world, std::string name, testing::SimHost::Boot boot);
  ~Node();

  World* world() const { return world_; }
  std::string_view name() const { return name_; }
  uint64_t hash() const { return hash_; }
  void set_host(testing::SimHost* host) { host_ = host; }

  // The latest process, which is dead if the node is down.
  Process* process() const { return processes_.back().get(); }
  bool HasProgram() const { return boot_ != nullptr; }
  uint64_t starts() const { return starts_; }
  const SimClock& clock() const { return clock_; }

  void Start();
  void Stop(bool power_loss, bool by_chance);
  void Pause(int64_t span);
  int64_t paused_until() const { return paused_until_; }

  // Events are queued while the host is paused or earlier events are queued, so
  // that they keep their order.
  bool MustWait() const;
  bool HasWaiting() const { return !waiting_.empty(); }
  bool Enqueue(SimEvent event);  // True if the queue was empty.
  std::optional<SimEvent> TakeWaiting();
  void DropWaiting() { std::deque<SimEvent>().swap(waiting_); }

  // Like Pause, but incoming envelopes and replies are dropped.
  void Suspend(int64_t span);
  bool IsAsleep() const;

  // The time spent so far in the current suspend. A timer that is due `now`
  // fires that long after the host resumes.
  int64_t SleptAt(int64_t now) const {
    return now < asleep_until_ ? now - asleep_since_ : 0;
  }

  // For `span`, each event is followed by a random delay.
  void SlowDown(int64_t span);
  int64_t slow_until() const { return slow_until_; }
  void DelayNextEvent(uint64_t event);

  // Stops the node permanently.
  void Lose();
  bool IsLost() const { return lost_; }

  // `on_stop` runs when the process ends, before the program is destroyed.
  void OnStop(absl::AnyInvocable<void(bool power_loss)> on_stop) {
    on_stop_ = std::move(on_stop);
  }

  // May inject a crash. Returns whether the process is still alive.
  bool PassCrashPoint(bool in_append = false);

  LocalFile* File(std::string_view name) { return &files_[std::string(name)]; }
  StoreFile* FileOfStore(std::string_view name) {
    return &store_files_[std::string(name)];
  }

  // Returns how long a sync of `file` takes. `about` is the hash of that file.
  int64_t SyncTime(std::string_view file, uint64_t about, uint64_t ordinal);

  // Ordinals for this node's next random decisions.
  uint64_t next_timer() { return timers_++; }
  uint64_t next_draw() { return draws_++; }
  uint64_t NextOrdinal(uint64_t about) { return ordinals_[about]++; }

 private:
  void LosePower();
  void SetClock();

  World* const world_;
  const std::string name_;
  const uint64_t hash_;
  testing::SimHost::Boot boot_;
  testing::SimHost* host_ = nullptr;

  SimClock clock_;
  std::vector<std::unique_ptr<Process>> processes_;
  std::map<std::string, LocalFile, std::less<>> files_;
  std::map<std::string, StoreFile, std::less<>> store_files_;
  absl::AnyInvocable<void(bool power_loss)> on_stop_;
  std::deque<SimEvent> waiting_;
  int64_t paused_until_ = 0;
  int64_t asleep_since_ = 0;
  int64_t asleep_until_ = 0;
  int64_t slow_until_ = 0;
  bool lost_ = false;
  uint64_t starts_ = 0;
  uint64_t stops_ = 0;
  uint64_t power_cycles_ = 0;
  uint64_t crash_points_ = 0;
  uint64_t started_at_point_ = 0;  // crash_points_ at the latest start.
  uint64_t timers_ = 0;
  uint64_t draws_ = 0;
  std::map<uint64_t, uint64_t> ordinals_;  // For stores and custom faults.
};

class Process final : public SimulatedProcess {
 public:
  using Receiver = absl::AnyInvocable<void(Envelope)>;
  using CallDone = absl::AnyInvocable<void(absl::Status) &&>;

  explicit Process(Node* node);
  ~Process() override;

  Node* node() const { return node_; }
  World* world() const { return node_->world(); }
  bool alive() const { return alive_; }

  // Runs `task` in this process, which may die during it.
  void Run(Executor::Task task);
  bool OnStack() const { return depth_ > 0; }

  // Simulated time cannot pass inside a task, so a task that takes time pauses
  // its own host instead. The clocks of the executors from NewExecutor then
  // show the end of that pause, so that code with a time limit sees how long
  // its handler has run.
  void SetBusyUntil(int64_t time) { busy_until_ = time; }

  // Keeps `program` alive until Reap().
  void Hold(std::shared_ptr<void> program) { program_ = std::move(program); }

  void Die();

  Executor* executor();
  Transport* transport();
  VersionedStore* versioned_store();
  LogStore* Log(std::string_view file);
  LogStore* SharedLogNamed(std::string_view name);
  embed::KeyValueStore* Store(std::string_view name);
  bool HasPort(const void* port);

  std::unique_ptr<Executor> NewExecutor() override;
  absl::Duration DrawSyncTime() override;
  bool HasCrashed() const override { return !alive_; }

  void OnReceive(std::string role, Receiver receive);
  bool Serves(std::string_view role) const;
  void Receive(Envelope envelope);

  void Call(std::string_view service,
            absl::AnyInvocable<void(Executor::Task reply) &&> act,
            CallDone done, std::optional<absl::Duration> timeout);

 private:
  class ExecutorPort;
  class TransportPort;
  class StorePort;

  void Reap();
  void SendReply(Node* service, uint64_t call, uint64_t ordinal);
  void FinishCall(uint64_t call, absl::Status status);

  Node* const node_;
  bool alive_ = true;
  bool reaped_ = false;
  int depth_ = 0;
  std::shared_ptr<void> program_;
  int64_t busy_until_ = 0;
  const std::unique_ptr<ExecutorPort> executor_;
  const std::unique_ptr<ExecutorPort> for_own_threads_;
  const std::unique_ptr<TransportPort> transport_;
  const std::unique_ptr<StorePort> store_;
  std::map<std::string, std::unique_ptr<LocalLog>, std::less<>> logs_;
  std::map<std::string, std::unique_ptr<SharedLog>, std::less<>> shared_logs_;
  std::map<std::string_view, LocalStore> local_stores_;
  std::map<std::string, std::shared_ptr<Receiver>, std::less<>> receivers_;
  std::map<uint64_t, CallDone> calls_;  // Awaiting a reply.
  uint64_t next_call_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_SIMULATOR_NODE_H_
