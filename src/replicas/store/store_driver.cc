// SPDX-License-Identifier: Apache-2.0

#include "src/replicas/store/store_driver.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/cluster/node_table.h"
#include "src/embed/journal/edit.h"
#include "src/embed/journal/fields.h"
#include "src/embed/journal/layout.h"
#include "src/embed/journal/store_check.h"
#include "src/internal/argument_checks.h"
#include "src/internal/guarded.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/replicas/entries.h"
#include "src/replicas/messages.h"
#include "src/replicas/store/context.h"
#include "src/replicas/store/leader_machine.h"
#include "trivet/cluster/groups.h"
#include "trivet/embed/key_value_store.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/replicas/replicated_rows.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

constexpr absl::Duration kLongProblem = absl::Seconds(5);

ShardHost::More WithoutValue(ShardHost::Done done) {
  return [last = std::move(done)](const absl::StatusOr<bool>& result) mutable {
    std::move(last)(result.status());
  };
}

// Such rows would read as missing.
absl::Status CheckHasNoRows(const GroupRule& rule, Edit& edit) {
  absl::Status status;
  const auto check = [&](const std::string& key, const std::string&) {
    if (rule.GroupOf(key).empty()) return true;
    status = absl::FailedPreconditionError(
        absl::StrCat("the store has the row ", internal::Quoted(key),
                     "; give ReplicatedRows an empty store, and copy your rows "
                     "with RunOnceAsync"));
    return false;
  };
  const std::string own(KeyValueStore::kReservedPrefix);
  edit.Scan(std::string(1, '\0'), own, check);
  edit.Scan(EndOf(own), std::string(kStoreKeyBytesMin, '\xFF'), check);
  status.Update(edit.status());
  return status;
}

}  // namespace

StoreDriver::StoreDriver(Executor* thread, KeyValueStore* store,
                         Settings settings, uint64_t seed, Output send)
    : thread_(thread),
      send_(std::move(send)),
      context_{std::move(settings), this, seed / 2} {
  context_.disk.store = store;
}

absl::Status StoreDriver::Load() {
  KeyValueStore* const store = context_.disk.store;
  if (store->KeySizeMax() < kStoreKeyBytesMin)
    return internal::InvalidValue("KeySizeMax()", store->KeySizeMax(),
                                  absl::StrCat("at least ", kStoreKeyBytesMin));
  const GroupRule& rule = context_.settings.groups;
  Edit edit = context_.BeginReads();
  absl::Status status = CheckHasNoRows(rule, edit);
  if (status.ok()) status = CheckStore(store, StoreUser::kReplicas);
  if (!status.ok()) return status;
  // A new node with a wrong rule gets no data, and may then correct the rule.
  const std::string key = KeyOf(Table::kGroupRule);
  if (edit.HasAny(KeyOf(Table::kShard), EndOf(KeyOf(Table::kShard))))
    status = CheckGroupRule(context_.settings.self, rule,
                            edit.Read<GroupRule>(key).value_or(rule));
  context_.disk.unwritten[key] = Seal(rule, key);
  status.Update(edit.status());
  status.Update(machine_.Load());
  return status;
}

// --- Turns ------------------------------------------------------------------

Executor::Task StoreDriver::WhileOpen(void (StoreDriver::*step)()) {
  return gate_.WhileOpen(weak_from_this(), [this, step] { (this->*step)(); });
}

void StoreDriver::Post(Executor::Task job, size_t bytes) {
  constexpr size_t kJobBytesMax = size_t{64} << 20;
  {
    const internal::MutexLock lock(&mu_);
    if (bytes > 0 && job_bytes_ > kJobBytesMax) return;
    job_bytes_ += bytes;
    jobs_.push_back(std::move(job));
    if (turn_began_.has_value()) return;
    turn_began_ = thread_->Now();
  }
  thread_->Post(WhileOpen(&StoreDriver::RunJobs));
}

void StoreDriver::RunJobs() {
  std::vector<Executor::Task> jobs;
  {
    const internal::MutexLock lock(&mu_);
    jobs.swap(jobs_);
    job_bytes_ = 0;
  }
  context_.now = thread_->Now();
  for (Executor::Task& job : jobs) std::move(job)();
  machine_.EndTurn();
  // The followers sync while this node does.
  send_(std::exchange(context_.letters, {}));
  thread_->Post(WhileOpen(&StoreDriver::Write));
}

void StoreDriver::Write() {
  if (context_.now >= rewrite_at_) {
    Overlay& disk = context_.disk;
    absl::Status result;
    if (!disk.unwritten.empty()) {
      ++syncs_;
      result = StoreError("WriteAndSync", internal::Guarded([&] {
                            return disk.store->WriteAndSync(disk.unwritten);
                          }));
    }
    context_.now = thread_->Now();
    if (!result.ok()) rewrite_at_ = context_.now + kPatience / 4;
    machine_.OnWritten(result);
    send_(std::exchange(context_.letters, {}));
  }
  const MonotonicTime wakeup = machine_.NextWakeup();
  if (wakeup != MonotonicTime::InfiniteFuture() &&
      !std::exchange(has_timer_, true))
    thread_->PostAt(wakeup, WhileOpen(&StoreDriver::OnTimer));
  {
    const internal::MutexLock lock(&mu_);
    status_ = {context_.write_error, syncs_, context_.full_copies,
               context_.log_bytes};
    if (context_.now < context_.read_failed_at + kLongProblem)
      status_.health.Update(context_.read_error);
    if (jobs_.empty() && wakeup > context_.now) return turn_began_.reset();
    turn_began_ = context_.now;
  }
  thread_->Post(WhileOpen(&StoreDriver::RunJobs));
}

void StoreDriver::OnTimer() {
  Post([this] { has_timer_ = false; });
}

void StoreDriver::Receive(std::vector<Letter> letters) {
  size_t bytes = 0;
  for (const Letter& letter : letters)
    bytes += sizeof(letter) + letter.bytes.size();
  Post(
      [this, all = std::move(letters)]() mutable {
        for (Letter& letter : all) machine_.OnLetter(std::move(letter));
      },
      bytes);
}

ReplicatedStatus StoreDriver::Status() const {
  const MonotonicTime now = thread_->Now();
  const internal::MutexLock lock(&mu_);
  ReplicatedStatus status = status_;
  if (now > turn_began_.value_or(now) + kLongProblem)
    status.health = absl::UnavailableError(
        "the KeyValueStore or your work has been busy for over 5s; check the "
        "disk");
  return status;
}

// --- ShardHost --------------------------------------------------------------

void StoreDriver::Open(const ShardStamp& stamp, std::vector<std::string> copies,
                       ShardHost::Done done) {
  Post([this, stamp, copies, last = WithoutValue(std::move(done))]() mutable {
    machine_.OnOpen(stamp, copies, std::move(last));
  });
}

void StoreDriver::SendAhead(const ShardStamp& stamp, std::string to, bool first,
                            More done) {
  using Step = LeaderMachine::MoveStep;
  Post([this, stamp, to, first, last = std::move(done)]() mutable {
    machine_.OnMoveStep(stamp, to, first ? Step::kFirst : Step::kNext,
                        std::move(last));
  });
}

void StoreDriver::Send(const ShardStamp& stamp, std::string to,
                       ShardHost::Done done) {
  Post([this, stamp, to, last = WithoutValue(std::move(done))]() mutable {
    machine_.OnMoveStep(stamp, to, LeaderMachine::MoveStep::kLast,
                        std::move(last));
  });
}

void StoreDriver::Drop(ShardId shard, ShardHost::Done done) {
  Post([this, shard, last = WithoutValue(std::move(done))]() mutable {
    machine_.OnDrop(shard, std::move(last));
  });
}

// This node's own router needs the new table too.
void StoreDriver::Tell(std::string to, uint64_t version) {
  const std::string hint = Pack(Hint{version});
  send_({{std::move(to), hint}, {context_.settings.self, hint}});
}

// --- Gate -------------------------------------------------------------------

absl::Status StoreDriver::MayRead(const std::string& group, uint64_t seen) {
  return node_.load()->Read(group, seen);
}

absl::StatusOr<ShardStamp> StoreDriver::NextStamp(const std::string& group) {
  const auto pass = node_.load()->Write(group, /*seen=*/0);
  if (!pass.ok()) return pass.status();
  return pass->NextStamp();
}

absl::Status StoreDriver::Admit(const ShardStamp& stamp) {
  return node_.load()->Admit(stamp).status();
}

void StoreDriver::NoteWrite(const std::string& group, const std::string& node,
                            const absl::Status& result) {
  const auto pass = node_.load()->Write(group, /*seen=*/0);
  if (pass.ok()) node_.load()->NoteWrite(*pass, node, result);
}

// --- ShardOptions::local ----------------------------------------------------

absl::StatusOr<VersionedValue> StoreDriver::ReadRegister(
    const std::string& key) {
  Edit edit = context_.BeginReads();
  LocalRegister stored =
      edit.Read<LocalRegister>(key).value_or(LocalRegister());
  if (!context_.EndReads(edit)) return edit.status();
  return VersionedValue{std::move(stored.value), stored.version};
}

template <typename T>
void StoreDriver::AnswerAfterSync(absl::StatusOr<T> result,
                                  VersionedStore::Done<T> done) {
  context_.after_sync.emplace_back(
      [answer = std::move(result), last = std::move(done)]() mutable {
        std::move(last)(std::move(answer));
      });
}

void StoreDriver::Get(std::string key,
                      VersionedStore::Done<VersionedValue> done) {
  Post([this, place = KeyOf(Table::kLocalRegister) + key,
        last = std::move(done)]() mutable {
    AnswerAfterSync(ReadRegister(place), std::move(last));
  });
}

void StoreDriver::CompareAndSet(std::string key, uint64_t expected_version,
                                std::string value,
                                VersionedStore::Done<uint64_t> done) {
  Post([this, place = KeyOf(Table::kLocalRegister) + key,
        next = LocalRegister{std::move(value), expected_version + 1},
        last = std::move(done)]() mutable {
    const absl::StatusOr<VersionedValue> stored = ReadRegister(place);
    if (!stored.ok()) return std::move(last)(stored.status());
    if (stored->version + 1 != next.version)
      return std::move(last)(
          absl::AbortedError("the register has another version"));
    context_.disk.unwritten[place] = Seal(next, place);
    AnswerAfterSync<uint64_t>(next.version, std::move(last));
  });
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
