// SPDX-License-Identifier: Apache-2.0
//
// The driver works in *turns*. Each turn handles the queued jobs, sends the
// resulting messages, and writes all changes with one disk sync.

#include "src/parts/replicas/store/store_driver.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/guarded.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/failed_reads.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/rows/group_rule.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/leader.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

// The driver repeats a failed write after this pause.
constexpr absl::Duration kRewritePause = absl::Milliseconds(250);

// Health() returns an error if one turn has been running for this long. It also
// returns the error of a failed read for this long after the failure.
constexpr absl::Duration kLongProblem = absl::Seconds(5);

// R11: the node stops once its store has been failing for this long.
constexpr absl::Duration kFailureMax = absl::Minutes(1);

ShardHost::More WithoutValue(ShardHost::Done done) {
  return [last = std::move(done)](const absl::StatusOr<bool>& result) mutable {
    std::move(last)(result.status());
  };
}

// Fails if the user has written rows directly into the store. Such rows belong
// to no shard, so requests would not find them.
absl::Status CheckHasNoRows(const GroupRule& rule, Edit& edit) {
  absl::Status status;
  const auto check = [&](const std::string& key, const std::string&) {
    if (rule.GroupOf(key).empty()) return true;
    status = absl::FailedPreconditionError(
        absl::StrCat("the store has the row ", internal::Quoted(key),
                     "; give ReplicatedRows an empty store, and copy your rows "
                     "with CommitAsync"));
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
                         Settings settings, uint64_t seed, Output send,
                         Log warn)
    : thread_(thread),
      send_(std::move(send)),
      warn_(std::move(warn)),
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
  // The GroupRule (the mapping from a row's key to its partition key) must not
  // change once the store holds a shard. Until then the rule may change, so
  // that an operator can correct a new node that was started with the wrong
  // rule. The correction is never too late, because a node receives no shard
  // while its rule is wrong.
  const std::string key = KeyOf(Table::kGroupRule);
  if (edit.HasAny(KeyOf(Table::kShard), EndOf(KeyOf(Table::kShard))))
    status = CheckGroupRule(context_.settings.self, rule,
                            edit.Read<GroupRule>(key).value_or(rule));
  context_.disk.unwritten[key] = Seal(rule, key);
  status.Update(edit.status());
  status.Update(registers_.OutdateIfBackup());
  status.Update(copies_.Load());
  return status;
}

// --- Turns ------------------------------------------------------------------

Executor::Task StoreDriver::WhileOpen(void (StoreDriver::*step)()) {
  return turns_.WhileOpen(weak_from_this(), [this, step] { (this->*step)(); });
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
  context_.handler_time = absl::ZeroDuration();
  for (Executor::Task& job : jobs) std::move(job)();
  // R14: the leaders must hear of a slow handler before it runs again.
  if (context_.slow_handler.At(context_.now) >= RecentDelay::kMin)
    SendLetters();
  if (!has_given_up_) copies_.EndTurn();
  NoteHandlerTime();
  // Send the messages before the local write, so that all replicas sync in
  // parallel.
  SendLetters();
  if (simulated_ != nullptr && !context_.disk.unwritten.empty()) {
    return thread_->PostAt(thread_->Now() + simulated_->DrawSyncTime(),
                           WhileOpen(&StoreDriver::Write));
  }
  thread_->Post(WhileOpen(&StoreDriver::Write));
}

void StoreDriver::NoteHandlerTime() {
  const absl::Duration time = context_.handler_time;
  if (time < RecentDelay::kMin) return;
  context_.slow_handler.Note(thread_->Now(), time);
  context_.told_leaders.clear();
  if (time < kPatience) return;
  Warn("slow_handler",
       absl::StrCat(
           "the handler has held up this node's other requests and its "
           "replication for ",
           absl::FormatDuration(absl::Trunc(time, absl::Milliseconds(100))),
           "; make it faster, because a node whose handler keeps taking over "
           "2s can lose its replicas"));
}

// Messages can contain data that was read from the store, so they are sent only
// after a check that the store's volume has not been replaced. After GiveUp,
// the driver no longer uses the store and sends only error replies, so it skips
// that check.
void StoreDriver::SendLetters() {
  if (context_.letters.empty()) return;
  if (has_given_up_ || IsMediumIntact())
    send_(std::exchange(context_.letters, {}));
}

void StoreDriver::Write() {
  if (!has_given_up_ && context_.now >= rewrite_at_) TryWrite();
  if (has_given_up_) {
    registers_.FailAll(final_error_);
  } else {
    context_.disk.failed_reads.RepeatIfDue(*context_.disk.store,
                                           [this] { return thread_->Now(); });
  }
  EndTurn();
}

// The ShardNode regularly raises a counter in `registers_`. A backup holds an
// old value of the counter, which is how the ShardNode recognizes a store that
// was restored from a backup. If the counter cannot be read, it cannot be
// raised, so this method writes nothing at all. Otherwise the node would
// acknowledge new data while the counter stood still, and a backup without that
// data would look current.
void StoreDriver::TryWrite() {
  Overlay& disk = context_.disk;
  absl::Status result = registers_.RunCalls();
  bool is_disk_full = false;
  if (result.ok() && !disk.unwritten.empty()) {
    if (!IsMediumIntact()) return;
    ++syncs_;
    const absl::Status written = internal::Guarded(
        [&] { return disk.store->WriteAndSync(disk.unwritten); });
    is_disk_full = absl::IsResourceExhausted(written);
    result = StoreError("WriteAndSync", written);
  }
  if (!IsMediumIntact()) return;
  context_.now = thread_->Now();
  if (!result.ok()) {
    rewrite_at_ = context_.now + kRewritePause;
    CountFailure(result, is_disk_full);
    if (has_given_up_) return;
  }
  copies_.OnWritten(result);
  if (result.ok()) registers_.AnswerAll();
  SendLetters();
}

void StoreDriver::EndTurn() {
  constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();
  const FailedReads& reads = context_.disk.failed_reads;
  const MonotonicTime wakeup = has_given_up_ ? kNever : copies_.NextWakeup();
  if (wakeup != kNever && !std::exchange(has_timer_, true))
    thread_->PostAt(wakeup, WhileOpen(&StoreDriver::OnTimer));
  // Failed reads are retried on a separate timer, because a timer cannot be
  // moved to an earlier time. If the reads shared the CopySet's timer, a retry
  // far in the future would keep the CopySet from being woken any sooner.
  if (!has_given_up_ && reads.due_at() != kNever &&
      !std::exchange(has_read_timer_, true))
    thread_->PostAt(reads.due_at(), WhileOpen(&StoreDriver::OnReadTimer));
  {
    const internal::MutexLock lock(&mu_);
    status_ = {context_.write_error, syncs_, context_.full_copies,
               context_.log_bytes};
    health_of_reads_ = reads.Health();
    problem_of_reads_ = reads.ToProblem();
    transfers_ = context_.transfers;
    if (health_of_reads_.ok() &&
        context_.now < context_.read_failed_at + kLongProblem)
      status_.health.Update(context_.read_error);
    if (jobs_.empty() && wakeup > context_.now) return turn_began_.reset();
    turn_began_ = context_.now;
  }
  thread_->Post(WhileOpen(&StoreDriver::RunJobs));
}

void StoreDriver::OnTimer() {
  Post([this] { has_timer_ = false; });
}

void StoreDriver::OnReadTimer() {
  Post([this] { has_read_timer_ = false; });
}

void StoreDriver::Receive(std::vector<Letter> letters) {
  size_t bytes = 0;
  for (const Letter& letter : letters)
    bytes += sizeof(letter) + letter.bytes.size();
  Post(
      [this, all = std::move(letters)]() mutable {
        for (Letter& letter : all) copies_.OnLetter(std::move(letter));
      },
      bytes);
}

void StoreDriver::NoteRoundTrip(const std::string& node, absl::Duration time) {
  if (time < RecentDelay::kMin) return;
  // Pass a nonzero size, so that Post drops this job if the queue is full.
  // Otherwise these jobs would pile up while the store hangs.
  Post([this, name = node,
        time] { context_.peers[name].slow_ping.Note(context_.now, time); },
       sizeof(Letter));
}

// --- A failing store --------------------------------------------------------

bool StoreDriver::IsMediumIntact() {
  absl::Status medium = CheckMediumOf(*context_.disk.store);
  if (medium.ok()) return true;
  GiveUp(std::move(medium));
  return false;
}

// Adds up how long the store has been failing. The gap between two failed
// writes counts for at most kGapMax. A longer gap can mean that the process was
// suspended, and the store may have been working during that time.
void StoreDriver::CountFailure(const absl::Status& error, bool is_disk_full) {
  constexpr absl::Duration kGapMax = absl::Seconds(10);
  if (context_.write_error.ok()) {
    failed_for_ = absl::ZeroDuration();
  } else {
    failed_for_ += std::min(context_.now - failed_at_, kGapMax);
  }
  failed_at_ = context_.now;
  if (failed_for_ < kFailureMax) return;
  // Report a full disk as kResourceExhausted, because that code makes the
  // ShardNode tell the operator that no data is lost.
  GiveUp({is_disk_full ? absl::StatusCode::kResourceExhausted : error.code(),
          absl::StrCat("for ", absl::ToInt64Seconds(kFailureMax), "s, ",
                       error.message())});
}

// Stops using the store for good. Unsent messages are dropped, because if the
// store's volume was replaced, they could hold data from the wrong volume.
void StoreDriver::GiveUp(absl::Status why) {
  context_.write_error = why;
  context_.letters.clear();
  final_error_ = std::move(why);
  has_given_up_ = true;
}

absl::Status StoreDriver::CheckMedium() const {
  return has_given_up_ ? final_error_ : absl::OkStatus();
}

ReplicatedStatus StoreDriver::Status() const {
  ReplicatedStatus status = StatusWithoutFailedReads();
  const MonotonicTime now = thread_->Now();
  const internal::MutexLock lock(&mu_);
  status.health.Update(health_of_reads_);
  status.health.Update(transfers_.Health(now));
  return status;
}

std::vector<internal::Problem> StoreDriver::Problems() const {
  std::vector<internal::Problem> problems;
  const absl::Status health = StatusWithoutFailedReads().health;
  if (!health.ok())
    problems.push_back({"store_failing", std::string(health.message())});
  const internal::MutexLock lock(&mu_);
  if (problem_of_reads_.has_value()) problems.push_back(*problem_of_reads_);
  return problems;
}

ReplicatedStatus StoreDriver::StatusWithoutFailedReads() const {
  const MonotonicTime now = thread_->Now();
  const internal::MutexLock lock(&mu_);
  ReplicatedStatus status = status_;
  if (now > turn_began_.value_or(now) + kLongProblem)
    status.health = absl::UnavailableError(
        "your handler or the KeyValueStore has been busy for over 5s; check "
        "the handler and the disk");
  return status;
}

// --- ShardHost --------------------------------------------------------------

void StoreDriver::Open(const ShardStamp& stamp, std::vector<std::string> copies,
                       ShardHost::Done done) {
  Post([this, stamp, copies, last = WithoutValue(std::move(done))]() mutable {
    copies_.OnOpen(stamp, copies, std::move(last));
  });
}

void StoreDriver::SendAhead(const ShardStamp& stamp, std::string to, bool first,
                            More done) {
  using Step = Leader::MoveStep;
  Post([this, stamp, to, first, last = std::move(done)]() mutable {
    copies_.OnMoveStep(stamp, to, first ? Step::kFirst : Step::kNext,
                       std::move(last));
  });
}

void StoreDriver::Send(const ShardStamp& stamp, std::string to,
                       ShardHost::Done done) {
  Post([this, stamp, to, last = WithoutValue(std::move(done))]() mutable {
    copies_.OnMoveStep(stamp, to, Leader::MoveStep::kLast, std::move(last));
  });
}

void StoreDriver::Drop(ShardId shard, ShardHost::Done done) {
  Post([this, shard, last = WithoutValue(std::move(done))]() mutable {
    copies_.OnDrop(shard, std::move(last));
  });
}

// Sends the node `to` a Hint, which says that the shard table has a new
// version. The Hint also goes to the local node, because the local ShardRouter
// must read the new table too.
void StoreDriver::Tell(std::string to, uint64_t version) {
  const std::string hint = Pack(Hint{version});
  send_({{std::move(to), hint}, {context_.settings.self, hint}});
}

// --- Gate -------------------------------------------------------------------

absl::Status StoreDriver::MayRead(const std::string& group, uint64_t seen) {
  return node_.load()->Read(group, seen).status();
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

void StoreDriver::Warn(std::string name, std::string message) {
  warn_(std::move(name), std::move(message));
}

// --- ShardOptions::local ----------------------------------------------------

void StoreDriver::Get(std::string key,
                      VersionedStore::Done<VersionedValue> done) {
  Post([this, name = std::move(key), last = std::move(done)]() mutable {
    registers_.Get(name, std::move(last));
  });
}

void StoreDriver::CompareAndSet(std::string key, uint64_t expected_version,
                                std::string value,
                                VersionedStore::Done<uint64_t> done) {
  Post([this, name = std::move(key), expected_version, next = std::move(value),
        last = std::move(done)]() mutable {
    registers_.CompareAndSet(name, expected_version, std::move(next),
                             std::move(last));
  });
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
