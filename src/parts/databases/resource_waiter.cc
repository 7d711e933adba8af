// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/resource_waiter.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/resource_calls.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The most calls to one resource that recovery runs at once. The limit is
// small, because recovery shares the resource's threads and its API's quota
// with the running transactions.
constexpr size_t kResourceCallsMax = 8;

// The longest time for which a wait for a resource delays other branches.
constexpr absl::Duration kBriefWait = absl::Seconds(1);

// After this time, a run starts no further call of one kind to a resource.
constexpr absl::Duration kTimeForResource = absl::Seconds(5);

}  // namespace

// The state of one CallAll.
struct ResourceWaiter::Round {
  // The answers that have not been collected yet, by the number of their call.
  // A resource may answer on any thread, also after the wait has ended.
  struct Answers {
    bool HasAny() const { return !by_call.empty(); }

    Mutex mu;
    std::map<size_t, absl::Status> by_call;
  };

  ResourceCalls::Done CallbackOf(size_t call) const {
    return [shared = answers, call](absl::Status status) {
      const MutexLock lock(&shared->mu);
      shared->by_call[call] = std::move(status);
    };
  }

  // Moves the calls that have answered from `running` to `ended`.
  void Collect() {
    const MutexLock lock(&answers->mu);
    for (const auto& [call, status] : std::exchange(answers->by_call, {})) {
      if (running.erase(call) > 0) ended[call] = status;
    }
  }

  std::map<size_t, absl::Status> ended;    // The results not yet passed on.
  std::map<size_t, RecoveryTime> running;  // The start of each awaited call.
  std::shared_ptr<Answers> answers = std::make_shared<Answers>();
};

// A resource that has failed still gets a moment. Otherwise one branch that
// always fails would keep every short-lived process from the other branches.
bool ResourceWaiter::AtExit::HasTime() const {
  return spent < (has_failed ? kBriefWait : kTimeForResource);
}

void ResourceWaiter::BeginRun(Interlude interlude,
                              std::function<bool()> is_exiting) {
  interlude_ = std::move(interlude);
  is_exiting_ = std::move(is_exiting);
  since_interlude_ = absl::ZeroDuration();
  spent_.clear();
  silent_.clear();
}

absl::StatusOr<std::vector<Database::PreparedBranch>>
ResourceWaiter::ListPrepared(Database* database) {
  ResourceCalls* const calls = database->InternalResourceCalls();
  if (calls == nullptr) return database->ListPrepared();
  absl::Status& error_at_exit = at_exit_[database].list_error;
  if (!error_at_exit.ok()) return error_at_exit;
  const auto list = std::make_shared<std::vector<Database::PreparedBranch>>();
  const auto start = [&](size_t /*call*/, ResourceCalls::Done done) {
    calls->ListPrepared([list, reply = std::move(done)](const auto& branches) {
      if (branches.ok()) *list = *branches;
      reply(branches.status());
    });
  };
  absl::Status status = NoAnswerFromResource(kBriefWait);
  // A list has its own time limits, because an exiting process repeats the list
  // until the branches are old enough to be recovered.
  absl::Duration spent;
  AtExit at_exit;
  CallAll(
      database, 1, start, [](size_t /*call*/) { return false; },
      [&](size_t /*call*/, const absl::Status& result) { status = result; },
      &spent, &at_exit);
  if (at_exit.has_failed) error_at_exit = status;
  if (!status.ok()) return status;
  return std::move(*list);
}

void ResourceWaiter::Finish(
    Database* database, const std::vector<Database::BranchToFinish>& branches,
    Skip skip, OnResult on_result) {
  ResourceCalls* const calls = database->InternalResourceCalls();
  if (!absl::StartsWith(database->id(), kResourceIdPrefix)) {
    const std::vector<absl::Status> all = database->FinishBranchBatch(branches);
    for (size_t i = 0; i < branches.size(); ++i) on_result(i, all.at(i));
    return;
  }
  std::map<Kind, std::vector<size_t>> places;
  for (size_t i = 0; i < branches.size(); ++i)
    places[KindOf(branches[i])].push_back(i);
  for (const auto& entry : places) {
    const std::vector<size_t>& chosen = entry.second;
    const auto start = [&](size_t call, ResourceCalls::Done done) {
      const Database::BranchToFinish& branch = branches[chosen[call]];
      // A user's wrapper or subclass of ResourceDatabase has no ResourceCalls,
      // so its blocking method is called instead.
      if (calls == nullptr)
        return done(database->FinishBranchBatch({branch}).at(0));
      calls->Finish(branch.id, branch.decision, branch.receipt,
                    std::move(done));
    };
    CallAll(
        database, chosen.size(), start,
        [&](size_t call) { return skip(chosen[call]); },
        [&](size_t call, const absl::Status& result) {
          on_result(chosen[call], result);
        },
        &spent_[{database, entry.first}], &at_exit_[database]);
  }
}

ResourceWaiter::Kind ResourceWaiter::KindOf(
    const Database::BranchToFinish& branch) {
  if (branch.decision == Decision::kAbort) return Kind::kAbort;
  return branch.is_listed ? Kind::kCommit : Kind::kCheck;
}

// Makes up to `count` calls, and adds their time to `spent`. The time in
// `start` counts too, because a resource may do its work before it returns.
void ResourceWaiter::CallAll(Database* resource, size_t count, StartCall start,
                             Skip skip, OnResult on_result,
                             absl::Duration* spent, AtExit* at_exit) {
  Round round;
  size_t next = 0;
  while (true) {
    const bool has_time =
        interlude_ != nullptr
            ? *spent < kTimeForResource && at_exit->HasTime()
            : *spent < kBriefWait / 2 && silent_.count(resource) == 0;
    const RecoveryTime began = sources_->now();
    if (next < count && has_time && round.running.size() < kResourceCallsMax) {
      const size_t call = next++;
      if (skip(call)) continue;
      round.running[call] = began;
      start(call, round.CallbackOf(call));
      round.Collect();
    } else if (!round.running.empty()) {
      AwaitAnswer(resource, &round);
    } else {
      return;
    }
    const absl::Duration elapsed = absl::FromChrono(sources_->now() - began);
    *spent += elapsed;
    const bool is_exiting = is_exiting_();
    if (is_exiting) at_exit->spent += elapsed;
    for (const auto& [call, result] : std::exchange(round.ended, {})) {
      at_exit->has_failed |= is_exiting && !result.ok();
      on_result(call, result);
    }
    if (interlude_ == nullptr) continue;
    since_interlude_ += elapsed;
    if (since_interlude_ < kBriefWait) continue;
    interlude_(resource);
    since_interlude_ = absl::ZeroDuration();
  }
}

// Waits until a call has answered, the oldest call has timed out, or the next
// interlude is due.
void ResourceWaiter::AwaitAnswer(Database* resource, Round* round) {
  const ResourceCalls* const calls = resource->InternalResourceCalls();
  absl::Duration timeout = calls == nullptr ? kBriefWait : calls->timeout();
  if (interlude_ == nullptr) timeout = std::min(timeout, kBriefWait);
  const auto [oldest, began] = *round->running.begin();
  const absl::Duration left =
      timeout - absl::FromChrono(sources_->now() - began);
  const absl::Duration wait = std::min(left, kBriefWait - since_interlude_);

  Round::Answers& answers = *round->answers;
  {
    const MutexLock lock(&answers.mu);
    sources_->Await(&answers.mu, When(&answers, &Round::Answers::HasAny), wait);
  }
  round->Collect();
  if (left <= absl::ZeroDuration() && round->running.erase(oldest) > 0) {
    round->ended[oldest] = Loggable(NoAnswerFromResource(timeout));
    silent_.insert(resource);
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
