// SPDX-License-Identifier: Apache-2.0
//
// The stop that src/manual/extend/own-adapters.md shows for a server with one
// event loop.

#include <sys/poll.h>

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/own_adapters.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/store/blocking_store.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace {

struct Registers {
  std::mutex mutex;
  std::map<std::string, VersionedValue> values;
};

class RegisterStore final : public BlockingStore {
 public:
  explicit RegisterStore(Registers* registers) : registers_(registers) {}

  absl::StatusOr<VersionedValue> Get(const std::string& key) override {
    const std::scoped_lock lock(registers_->mutex);
    return registers_->values[key];
  }

  absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                         uint64_t expected_version,
                                         const std::string& value) override {
    const std::scoped_lock lock(registers_->mutex);
    VersionedValue& stored = registers_->values[key];
    if (stored.version != expected_version)
      return absl::AbortedError("another version");
    stored.value = value;
    return ++stored.version;
  }

 private:
  Registers* const registers_;
};

// One process's way to the locks. Its leases outlast the test.
struct Locker {
  Locker(Executor* executor, Registers* registers)
      : store(MakeVersionedStore(std::make_unique<RegisterStore>(registers))
                  .value()),
        backend(executor, store.get()) {
    LockClientOptions options;
    options.lease.ttl = absl::Hours(1);
    client = LockClient::Create(executor, &backend, "owner", options).value();
  }

  const std::unique_ptr<VersionedStore> store;
  CasLockBackend backend;
  std::unique_ptr<LockClient> client;
};

struct OneLoopTest : ::testing::Test {
  void RunLoopUntil(const bool& is_done) const {
    const auto deadline = loop->Now() + kPatience;
    while (!is_done && loop->Now() < deadline) {
      pollfd wake{loop->fd(), POLLIN, 0};
      poll(&wake, 1, /*timeout=*/100);
      loop->Poll();
    }
    EXPECT_TRUE(is_done);
  }

  // The test's thread is the loop's thread.
  const std::unique_ptr<embed::PolledExecutor> loop =
      embed::PolledExecutor::Create().value();
  Registers registers;
};

TEST_F(OneLoopTest, TheGuidesStopFinishesCommitsAndFreesTheLock) {
  Locker server(loop.get(), &registers);
  std::optional<Lease> lease;
  bool is_locked = false;
  server.client->LockAsync("leader", kPatience,
                           [&](absl::StatusOr<Lease> granted) {
                             lease = std::move(granted).value();
                             is_locked = true;
                           });
  RunLoopUntil(is_locked);
  if (!lease.has_value()) FAIL() << "the lock was not granted";

  InProcessTransport network(loop.get());
  MemoryLogStore row_log;
  OneRow row;
  const auto participant =
      Participant::Open(loop.get(), &network, &row_log, &row, "row", {})
          .value();
  network.Register(
      "row", [&](Envelope mail) { participant->Receive(std::move(mail)); });
  LoopLog log(loop.get());
  auto coordinator =
      Coordinator::Open(loop.get(), &network, &log, "desk", {}).value();
  network.Register("desk", [&](Envelope mail) {
    if (coordinator != nullptr) coordinator->Receive(std::move(mail));
  });
  CommitOptions options;
  options.prepare_timeout = kPatience;
  coordinator->CommitAsync(
      "key", {{"row", "work"}}, kPatience, [](const auto&) {}, options);

  // [stop]
  bool is_drained = false;
  coordinator->Drain([&] { is_drained = true; });
  RunLoopUntil(is_drained);  // Give up after a few seconds.
  coordinator.reset();

  bool is_released = false;
  lease->ReleaseAsync([&](const absl::Status&) { is_released = true; });
  RunLoopUntil(is_released);
  lease.reset();
  // [/stop]
  server.client.reset();

  // The server's loop never runs again.
  EXPECT_EQ(row.ResultOf("key"), "work");
  const auto executor = ThreadExecutor::Create().value();
  const Locker rival(executor.get(), &registers);
  EXPECT_EQ(rival.client->Lock("leader", kPatience).status(), absl::OkStatus());
}

}  // namespace
}  // namespace trivet
