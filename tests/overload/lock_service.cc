// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/lock_service.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/overload/service.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/host/versioned_store_wrapper.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/sim_lock_backend.h"

namespace trivet {
namespace overload {
namespace {

constexpr int kPermits = 4;
constexpr absl::Duration kHoldTime = absl::Milliseconds(10);

// Acts like a BlockingStore on one connection: each call takes a round trip,
// and a write also takes a sync.
class SerialStore : public VersionedStoreWrapper {
 public:
  explicit SerialStore(testing::SimHost* host)
      : VersionedStoreWrapper(host->versioned_store()),
        executor_(host->executor()) {}

  bool ServesOneCallAtATime() const override { return true; }

  void Get(std::string key, Done<VersionedValue> done) override {
    Enqueue([this, key, reply = std::move(done)]() mutable {
      target()->Get(key, ThenNext(std::move(reply), absl::ZeroDuration()));
    });
  }

  void CompareAndSet(std::string key, uint64_t version, std::string value,
                     Done<uint64_t> done) override {
    Enqueue([this, key, version, value, reply = std::move(done)]() mutable {
      target()->CompareAndSet(key, version, value,
                              ThenNext(std::move(reply), kMeanSync));
    });
  }

 private:
  void Enqueue(Executor::Task call) {
    queue_.push_back(std::move(call));
    if (!is_busy_) Next();
  }

  void Next() {
    is_busy_ = !queue_.empty();
    if (!is_busy_) return;
    Executor::Task call = std::move(queue_.front());
    queue_.pop_front();
    std::move(call)();
  }

  template <typename T>
  Done<T> ThenNext(absl::AnyInvocable<void(absl::StatusOr<T>) &&> done,
                   absl::Duration delay) {
    return [this, delay,
            later = std::move(done)](const absl::StatusOr<T>& result) mutable {
      executor_->PostAt(executor_->Now() + delay,
                        [this, result, reply = std::move(later)]() mutable {
                          std::move(reply)(result);
                          Next();
                        });
    };
  }

  Executor* const executor_;
  std::deque<Executor::Task> queue_;
  bool is_busy_ = false;
};

// A lock server that needs time for each request of a lock. It gets a quarter
// of a handler's time, so that 600 clients saturate it without making it seem
// to have failed.
class BusyServer : public LockBackendWrapper {
 public:
  BusyServer(LockBackend* locks, std::function<void()> take_time)
      : LockBackendWrapper(locks), take_time_(std::move(take_time)) {}

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    take_time_();
    LockBackendWrapper::Acquire(key, ttl, deadline, std::move(done));
  }

 private:
  const std::function<void()> take_time_;
};

class LockService : public Service {
 public:
  LockService(const Environment& env, LockStore store, LockCall method,
              Keys keys)
      : method_(method),
        keys_(keys),
        locks_(env.AddHost("server").executor()),
        server_(&locks_,
                env.WorkOn(env.sim->FindHost("server"), env.work / 4)) {
    for (int node = 0; node < kNodes; ++node) Open(env, store, node);
    env.sim->RunFor(kSettleTime);
  }

  void Start(const Call& call) override {
    Process& process = processes_[call.client % kNodes];
    LockClient& client = *process.client;
    const std::string name = NameFor(keys_, call);
    const auto hold = [&process, call](auto granted) {
      Hold(process, call, std::move(granted));
    };
    switch (method_) {
      case LockCall::kLock:
        client.LockAsync(name, call.timeout, hold);
        return;
      case LockCall::kTryLock:
        client.TryLockAsync(name, hold);
        return;
      case LockCall::kLockAll:
        LockAllAsync(&client, {name, NameFor(Keys::kSpread, call) + ".second"},
                     call.timeout, hold);
        return;
      case LockCall::kJob:
        client.LockOncePerAsync(call.key, absl::Hours(24), call.timeout, hold);
        return;
      case LockCall::kSemaphore:
        client.LockSharedAsync(name + "#shared", call.timeout, hold, kPermits);
        return;
    }
  }

  uint64_t LostLeases() const override {
    uint64_t lost = 0;
    for (const Process& process : processes_)
      lost += process.client->Counters().losses;
    return lost;
  }

  absl::Duration WaitMax(absl::Duration timeout) const override {
    if (method_ == LockCall::kSemaphore) return timeout + absl::Seconds(5);
    return std::max(timeout, LeaseOptions().request_timeout);
  }

 private:
  struct Process {
    Executor* executor = nullptr;
    std::optional<SerialStore> store;
    std::unique_ptr<LockBackend> backend;
    std::unique_ptr<LockClient> client;
    std::optional<Lease> standing;
  };

  void Open(const Environment& env, LockStore store, int node) {
    Process& process = processes_[node];
    testing::SimHost& host = env.AddHost(NodeName(node));
    process.executor = host.executor();
    VersionedStore* registers = host.versioned_store();
    if (store == LockStore::kSlowCas) registers = &process.store.emplace(&host);
    if (store == LockStore::kQueue) {
      process.backend =
          std::make_unique<testing::SimLockBackend>(&host, "server", &server_);
    } else {
      process.backend =
          std::make_unique<CasLockBackend>(host.executor(), registers);
    }
    LockClientOptions options;
    options.event_log = env.log;
    process.client = Require(LockClient::Create(
        host.executor(), process.backend.get(), NodeName(node), options));
    process.client->LockAsync(NodeName(node), absl::Seconds(10),
                              [&process](absl::StatusOr<Lease> lease) {
                                process.standing = Require(std::move(lease));
                              });
  }

  // `Leases` is Lease or LeaseSet.
  template <typename Leases>
  static void Hold(Process& process, const Call& call,
                   absl::StatusOr<Leases> granted) {
    if (!granted.ok()) return call.End(granted.status());
    call.answered(absl::OkStatus());
    process.executor->PostAt(
        process.executor->Now() + kHoldTime,
        [call, held = *std::move(granted)]() mutable {
          held.ReleaseAsync([call](const absl::Status&) { call.finished(); });
        });
  }

  static void Hold(Process& process, const Call& call,
                   absl::StatusOr<std::optional<Lease>> granted) {
    if (!granted.ok()) return call.End(granted.status());
    std::optional<Lease>& lease = *granted;
    if (!lease.has_value())
      return call.End(absl::AbortedError("another lease holds the lock"));
    Hold(process, call, absl::StatusOr<Lease>(*std::move(lease)));
  }

  const LockCall method_;
  const Keys keys_;
  MemoryLockBackend locks_;
  BusyServer server_;
  Process processes_[kNodes];
};

}  // namespace

std::unique_ptr<Service> NewLockService(const Environment& env, LockStore store,
                                        LockCall method, Keys keys) {
  return std::make_unique<LockService>(env, store, method, keys);
}

}  // namespace overload
}  // namespace trivet
