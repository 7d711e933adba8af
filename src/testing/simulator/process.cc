// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/testing/simulator/dice.h"
#include "src/testing/simulator/local_log.h"
#include "src/testing/simulator/node.h"
#include "src/testing/simulator/scoped_executor.h"
#include "src/testing/simulator/shared_log.h"
#include "src/testing/simulator/trace.h"
#include "src/testing/simulator/world.h"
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

class Process::ExecutorPort : public Executor {
 public:
  // The clock never shows a time before `*earliest`, if that is not null.
  explicit ExecutorPort(Process* process, const int64_t* earliest = nullptr)
      : process_(process),
        clock_(process->node()->clock()),
        earliest_(earliest) {}

  MonotonicTime Now() const override {
    const int64_t now = process_->world()->now();
    return clock_.At(earliest_ == nullptr ? now : std::max(now, *earliest_));
  }
  void Post(Task task) override { Add(0, std::move(task)); }
  void PostAt(MonotonicTime when, Task task) override {
    const int64_t at = clock_.WorldTime(when);
    if (at == INT64_MAX) return;  // Never.
    const World* const world = process_->world();
    Node* const node = process_->node();
    const int64_t late = world->dice().UpTo(
        absl::ToInt64Nanoseconds(world->faults().timer_late_max),
        Chance::kTimerLate, node->hash(), node->next_timer());
    Add(at + late, std::move(task), /*is_timer=*/true);
  }
  bool MayBlock() const override { return false; }
  std::string ClockName() const override {
    return std::to_string(process_->node()->hash()) + "/" +
           std::to_string(clock_.world_origin());
  }

 private:
  void Add(int64_t at, Task task, bool is_timer = false) {
    if (!process_->alive()) return;
    process_->world()->AtProcess(at, process_, std::move(task), is_timer);
  }

  Process* const process_;
  const SimClock clock_;
  const int64_t* const earliest_;
};

class Process::TransportPort : public Transport {
 public:
  explicit TransportPort(Process* process) : process_(process) {}

  void Send(Envelope envelope) override {
    if (!process_->alive() || !process_->node()->PassCrashPoint()) return;
    process_->world()->Send(process_, std::move(envelope));
  }

 private:
  Process* const process_;
};

class Process::StorePort : public VersionedStore {
 public:
  explicit StorePort(Process* process) : process_(process) {}

  void Get(std::string key, Done<VersionedValue> done) override {
    Request<VersionedValue>(
        [this, key = std::move(key)]() -> absl::StatusOr<VersionedValue> {
          World* const world = process_->world();
          World::Register& found = world->RegisterOf(key);
          const std::string_view source = world->Intern(key);
          const bool stale =
              world->Strikes(Chance::kStaleRead, world->faults().stale_read,
                             NameHash(key), found.reads++, source);
          return stale ? found.before : found.now;
        },
        std::move(done));
  }

  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override {
    Request<uint64_t>(
        [world = process_->world(), key = std::move(key), expected_version,
         value = std::move(value)]() -> absl::StatusOr<uint64_t> {
          World::Register& found = world->RegisterOf(key);
          VersionedValue& now = found.now;
          if (now.version != expected_version) {
            return absl::AbortedError(absl::StrCat(
                "the version is ", now.version, ", not ", expected_version));
          }
          found.before = now;
          now.value = value;
          return ++now.version;
        },
        std::move(done));
  }

 private:
  template <typename T>
  void Request(absl::AnyInvocable<absl::StatusOr<T>()> act, Done<T> done) {
    const auto result = std::make_shared<absl::StatusOr<T>>();
    process_->Call(
        testing::SimHost::kWorld,
        [result, act = std::move(act)](Executor::Task reply) mutable {
          *result = act();
          std::move(reply)();
        },
        [result, done = std::move(done)](const absl::Status& status) mutable {
          if (!status.ok()) *result = status;
          std::move(done)(*std::move(result));
        },
        std::nullopt);
  }

  Process* const process_;
};

Process::Process(Node* node)
    : node_(node),
      executor_(std::make_unique<ExecutorPort>(this)),
      for_own_threads_(std::make_unique<ExecutorPort>(this, &busy_until_)),
      transport_(std::make_unique<TransportPort>(this)),
      store_(std::make_unique<StorePort>(this)) {}

Process::~Process() = default;

void Process::Run(Executor::Task task) {
  Process* const before = std::exchange(world()->running_, this);
  ++depth_;
  std::move(task)();
  task = nullptr;  // Destroy the captures inside this process.
  --depth_;
  if (!alive_ && depth_ == 0) Reap();
  world()->running_ = before;
}

void Process::Die() {
  alive_ = false;
  if (depth_ == 0) Reap();
}

// Destroys pending work first, because it may refer to parts of the program.
void Process::Reap() {
  if (std::exchange(reaped_, true)) return;
  Process* const before = std::exchange(world()->running_, this);
  ++depth_;
  world()->TakeTasksOf(this).clear();
  node_->DropWaiting();
  calls_.clear();
  for (auto& [name, log] : logs_) log->Drop();
  for (auto& [name, log] : shared_logs_) log->Drop();
  program_.reset();
  receivers_.clear();
  --depth_;
  world()->running_ = before;
}

Executor* Process::executor() { return executor_.get(); }
Transport* Process::transport() { return transport_.get(); }
VersionedStore* Process::versioned_store() { return store_.get(); }

LogStore* Process::Log(std::string_view file) {
  std::unique_ptr<LocalLog>& log = logs_[std::string(file)];
  if (log == nullptr) {
    log = std::make_unique<LocalLog>(this, world()->Intern(file),
                                     node_->File(file));
  }
  return log.get();
}

LogStore* Process::SharedLogNamed(std::string_view name) {
  std::unique_ptr<SharedLog>& log = shared_logs_[std::string(name)];
  if (log == nullptr) {
    log = std::make_unique<SharedLog>(this, world()->Intern(name),
                                      world()->SharedLogFile(name));
  }
  return log.get();
}

embed::KeyValueStore* Process::Store(std::string_view name) {
  // The prefix keeps a store's faults apart from those of a log of that name.
  const std::string_view file = world()->Intern("store:" + std::string(name));
  return &local_stores_.try_emplace(file, this, file, node_->FileOfStore(file))
              .first->second;
}

bool Process::HasPort(const void* port) {
  for (const auto& [name, store] : local_stores_) {
    if (port == static_cast<const embed::KeyValueStore*>(&store)) return true;
  }
  return port == executor();
}

std::unique_ptr<Executor> Process::NewExecutor() {
  return std::make_unique<ScopedExecutor>(for_own_threads_.get());
}

absl::Duration Process::DrawSyncTime() {
  const uint64_t about = node_->hash();
  return absl::Nanoseconds(
      node_->SyncTime({}, about, node_->NextOrdinal(about)));
}

void Process::OnReceive(std::string role, Receiver receive) {
  if (!alive_) return;
  if (receive == nullptr) {
    receivers_.erase(role);
    return;
  }
  world()->RegisterRole(role, node_);
  receivers_[std::move(role)] = std::make_shared<Receiver>(std::move(receive));
}

bool Process::Serves(std::string_view role) const {
  return alive_ && receivers_.find(role) != receivers_.end();
}

void Process::Receive(Envelope envelope) {
  const auto found = receivers_.find(envelope.to);
  if (found == receivers_.end()) return;
  // Hold a reference, because the receiver may replace itself.
  const std::shared_ptr<Receiver> receiver = found->second;
  (*receiver)(std::move(envelope));
}

void Process::Call(std::string_view service_name,
                   absl::AnyInvocable<void(Executor::Task reply) &&> act,
                   CallDone done, std::optional<absl::Duration> timeout) {
  if (!alive_ || !node_->PassCrashPoint()) return;
  Node* const service = world()->Find(service_name);
  TRIVET_INVARIANT(service != nullptr,
                   "SimHost::Call requires an added host or kWorld");
  const uint64_t call = next_call_++;
  calls_.emplace(call, std::move(done));
  const absl::Duration limit = timeout.value_or(world()->faults().call_timeout);
  if (limit != absl::InfiniteDuration()) {
    world()->AtProcess(world()->After(limit), this, [this, call] {
      FinishCall(call, absl::UnavailableError("no answer"));
    });
  }

  Link& link = world()->LinkBetween(*node_, *service);
  const uint64_t ordinal = link.calls++;
  world()->trace().Add(world()->now(), TraceKind::kRequest, link.from, link.to,
                       ordinal, 0);
  if (world()->IsCut(link) ||
      world()->Strikes(Chance::kRequestLoss, world()->faults().request_loss,
                       link.hash, ordinal, link.from, link.to)) {
    return;
  }
  world()->At(
      world()->now() + world()->Delay(Chance::kRequestDelay, link, ordinal),
      [this, service, call, ordinal, &link, act = std::move(act)]() mutable {
        if (world()->IsCut(link)) return;
        world()->AtNode(
            world()->now(), service,
            [this, service, call, ordinal, act = std::move(act)]() mutable {
              std::move(act)([this, service, call, ordinal] {
                SendReply(service, call, ordinal);
              });
            });
      });
}

void Process::SendReply(Node* service, uint64_t call, uint64_t ordinal) {
  const Link& link = world()->LinkBetween(*service, *node_);
  if (world()->IsCut(link) ||
      world()->Strikes(Chance::kReplyLoss, world()->faults().reply_loss,
                       link.hash, ordinal, link.from, link.to)) {
    return;
  }
  world()->At(
      world()->now() + world()->Delay(Chance::kReplyDelay, link, ordinal),
      [this, call, ordinal, &link] {
        if (world()->IsCut(link) || !alive_ || node_->IsAsleep()) return;
        world()->AtProcess(world()->now(), this, [this, call, ordinal, &link] {
          world()->trace().Add(world()->now(), TraceKind::kReply, link.from,
                               link.to, ordinal, 0);
          FinishCall(call, absl::OkStatus());
        });
      });
}

void Process::FinishCall(uint64_t call, absl::Status status) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  CallDone done = std::move(found->second);
  calls_.erase(found);
  std::move(done)(std::move(status));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
