// SPDX-License-Identifier: Apache-2.0
//
// A LockClient and the store in memory keep nothing for past leases.

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/age/aging.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet::age::lock_age_test {
namespace {

constexpr absl::Duration kRetention = absl::Minutes(1);
constexpr absl::Duration kTimeout = absl::Seconds(10);
constexpr int kRequests = 6000;

struct LockAgeTest : ::testing::Test {
  void TearDown() override { sim.EndAllProcesses(); }

  void OpenClient(LockBackend* backend, const std::string& owner) {
    client = LockClient::Create(host.executor(), backend, owner, {}).value();
  }

  // Takes and releases `name`, in a way that depends on `number`.
  void Cycle(int number, const std::string& name, const Done& done) const {
    const auto release = [done](auto granted) {
      if (!granted.ok()) return done(granted.status());
      granted->ReleaseAsync(done);
    };
    if (number % 3 == 0) {
      client->LockAsync(name, kTimeout, release);
    } else if (number % 3 == 1) {
      LockAllAsync(client.get(), {name, name + "-2"}, kTimeout, release);
    } else {
      client->LockSharedAsync(name + "#shared", kTimeout, release, 4);
    }
  }

  void ExpectLevelCostsOfFewNames() {
    const auto start = [this](int number, const Done& done) {
      Cycle(number, absl::StrCat("order-", number % 10), done);
    };
    ExpectLevelCosts(&sim, {kRetention, kRequests, start});
  }

  testing::Simulation sim{1};
  testing::SimHost& host = AddHost(&sim, "host");
  MemoryLockBackend memory{host.executor()};
  CasLockBackend registers{host.executor(), host.versioned_store()};
  std::unique_ptr<LockClient> client;
};

TEST_F(LockAgeTest, InMemory) {
  OpenClient(&memory, "owner");
  ExpectLevelCostsOfFewNames();
}

TEST_F(LockAgeTest, OnRegisters) {
  OpenClient(&registers, "owner");
  ExpectLevelCostsOfFewNames();
}

TEST_F(LockAgeTest, OneLockIsNeverReleased) {
  OpenClient(&memory, "owner");
  std::optional<Lease> held;
  client->LockAsync("stuck", kTimeout, [&](absl::StatusOr<Lease> lease) {
    held = std::move(lease).value();
  });
  sim.RunFor(absl::Seconds(1));
  const auto start = [this](int /*number*/, const Done& done) {
    client->LockAsync("stuck", kTimeout,
                      [done](const absl::StatusOr<Lease>& lease) {
                        done(absl::IsDeadlineExceeded(lease.status())
                                 ? absl::OkStatus()
                                 : absl::InternalError("it did not time out"));
                      });
  };
  ExpectLevelCosts(&sim, {kRetention, kRequests, start});
}

TEST_F(LockAgeTest, NamesAndClientsKeepChanging) {
  const auto start = [this](int number, const Done& done) {
    if (number % 100 == 0) OpenClient(&memory, absl::StrCat("owner", number));
    Cycle(number, absl::StrCat("order-", number), done);
  };
  ExpectLevelCosts(&sim, {kRetention, kRequests, start});
}

}  // namespace
}  // namespace trivet::age::lock_age_test
