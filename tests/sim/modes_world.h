// SPDX-License-Identifier: Apache-2.0
//
// ModesWorld: the store, the clients and the faults of a history of shared
// locks or of once-per-period jobs. A scenario derives from it.

#ifndef TRIVET_TESTS_SIM_MODES_WORLD_H_
#define TRIVET_TESTS_SIM_MODES_WORLD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/sim/history.h"
#include "tests/sim/lock_world.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"

namespace trivet {

namespace sim {

class ModesWorld {
 public:
  // One run of a client's program.
  struct Process {
    ~Process() {
      is_ending = true;
      lease = nullptr;
      state = nullptr;
      client = nullptr;  // It runs the remaining callbacks.
    }
    void After(absl::Duration delay, Executor::Task task) const {
      host->executor()->PostAt(host->executor()->Now() + delay,
                               std::move(task));
    }

    testing::SimHost* host = nullptr;
    bool is_ending = false;
    std::unique_ptr<LockBackend> backend;
    std::unique_ptr<LockBackend> wrapper;  // Around `backend`, or null.
    std::unique_ptr<LockClient> client;
    std::shared_ptr<Lease> lease;
    std::shared_ptr<void> state;  // Whatever else the scenario needs.
  };

  virtual ~ModesWorld() = default;

  // Runs with faults, and then until each client has had a turn without any.
  History Run();

 protected:
  explicit ModesWorld(const HistoryOptions& options);

  // Makes one call, and ends with Rest.
  virtual void Contend(Process* process) = 0;
  virtual void CheckAfterEvent() {}
  // May set the wrapper of a process that is starting.
  virtual void WrapBackend(Process* /*process*/) {}

  // Releases the lease, and contends again later.
  void Rest(Process* process);
  void HadTurn(const Process& process);

  // Returns false if the process is ending. Reports an unexpected code.
  bool GoesOn(const Process& process, const absl::Status& status);

  uint64_t Draw(std::string_view what, uint64_t among);
  absl::Duration UpTo(absl::Duration most);
  absl::Duration DrawTimeout();

  const LockPlan& plan() const { return plan_; }
  bool is_calm() const { return is_calm_; }
  testing::Violations& violations() { return violations_; }
  testing::Simulation& sim() { return sim_; }

 private:
  std::shared_ptr<Process> Boot(testing::SimHost& host);

  const LockPlan plan_;
  testing::Violations violations_;
  std::map<std::string, uint64_t> draws_;
  std::map<std::string, uint64_t> turns_;  // By client, since the calm.
  uint64_t all_turns_ = 0;
  bool is_calm_ = false;
  testing::Simulation sim_;
  std::unique_ptr<MemoryLockBackend> service_;
};

}  // namespace sim

}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_MODES_WORLD_H_
