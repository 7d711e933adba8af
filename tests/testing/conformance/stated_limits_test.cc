// SPDX-License-Identifier: Apache-2.0
//
// With the largest inputs that trivet accepts, its adapters get nothing beyond
// the limits that their headers state.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/mutex.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/own_adapters.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/host/transport_wrapper.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace stated_limits_test {
namespace {

// The size of the longest string so far. Thread-safe.
class Longest {
 public:
  void Note(const std::string& text) {
    const internal::MutexLock lock(&mu_);
    size_ = std::max(size_, text.size());
  }
  size_t size() const {
    const internal::MutexLock lock(&mu_);
    return size_;
  }

 private:
  mutable internal::Mutex mu_;
  size_t size_ = 0;
};

struct MeasuredRegisters : internal::MemoryRegisters {
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    keys.Note(key);
    values.Note(value);
    MemoryRegisters::CompareAndSet(key, expected, value, std::move(done));
  }

  Longest keys;
  Longest values;
};

struct MeasuredLeases : LockBackendWrapper {
  using LockBackendWrapper::LockBackendWrapper;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    EXPECT_TRUE(std::all_of(key.lease_id.begin(), key.lease_id.end(),
                            absl::ascii_isgraph));
    ids.Note(key.lease_id);
    owners.Note(key.owner);
    LockBackendWrapper::Acquire(key, ttl, deadline, std::move(done));
  }
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl, AcquireIntent,
                         MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override {
    Acquire(key, ttl, deadline, std::move(done));
  }

  Longest ids;
  Longest owners;
};

TEST(StatedLimits, HoldForLocks) {
  const auto executor = ThreadExecutor::Create().value();
  MeasuredRegisters registers;
  CasLockBackend backend(executor.get(), &registers);
  MeasuredLeases leases(&backend);
  const std::string owner(LeaseKey::kOwnerBytesMax, '\xff');
  EXPECT_FALSE(
      LockClient::Create(executor.get(), &leases, owner + "x", {}).ok());
  const auto locks =
      LockClient::Create(executor.get(), &leases, owner, {}).value();

  const absl::Duration timeout = absl::Minutes(1);
  const std::string name(backend.Traits().lock_name_max, '\xff');
  EXPECT_EQ(locks->Lock(name, timeout).value().Release(), absl::OkStatus());
  EXPECT_EQ(locks->LockShared("a#shared", timeout).value().Release(),
            absl::OkStatus());
  OnceOptions until_success;
  until_success.until_success = true;
  std::optional<Lease> run =
      locks->LockOncePer("job", absl::Hours(1), timeout, until_success).value();
  if (!run.has_value()) FAIL() << "the job has not run yet";
  EXPECT_EQ(run->MarkFailed(std::string(10'000, '\xff')), absl::OkStatus());

  EXPECT_EQ(registers.keys.size(), VersionedValue::kKeyBytesMax);
  EXPECT_LE(registers.values.size(), VersionedValue::kLockValueBytesMax);
  EXPECT_GT(leases.ids.size(), 64U);
  EXPECT_LE(leases.ids.size(), LeaseKey::kLeaseIdBytesMax);
  EXPECT_EQ(leases.owners.size(), LeaseKey::kOwnerBytesMax);
}

struct MeasuredNetwork : TransportWrapper {
  using TransportWrapper::TransportWrapper;
  void Send(Envelope envelope) override {
    names.Note(envelope.from);
    names.Note(envelope.to);
    payloads.Note(envelope.payload);
    TransportWrapper::Send(std::move(envelope));
  }

  Longest names;
  Longest payloads;
};

struct MeasuredLog : MemoryLogStore {
  void Append(Epoch epoch, std::vector<std::string> all, Durability durability,
              AppendDone done) override {
    for (const std::string& record : all) sizes.Note(record);
    MemoryLogStore::Append(epoch, std::move(all), durability, std::move(done));
  }

  Longest sizes;
};

// Its result is empty, so that the work may have the largest size.
struct MeasuredResource : OneRow {
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   Done<Vote> done) override {
    coordinators.Note(id.coordinator);
    request.work.clear();
    OneRow::PrepareOnce(id, std::move(request), std::move(done));
  }

  Longest coordinators;
};

TEST(StatedLimits, HoldForTransactions) {
  const auto executor = ThreadExecutor::Create().value();
  InProcessTransport roles(executor.get());
  MeasuredNetwork network(&roles);
  MeasuredLog decisions;
  MeasuredLog votes;
  MeasuredResource resource;
  const std::string desk(479, 'c');
  const std::string bank(Envelope::kNameBytesMax, 'p');
  EXPECT_FALSE(
      Coordinator::Open(executor.get(), &network, &decisions, desk + "c", {})
          .ok());
  const auto coordinator =
      Coordinator::Open(executor.get(), &network, &decisions, desk, {}).value();
  const auto participant =
      Participant::Open(executor.get(), &network, &votes, &resource, bank, {})
          .value();
  roles.Register(desk,
                 [&](Envelope got) { coordinator->Receive(std::move(got)); });
  roles.Register(bank,
                 [&](Envelope got) { participant->Receive(std::move(got)); });

  CommitOptions options;
  options.prepare_timeout = absl::Minutes(1);
  options.trace.assign(CommitOptions::kTraceBytesMax, 't');
  const std::string key(CommitOptions::kKeyBytesMax, 'k');
  const std::string work(CoordinatorOptions().max_work_bytes, 'w');
  EXPECT_EQ(coordinator->Commit(key, {{bank, work}}, absl::Minutes(2), options)
                .status(),
            absl::OkStatus());
  roles.Unregister(desk);
  roles.Unregister(bank);

  EXPECT_EQ(network.names.size(), Envelope::kNameBytesMax);
  EXPECT_GT(network.payloads.size(), work.size());
  EXPECT_LE(network.payloads.size(), Envelope::kPayloadBytesMax);
  EXPECT_LE(votes.sizes.size(), work.size() + 1024);
  EXPECT_EQ(resource.coordinators.size(), TxnId::kCoordinatorBytesMax);
}

}  // namespace
}  // namespace stated_limits_test
}  // namespace trivet
