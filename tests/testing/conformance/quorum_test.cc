// SPDX-License-Identifier: Apache-2.0
//
// A quorum conforms: over members in memory, also when one of three is dead,
// and over members on other hosts.

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/flaky_backend.h"
#include "tests/support/manual_executor.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/sim_lock_backend.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace quorum_test {
namespace {

using testing::FaultOptions;
using testing::LockBackendSubject;
using testing::LockBackendSuite;
using testing::Pace;
using testing::SimHost;
using testing::SimLockBackend;
using testing::Simulation;

// Three members in memory, the last of which meets this fate at every call.
class QuorumInMemory final : public LockBackendSubject {
 public:
  explicit QuorumInMemory(Fate of_last) {
    last_.fate = [of_last](FlakyBackend::Op) { return of_last; };
    backend_ =
        *QuorumLockBackend::Create(&executor_, {&first_, &second_, &last_});
  }

  LockBackend* backend() override { return backend_.get(); }
  Pace pace() const override { return pace_; }
  MonotonicTime Now() const override { return executor_.Now(); }
  bool Destroy() override {
    backend_.reset();
    return true;
  }

 private:
  ManualExecutor executor_;
  MemoryLockBackend first_{&executor_};
  MemoryLockBackend second_{&executor_};
  MemoryLockBackend behind_{&executor_};
  FlakyBackend last_{&behind_};
  std::unique_ptr<QuorumLockBackend> backend_;
  const Pace pace_{[this](absl::Duration span) { executor_.AdvanceBy(span); }};
};

TRIVET_TEST_CONFORMANCE(QuorumLockBackend, LockBackendSuite, [] {
  return std::make_unique<QuorumInMemory>(Fate::kAnswer);
});
TRIVET_TEST_CONFORMANCE(QuorumWhereOneFails, LockBackendSuite, [] {
  return std::make_unique<QuorumInMemory>(Fate::kLoseRequest);
});
TRIVET_TEST_CONFORMANCE(QuorumWhereOneIsSilent, LockBackendSuite, [] {
  return std::make_unique<QuorumInMemory>(Fate::kHoldRequest);
});
TRIVET_TEST_CONFORMANCE(QuorumWhereOneActsAndIsNotHeard, LockBackendSuite, [] {
  return std::make_unique<QuorumInMemory>(Fate::kHoldReply);
});

FaultOptions FarAway() {
  FaultOptions faults;
  faults.delay_max = absl::Milliseconds(100);
  faults.delay_tail = 0.3;
  faults.delay_tail_max = absl::Milliseconds(400);
  faults.call_timeout = absl::Seconds(10);
  return faults;
}

// Members on hosts of their own, which calls reach late and in any order. As
// many as can be spared are gone.
class QuorumFarAway final : public LockBackendSubject {
 public:
  explicit QuorumFarAway(size_t count) {
    std::vector<LockBackend*> members;
    for (size_t i = 0; i < count; ++i) {
      const std::string name = absl::StrCat("locks-", i);
      SimHost& server = sim_.AddHost(name);
      leases_.push_back(std::make_unique<MemoryLockBackend>(server.executor()));
      members_.push_back(
          std::make_unique<SimLockBackend>(&host_, name, leases_.back().get()));
      members.push_back(members_.back().get());
      if (i < (count - 1) / 2) server.Lose();
    }
    backend_ = *QuorumLockBackend::Create(host_.executor(), std::move(members));
  }
  ~QuorumFarAway() override {
    backend_.reset();
    members_.clear();
  }

  LockBackend* backend() override { return backend_.get(); }
  Pace pace() const override { return pace_; }
  MonotonicTime Now() const override { return host_.executor()->Now(); }
  bool Destroy() override {
    backend_.reset();
    return true;
  }

 private:
  Simulation sim_{1, FarAway()};
  SimHost& host_ = sim_.AddHost("host");
  std::vector<std::unique_ptr<MemoryLockBackend>> leases_;
  std::vector<std::unique_ptr<SimLockBackend>> members_;
  std::unique_ptr<QuorumLockBackend> backend_;
  const Pace pace_{[this](absl::Duration span) { sim_.RunFor(span); }};
};

TRIVET_TEST_CONFORMANCE(QuorumFarAway, LockBackendSuite,
                        [] { return std::make_unique<QuorumFarAway>(3); });
TRIVET_TEST_CONFORMANCE(QuorumOfFiveFarAway, LockBackendSuite,
                        [] { return std::make_unique<QuorumFarAway>(5); });

}  // namespace
}  // namespace quorum_test
}  // namespace trivet
