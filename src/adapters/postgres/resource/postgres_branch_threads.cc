// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_branch_threads.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_resource_statements.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/io/poll_loop.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kTimePerDoubling = absl::Seconds(3);
constexpr absl::Duration kOverdueAfter = absl::Milliseconds(100);

// A caller without a request key may be unable to retry, so its branch may stay
// in the queue for longer.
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
              [this](const TxnId& id) { return IsAborted(id); }}) {}

PostgresBranchThreads::~PostgresBranchThreads() {
  {
    const MutexLock lock(&mu_);
    stopping_ = true;
  }
  threads_.clear();
}

absl::Status PostgresBranchThreads::Start() {
  absl::Status status = PostgresFencedConnection(&server_).SetUp();
  if (status.ok()) status = watch_.Start();
  for (int i = 0; i <= 2 * options_.connections && status.ok(); ++i) {
    Worker* const worker = &workers_.emplace_back();
    worker->runs_branches = i < options_.connections;
    status = threads_.emplace_back().Start([this, worker] { Serve(worker); });
  }
  return status;
}

void PostgresBranchThreads::Prepare(TxnContext branch, std::string work,
                                    bool stores_refusal,
                                    ResourceDone<Vote> done) {
  const MutexLock lock(&mu_);
  WidenWithTime();
  preparing_.push_back({std::move(branch), std::move(work), stores_refusal,
                        std::move(done), PollLoop::Now(), ++arrivals_, term_});
  Dispatch();
}

void PostgresBranchThreads::RunBranch(QueuedBranch branch,
                                      PostgresResourceStatements& statements) {
  const absl::Duration patience = Patience(options_, branch.context);
  Vote vote = PollLoop::Now() - branch.since > patience
                  ? VoteOverloaded(patience)
                  : statements.Prepare(branch.term, branch.context, branch.work,
                                       branch.stores_refusal, branch.may_wait);
  {
    const MutexLock lock(&mu_);
    is_aborted_.erase(branch.context.id);
  }
  std::move(branch.done)(std::move(vote));
}

void PostgresBranchThreads::Apply(const TxnId& id, Decision decision,
                                  ResourceDone<absl::Status> done) {
  PostJob(decision == Decision::kCommit ? kCommit : kOther,
          [id, decision, reply = std::move(done)](
              PostgresResourceStatements& statements,
              const PostgresTerm& term) mutable {
            std::move(reply)(statements.Finish(term, id, decision));
          });
}

void PostgresBranchThreads::PostJob(Kind kind, Call call) {
  const MutexLock lock(&mu_);
  finishing_.push_back({kind, ++arrivals_, std::move(call), term_});
  if (kind == kCommit) commits_.insert(arrivals_);
  Dispatch();
}

void PostgresBranchThreads::Interrupt(const TxnId& id) {
  std::optional<QueuedBranch> dropped;
  {
    const MutexLock lock(&mu_);
    if (const auto running = is_aborted_.find(id);
        running != is_aborted_.end()) {
      // PostgresRowWatch cancels the statement at its next check.
      running->second = true;
      return;
    }
    const auto queued = std::find_if(
        preparing_.begin(), preparing_.end(),
        [&id](const QueuedBranch& one) { return one.context.id == id; });
    if (queued == preparing_.end()) return;
    dropped = std::move(*queued);
    preparing_.erase(queued);
    Dispatch();
  }
  std::move(dropped->done)(VoteAborted());
}

bool PostgresBranchThreads::IsAborted(const TxnId& id) {
  const MutexLock lock(&mu_);
  const auto running = is_aborted_.find(id);
  return running != is_aborted_.end() && running->second;
}

absl::Status PostgresBranchThreads::SetTerm(absl::StatusOr<PostgresTerm> term) {
  if (!term.ok()) return term.status();
  const MutexLock lock(&mu_);
  if (term_.identity.epoch != 0 && term_.participant != term->participant &&
      (term_.is_database || term->is_database)) {
    return absl::FailedPreconditionError("this PostgresResource belongs to " +
                                         Quoted(term_.participant, 200) +
                                         "; open another one");
  }
  term_ = *term;
  const auto check = [&term](PostgresTerm& queued) {
    queued.has_ended |= queued.participant == term->participant &&
                        queued.identity.epoch < term->identity.epoch;
  };
  for (QueuedBranch& branch : preparing_) check(branch.term);
  for (Job& job : finishing_) check(job.term);
  return absl::OkStatus();
}

void PostgresBranchThreads::Serve(Worker* worker) {
  PostgresResourceStatements statements(&server_, &work_, &options_, &watch_);
  while (std::optional<Job> job = AwaitJob(worker, statements.is_connected()))
    job->call(statements, job->term);
}

std::optional<PostgresBranchThreads::Job> PostgresBranchThreads::AwaitJob(
    Worker* worker, bool is_connected) {
  const MutexLock lock(&mu_);
  const bool was_connected = std::exchange(worker->is_connected, is_connected);
  if (const std::optional<Job> ended = std::exchange(worker->job, {})) {
    Finish(*ended);
    if (!was_connected && !is_connected) Rest(*worker);
  }
  idle_.insert(is_connected ? idle_.end() : idle_.begin(), worker);
  Dispatch();
  mu_.Await([this, worker]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return stopping_ || worker->job.has_value();
  });
  if (stopping_ || !worker->job.has_value()) return std::nullopt;
  Job& job = *worker->job;
  return Job{job.kind, job.arrival, std::move(job.call), std::move(job.term)};
}

// Pauses a thread that has failed to connect, for example because the server
// allows no further connection. Such a thread fails each job at once, so it
// would take all jobs away from the threads that are connected.
void PostgresBranchThreads::Rest(const Worker& worker) {
  Dispatch();
  const auto can_stand_in = [&worker](const Worker& other) {
    return other.is_connected && other.runs_branches == worker.runs_branches;
  };
  mu_.AwaitWithTimeout(
      [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
        return stopping_ ||
               std::none_of(workers_.begin(), workers_.end(), can_stand_in);
      },
      absl::Seconds(2));
}

// Gives jobs to idle threads, starting with the one that was busy last. Its
// server process is still in the processor's cache, and a thread that is never
// needed opens no connection.
void PostgresBranchThreads::Dispatch() {
  for (size_t i = idle_.size(); i-- > 0;) {
    if (finishing_.empty() && !MayBeginBranch()) return;
    Worker* const worker = idle_[i];
    worker->job = TakeJobFor(*worker);
    if (!worker->job.has_value()) continue;
    idle_.erase(idle_.begin() + static_cast<ptrdiff_t>(i));
  }
}

std::optional<PostgresBranchThreads::Job> PostgresBranchThreads::TakeJobFor(
    const Worker& worker) {
  if (worker.runs_branches && MayBeginBranch()) {
    const bool may_wait = !IsOverdue() || !preparing_.front().IsRetried();
    if (may_wait) ++running_;
    QueuedBranch first = std::move(preparing_.front());
    preparing_.pop_front();
    first.may_wait = may_wait;
    is_aborted_[first.context.id] = false;
    return Job{may_wait ? kBranch : kOverdueBranch,
               0,
               [this, branch = std::move(first)](
                   PostgresResourceStatements& statements,
                   const PostgresTerm& /*term*/) mutable {
                 RunBranch(std::move(branch), statements);
               },
               {}};
  }
  if (finishing_.empty()) return std::nullopt;
  // A thread for branches may also run a commit that arrived before all queued
  // branches, because those branches must wait for that commit anyway.
  Job& next = finishing_.front();
  const bool is_first =
      preparing_.empty() || next.arrival < preparing_.front().arrival;
  if (worker.runs_branches && (next.kind != kCommit || !is_first))
    return std::nullopt;
  Job job = std::move(next);
  finishing_.pop_front();
  return job;
}

bool PostgresBranchThreads::MayBeginBranch() const {
  return !preparing_.empty() &&
         (running_ < width_ ||
          (IsOverdue() && preparing_.front().IsRetried())) &&
         (commits_.empty() || *commits_.begin() > preparing_.front().arrival);
}

void PostgresBranchThreads::Finish(const Job& job) {
  if (job.kind == kCommit) commits_.erase(job.arrival);
  if (job.kind == kBranch) --running_;
}

bool PostgresBranchThreads::IsOverdue() const {
  return !preparing_.empty() &&
         PollLoop::Now() - preparing_.front().since >= kOverdueAfter;
}

bool PostgresBranchThreads::HasQueue() {
  const MutexLock lock(&mu_);
  // PostgresRowWatch calls this periodically, which also starts the branches
  // that have become overdue.
  Dispatch();
  return IsOverdue() && static_cast<int>(is_aborted_.size()) >= width_;
}

void PostgresBranchThreads::Narrow() {
  const MutexLock lock(&mu_);
  width_ = std::max(1, width_ / 2);
  widen_at_ = PollLoop::Now() + kTimePerDoubling;
}

void PostgresBranchThreads::WidenWithTime() {
  while (width_ < options_.connections && widen_at_ <= PollLoop::Now()) {
    width_ = std::min(2 * width_, options_.connections);
    widen_at_ = widen_at_ + kTimePerDoubling;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
