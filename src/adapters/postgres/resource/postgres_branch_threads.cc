// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_branch_threads.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_branch_queue.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_resource_statements.h"
#include "src/databases/sql_votes.h"
#include "src/internal/plain_mutex.h"
#include "src/internal/quoted.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/databases/sql_session.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kTimePerDoubling = absl::Seconds(3);

// A caller without a key may not retry, so its branch waits for longer.
absl::Duration Patience(const PostgresResourceOptions& options,
                        const TxnContext& branch) {
  return options.statement_timeout / (branch.key.empty() ? 1 : 2);
}

}  // namespace

PostgresBranchThreads::PostgresBranchThreads(PostgresTarget target,
                                             SqlWork work,
                                             PostgresResourceOptions options)
    : server_(std::move(target)),
      work_(std::move(work)),
      options_(options),
      expiry_(options.key_retention),
      width_(options.connections),
      watch_(&server_, options.lock_timeout,
             {[this] { return HasQueue(); }, [this] { Narrow(); },
              [this](const TxnId& id) { return IsAborted(id); },
              [this] { return HasParked(); }}) {}

PostgresBranchThreads::~PostgresBranchThreads() {
  {
    const PlainLock lock(&mu_);
    stopping_ = true;
  }
  for (Worker& worker : workers_) worker.wake.notify_one();
  threads_.clear();
}

absl::Status PostgresBranchThreads::Start() {
  absl::Status status = PostgresFencedConnection(&server_).CreateTables();
  if (status.ok()) status = watch_.Start();
  for (int i = 0; i <= 2 * options_.connections && status.ok(); ++i) {
    Worker* const worker = &workers_.emplace_back();
    worker->runs_branches = i < options_.connections;
    status = threads_.emplace_back().Start([this, worker] { Serve(worker); });
  }
  return status;
}

void PostgresBranchThreads::Prepare(TxnContext branch, std::string work,
                                    ResourceDone<Vote> done) {
  const MonotonicTime give_up_at = PollLoop::Now() + Patience(options_, branch);
  {
    const PlainLock lock(&mu_);
    WidenWithTime();
    preparing_.Push({std::move(branch), std::move(work), std::move(done),
                     give_up_at, ++arrivals_, term_});
    Dispatch();
    if (preparing_.front() == nullptr) return;
  }
  watch_.NoteQueue();
}

void PostgresBranchThreads::RunBranch(QueuedBranch branch,
                                      PostgresResourceStatements& statements) {
  std::optional<HeldRow> held;
  Vote vote =
      branch.held_by.empty() && PollLoop::Now() > branch.give_up_at
          ? VoteOverloaded(Patience(options_, branch.context))
          : statements.Prepare(branch.term, branch.context, branch.work, &held);
  {
    const PlainLock lock(&mu_);
    const auto running = is_aborted_.extract(branch.context.id);
    if (held.has_value() && !running.empty() && !running.mapped() &&
        PollLoop::Now() < branch.give_up_at)
      return preparing_.Park(std::move(branch), *held);
    // In a DatabaseTransaction, another process may finish the branch.
    if (vote.kind != Vote::kYes || branch.term.is_database)
      preparing_.End(branch.context.id);
  }
  std::move(branch.done)(std::move(vote));
}

void PostgresBranchThreads::Apply(const TxnId& id, Decision decision,
                                  ResourceDone<absl::Status> done) {
  PostJob(decision == Decision::kCommit ? kCommit : kOther,
          [this, id, decision, reply = std::move(done)](
              PostgresResourceStatements& statements,
              const PostgresTerm& term) mutable {
            std::move(reply)(RunApply(id, decision, [&] {
              return statements.Finish(term, id, decision);
            }));
          });
}

// A branch that waits for the row in the server would get it before the older
// ones that are parked, and then deadlock with them at another participant. So
// such a branch is cancelled first, and no other begins meanwhile.
absl::Status PostgresBranchThreads::RunApply(
    const TxnId& id, Decision decision,
    absl::FunctionRef<absl::Status()> finish) {
  constexpr absl::Duration kWaitForBranches = absl::Milliseconds(25);
  int wakes = 0;
  {
    const PlainLock lock(&mu_);
    wakes = preparing_.BeginApply(id, PollLoop::Now()) ? 1 : 0;
    waking_ += wakes;
  }
  if (wakes > 0) {
    watch_.HurryUntil(PollLoop::Now() + kWaitForBranches);
    const PlainLock lock(&mu_);
    lock.WaitUpTo(
        &has_no_branch_, absl::ToChronoNanoseconds(kWaitForBranches),
        [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return running_ == 0; });
  }
  absl::Status status = finish();
  const PlainLock lock(&mu_);
  preparing_.EndApply(id, decision, status.ok());
  waking_ -= wakes;
  return status;
}

void PostgresBranchThreads::PostJob(Kind kind, Call call) {
  const PlainLock lock(&mu_);
  finishing_.push_back({kind, ++arrivals_, std::move(call), term_});
  if (kind == kCommit) commits_.insert(arrivals_);
  Dispatch();
}

void PostgresBranchThreads::Interrupt(const TxnId& id) {
  std::optional<QueuedBranch> dropped;
  {
    const PlainLock lock(&mu_);
    if (const auto running = is_aborted_.find(id);
        running != is_aborted_.end()) {
      running->second = true;  // The watch sees it at its next look.
      return;
    }
    dropped = preparing_.Take(id);
    Dispatch();
  }
  if (dropped.has_value()) std::move(dropped->done)(VoteAborted());
}

bool PostgresBranchThreads::IsAborted(const TxnId& id) {
  const PlainLock lock(&mu_);
  const auto running = is_aborted_.find(id);
  return running != is_aborted_.end() && running->second;
}

absl::Status PostgresBranchThreads::SetTerm(absl::StatusOr<PostgresTerm> term) {
  if (!term.ok()) return term.status();
  const PlainLock lock(&mu_);
  if (term_.identity.epoch != 0 && term_.participant != term->participant &&
      (term_.is_database || term->is_database)) {
    return absl::FailedPreconditionError("this PostgresResource belongs to " +
                                         Quoted(term_.participant, 200) +
                                         "; open another one");
  }
  term_ = *std::move(term);
  preparing_.EndAll();
  Dispatch();
  return absl::OkStatus();
}

void PostgresBranchThreads::Serve(Worker* worker) {
  PostgresResourceStatements statements(&server_, &work_, &options_, &watch_);
  while (std::optional<Job> job = AwaitJob(worker))
    job->call(statements, job->term);
}

std::optional<PostgresBranchThreads::Job> PostgresBranchThreads::AwaitJob(
    Worker* worker) {
  const PlainLock lock(&mu_);
  if (worker->job.has_value()) Finish(*worker->job);
  worker->job.reset();
  idle_.push_back(worker);
  Dispatch();
  while (!stopping_ && !worker->job.has_value()) {
    const absl::Duration left = preparing_.NextExpiry() - PollLoop::Now();
    if (left == absl::InfiniteDuration()) {
      lock.Wait(&worker->wake);
    } else if (left > absl::ZeroDuration()) {
      lock.Wait(&worker->wake, absl::ToChronoNanoseconds(left));
    } else {
      TurnExpiredAway();
    }
  }
  if (stopping_) return std::nullopt;
  Job& job = *worker->job;
  return Job{job.kind, job.arrival, std::move(job.call), std::move(job.term)};
}

// The thread that was busy last comes first. Its server process is still in the
// processor's cache, and a thread that is never needed opens no connection.
void PostgresBranchThreads::Dispatch() {
  for (size_t i = idle_.size(); i-- > 0;) {
    if (finishing_.empty() && !MayBeginBranch()) return;
    Worker* const worker = idle_[i];
    worker->job = TakeJobFor(*worker);
    if (!worker->job.has_value()) continue;
    idle_.erase(idle_.begin() + static_cast<ptrdiff_t>(i));
    worker->wake.notify_one();
  }
}

std::optional<PostgresBranchThreads::Job> PostgresBranchThreads::TakeJobFor(
    const Worker& worker) {
  if (worker.runs_branches && MayBeginBranch()) {
    ++running_;
    is_aborted_[preparing_.front()->context.id] = false;
    return Job{kBranch,
               0,
               [this, branch = preparing_.Pop(PollLoop::Now())](
                   PostgresResourceStatements& statements,
                   const PostgresTerm& /*term*/) mutable {
                 RunBranch(std::move(branch), statements);
               },
               {}};
  }
  if (finishing_.empty()) return std::nullopt;
  // Such a commit delays only branches that must wait for it anyway.
  Job& next = finishing_.front();
  const QueuedBranch* const branch = preparing_.front();
  const bool is_first = branch == nullptr || next.arrival < branch->arrival;
  if (worker.runs_branches && (next.kind != kCommit || !is_first))
    return std::nullopt;
  Job job = std::move(next);
  finishing_.pop_front();
  return job;
}

void PostgresBranchThreads::TurnExpiredAway() {
  for (QueuedBranch& expired : preparing_.TakeExpired(PollLoop::Now())) {
    finishing_.push_back(
        {kOther,
         ++arrivals_,
         [branch = std::move(expired)](PostgresResourceStatements&,
                                       const PostgresTerm&) mutable {
           std::move(branch.done)(VoteAgainst(Vote::kHeldRow, branch.held_by));
         },
         {}});
  }
  Dispatch();
}

bool PostgresBranchThreads::MayBeginBranch() const {
  const QueuedBranch* const next = preparing_.front();
  return next != nullptr && running_ < width_ && waking_ == 0 &&
         (commits_.empty() || *commits_.begin() > next->arrival);
}

void PostgresBranchThreads::Finish(const Job& job) {
  // On a hot row, the next deadlock then costs about a tenth of the time.
  constexpr int kBranchesPerDoubling = 256;
  if (job.kind == kCommit) commits_.erase(job.arrival);
  if (job.kind != kBranch) return;
  if (--running_ == 0 && waking_ > 0) has_no_branch_.notify_all();
  if (++since_deadlock_ < kBranchesPerDoubling) return;
  since_deadlock_ = 0;
  width_ = std::min(2 * width_, options_.connections);
}

bool PostgresBranchThreads::HasQueue() {
  const PlainLock lock(&mu_);
  return preparing_.front() != nullptr && running_ >= width_;
}

bool PostgresBranchThreads::HasParked() {
  const PlainLock lock(&mu_);
  return preparing_.has_parked();
}

void PostgresBranchThreads::Narrow() {
  const PlainLock lock(&mu_);
  width_ = std::max(1, width_ / 2);
  since_deadlock_ = 0;
  widen_at_ = PollLoop::Now() + kTimePerDoubling;
}

// A quiet service would need minutes for the branches that Finish counts.
void PostgresBranchThreads::WidenWithTime() {
  while (width_ < options_.connections && widen_at_ <= PollLoop::Now()) {
    width_ = std::min(2 * width_, options_.connections);
    widen_at_ = widen_at_ + kTimePerDoubling;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
