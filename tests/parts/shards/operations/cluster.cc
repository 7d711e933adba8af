// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/shards/operations/cluster.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
namespace operations {
namespace {

std::string KeyAt(size_t i) { return absl::StrCat("key-", i); }

// Passes calls on with another key.
class Renaming final : public VersionedStore {
 public:
  using Rename = std::function<std::string(const std::string&)>;

  Renaming(VersionedStore* store, Rename rename,
           const absl::Status* write_error = nullptr)
      : store_(*store), rename_(std::move(rename)), write_error_(write_error) {}
  void Get(std::string key, Done<VersionedValue> done) override {
    if (write_error_ != nullptr && absl::IsUnauthenticated(*write_error_))
      return std::move(done)(*write_error_);
    store_.Get(rename_(key), std::move(done));
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    if (write_error_ != nullptr && !write_error_->ok())
      return std::move(done)(*write_error_);
    store_.CompareAndSet(rename_(key), expected, std::move(value),
                         std::move(done));
  }

 private:
  VersionedStore& store_;
  const Rename rename_;
  const absl::Status* const write_error_;
};

// Passes calls on after a delay.
class Distant final : public VersionedStore {
 public:
  Distant(VersionedStore* store, Executor* executor, absl::Duration delay)
      : store_(*store), executor_(*executor), delay_(delay) {}
  void Get(std::string key, Done<VersionedValue> done) override {
    Later([this, key, reply = std::move(done)]() mutable {
      store_.Get(key, std::move(reply));
    });
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    Later([this, key, expected, value, reply = std::move(done)]() mutable {
      store_.CompareAndSet(key, expected, value, std::move(reply));
    });
  }

 private:
  void Later(Executor::Task call) {
    if (delay_ == absl::ZeroDuration()) return std::move(call)();
    executor_.PostAt(executor_.Now() + delay_, std::move(call));
  }

  VersionedStore& store_;
  Executor& executor_;
  const absl::Duration delay_;
};

}  // namespace

void Registers::Get(std::string key, Done<VersionedValue> done) {
  if (is_denied && is_denied(key))
    return std::move(done)(absl::PermissionDeniedError(key));
  if (!hangs) return std::move(done)(values[key]);
  hung.emplace_back([value = values[key],
                     later = std::make_shared<Done<VersionedValue>>(
                         std::move(done))] { std::move (*later)(value); });
}

void Registers::CompareAndSet(std::string key, uint64_t expected,
                              std::string value, Done<uint64_t> done) {
  if (is_denied && is_denied(key))
    return std::move(done)(absl::PermissionDeniedError(key));
  if (!write_error.ok()) return std::move(done)(write_error);
  if (fails_write && fails_write(key, value))
    return std::move(done)(absl::UnavailableError("the write was lost"));
  if (values[key].version != expected)
    return std::move(done)(absl::AbortedError("another version"));
  values[key] = {std::move(value), expected + 1};
  std::move(done)(expected + 1);
}

class Process final : public ShardHost {
 public:
  Process(ShardOperationsTest* test, char name, testing::SimHost* host)
      : test_(*test),
        name_(name),
        machine_(test->machines[name]),
        id_(machine_.id.empty() ? std::string(1, name) : machine_.id),
        distant_(&test->stores[machine_.url], host->executor(),
                 machine_.round_trip),
        store_(&distant_,
               [hidden = machine_.is_old ? absl::StrCat(host->starts())
                                         : ""](const std::string& key) {
                 return key == "shards" ? key : key + hidden;
               }),
        lock_store_(
            host->versioned_store(),
            [url =
                 machine_.lock_url.empty() ? machine_.url : machine_.lock_url](
                const std::string& key) { return url + key; },
            &machine_.lease_error),
        locks_(host->executor(), &lock_store_) {
    ShardOptions options = test->options;
    if (machine_.has_local && !machine_.is_old)
      options.local = &machine_.volume.mark;
    if (options.event_log == nullptr) options.event_log = &silent_;
    if (machine_.configure) machine_.configure(&options);
    node_ = ShardNode::Join(host->executor(), &store_, &locks_, this,
                            {id_, 1, machine_.zone}, options)
                .value();
    machine_.process = this;
  }
  ~Process() override { machine_.process = nullptr; }

  void Open(const ShardStamp& stamp, std::vector<std::string> copies,
            Done done) override {
    Run("Open", stamp.shard, std::move(done), [&] {
      if ((test_.options.replicas < 3 && !test_.equalizes_two) ||
          copies[0] != id_)
        return absl::OkStatus();
      return Copy(stamp, {copies.begin() + 1, copies.end()},
                  shards()[stamp.shard]);
    });
  }
  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    if (!test_.has_send) return ShardHost::Send(stamp, to, std::move(done));
    Run("Send", stamp.shard, std::move(done),
        [&] { return Copy(stamp, {to}, shards()[stamp.shard]); });
  }
  void Drop(ShardId shard, Done done) override {
    Run("Drop", shard, std::move(done), [&] {
      shards().erase(shard);
      return absl::OkStatus();
    });
  }
  void Tell(std::string to, uint64_t version) override {
    if (!test_.tells) return;
    for (const auto& [name, machine] : test_.machines) {
      if (machine.process != nullptr && machine.process->id_ == to &&
          !machine.is_deaf)
        machine.process->node_->Heard(version);
    }
  }

  bool Put(const std::string& key, int value, uint64_t seen) {
    const auto pass = node_->Write(key, seen);
    if (!pass.ok()) return false;
    Rows rows = shards()[pass->shard()];
    rows[key] = value;
    const ShardStamp stamp = pass->NextStamp();
    for (const std::string& other : pass->others()) {
      Machine& peer = test_.machines[other[0]];
      const absl::Status copied =
          peer.is_slow && ++peer.writes % peer.slow_every == 0
              ? absl::DeadlineExceededError("too slow")
              : Copy(stamp, {other}, rows);
      if (test_.notes_writes) node_->NoteWrite(*pass, other, copied);
      if (!copied.ok()) return false;
    }
    shards()[pass->shard()] = rows;
    if (!test_.notes_own_writes) return true;
    node_->NoteWrite(*pass, id_,
                     machine_.is_slow ? absl::DeadlineExceededError("too slow")
                                      : absl::OkStatus());
    return !machine_.is_slow;
  }
  bool Has(const std::string& key, int value, uint64_t seen) {
    const Rows& rows = shards()[node_->ShardOf(key)];
    const auto pass = node_->Read(key, seen);
    return pass.ok() && rows.count(key) > 0 && rows.at(key) == value;
  }

  ShardNode& node() const { return *node_; }
  const std::string& id() const { return id_; }

 private:
  std::map<ShardId, Rows>& shards() { return machine_.volume.shards; }

  void Run(std::string_view call, ShardId shard, Done done,
           absl::FunctionRef<absl::Status()> work) {
    const absl::Status status =
        test_.fault ? test_.fault(name_, call, shard) : absl::OkStatus();
    if (!absl::IsCancelled(status))
      std::move(done)(status.ok() ? work() : status);
  }

  absl::Status Copy(const ShardStamp& stamp, const std::vector<std::string>& to,
                    const Rows& rows) {
    for (const std::string& id : to) {
      Process* const peer = test_.Serving(id);
      if (peer == nullptr) return absl::UnavailableError(id + " is down");
      if (machine_.is_cut_off || peer->machine_.is_cut_off ||
          absl::StrContains(machine_.misses, peer->name_))
        return absl::UnavailableError("no route to " + id);
      if (peer->machine_.is_full)
        return absl::ResourceExhaustedError("the disk of " + id + " is full");
      const auto pass = peer->node_->Admit(stamp);
      if (!pass.ok()) return pass.status();
      peer->shards()[stamp.shard] = rows;
    }
    return absl::OkStatus();
  }

  ShardOperationsTest& test_;
  const char name_;
  Machine& machine_;
  const std::string id_;
  Distant distant_;
  Renaming store_;
  Renaming lock_store_;
  CasLockBackend locks_;
  const EventLog silent_{nullptr};
  std::unique_ptr<ShardNode> node_;
};

ShardOperationsTest::ShardOperationsTest() {
  options.create_table = true;
  options.shards = 24;
  options.min_copies = 1;
}

void ShardOperationsTest::Start(std::string_view names) {
  for (const char name : names) {
    if (testing::SimHost* const host = sim_.FindHost({&name, 1})) {
      host->Restart();
    } else {
      sim_.AddHost({name}, [this, name](testing::SimHost& own) {
        return std::make_shared<Process>(this, name, &own);
      });
    }
  }
}

void ShardOperationsTest::Kill(std::string_view names) {
  for (const char name : names) sim_.FindHost({&name, 1})->Crash();
}

void ShardOperationsTest::Pause(char name, absl::Duration span) {
  sim_.FindHost({&name, 1})->Pause(span);
}

bool ShardOperationsTest::Await(absl::FunctionRef<bool()> goal) {
  for (int step = 0; step < 6000 && !HasFailure(); ++step) {
    if (goal()) return true;
    Wait(absl::Milliseconds(100));
  }
  ADD_FAILURE() << "waited in vain; notes:\n" << Notes();
  return false;
}

void ShardOperationsTest::Begin(std::string_view names, uint32_t replicas) {
  options.replicas = replicas;
  Start(names);
  Settle(names);
  Fill(1);
}

void ShardOperationsTest::Settle(std::string_view names) {
  const size_t copies = size_t{options.shards} * options.replicas;
  Await([&] {
    const ShardReport report = Report();
    size_t held = 0;
    for (const char name : names) {
      const size_t own = node(name).Counters().copies;
      if (!node(name).Health().ok() || own < copies / names.size())
        return false;
      held += own;
    }
    return held == copies && report.moves.empty() &&
           report.short_of_copies.empty();
  });
  Wait(options.ttl + options.steady);  // So that this is no short run.
}

void ShardOperationsTest::Fill(int value) {
  Await([&] { return Write(value) == kKeys; });
}

ShardNode& ShardOperationsTest::node(char name) {
  return machines.at(name).process->node();
}

void ShardOperationsTest::ExpectHealth(char name, const std::string& text) {
  EXPECT_TRUE(Await([&] {
    return absl::StrContains(node(name).Health().ToString(), text);
  })) << node(name).Health();
}

ShardReport ShardOperationsTest::Report() {
  router.Refresh(kFuture).wait();
  return router.Report();
}

ShardReport::Member ShardOperationsTest::Member(char name) {
  for (const ShardReport::Member& member : Report().nodes) {
    if (member.id[0] == name) return member;
  }
  return {};
}

std::string ShardOperationsTest::Notes() {
  std::string text;
  const auto report = router.Diagnose(kFuture).get();
  for (const auto& note : report.value_or(ShardReport()).notes) {
    if (note.kind != "one_copy")
      absl::StrAppend(&text, note.node, " ", note.kind, ": ", note.text, "\n");
  }
  return text;
}

void ShardOperationsTest::ExpectNote(const std::string& text) {
  EXPECT_TRUE(Await([&] { return absl::StrContains(Notes(), text); })) << text;
}

absl::Status ShardOperationsTest::CanStop(const std::string& id) {
  return RunTool([&](Executor* executor, ShardRouter::Done done) {
    router.CanStop(id, executor, 4 * options.poll, std::move(done));
  });
}

absl::Status ShardOperationsTest::SetCopies(uint32_t copies) {
  return RunTool([&](Executor* executor, ShardRouter::Done done) {
    router.SetCopies(copies, executor, 4 * options.poll, std::move(done));
  });
}

absl::Status ShardOperationsTest::RunTool(
    absl::FunctionRef<void(Executor*, ShardRouter::Done)> start) {
  testing::SimHost* tool = sim_.FindHost("tool");
  if (tool == nullptr) tool = &sim_.AddHost("tool");
  const auto result = std::make_shared<std::optional<absl::Status>>();
  start(tool->executor(),
        [result](const absl::Status& status) { *result = status; });
  Await([&] { return result->has_value(); });
  return result->value_or(absl::UnknownError("no result"));
}

Process* ShardOperationsTest::Serving(const std::string& id) {
  for (const auto& [name, machine] : machines) {
    if (machine.process != nullptr && machine.process->id() == id &&
        !machine.is_deaf && machine.process->node().Health().ok())
      return machine.process;
  }
  return nullptr;
}

size_t ShardOperationsTest::Write(int value) {
  size_t count = 0;
  router.Refresh(kFuture).wait();
  for (size_t i = 0; i < kKeys; ++i) {
    const auto [id, seen] = router.Find(KeyAt(i));
    Process* const leader = Serving(id);
    if (leader != nullptr && leader->Put(KeyAt(i), value, seen)) ++count;
  }
  return count;
}

size_t ShardOperationsTest::Readable(int value) {
  size_t count = 0;
  router.Refresh(kFuture).wait();
  for (size_t i = 0; i < kKeys; ++i) {
    Process* const leader = Serving(router.Find(KeyAt(i)).node);
    if (leader != nullptr && leader->Has(KeyAt(i), value, 0)) ++count;
  }
  return count;
}

size_t ShardOperationsTest::Stored(char name, int value) {
  size_t count = 0;
  for (const auto& [shard, rows] : volume(name).shards) {
    for (const auto& row : rows) count += row.second == value ? 1U : 0U;
  }
  return count;
}

void ShardOperationsTest::ExpectAllCopies(std::string_view names, int value) {
  Settle(names);
  EXPECT_EQ(Readable(value), kKeys);
  size_t stored = 0;
  for (const char name : names) stored += Stored(name, value);
  EXPECT_EQ(stored, kKeys * options.replicas);
}

}  // namespace operations
}  // namespace trivet
