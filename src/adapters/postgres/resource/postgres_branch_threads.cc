// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_branch_threads.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_resource_statements.h"
#include "src/internal/plain_mutex.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/databases/sql_session.h"
#include "trivet/adapters/postgres/postgres_resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

PostgresBranchThreads::PostgresBranchThreads(PostgresTarget target,
                                             SqlWork work,
                                             PostgresResourceOptions options)
    : server_(std::move(target)),
      work_(std::move(work)),
      options_(options),
      expiry_(options.key_retention),
      width_(options.connections),
      watch_(&server_, options.lock_timeout,
             {[this] { return HasQueue(); }, [this] { Narrow(); }}) {}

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

void PostgresBranchThreads::Post(Kind kind, Call call) {
  {
    const PlainLock lock(&mu_);
    (kind == kBranch ? preparing_ : finishing_)
        .push_back({kind, ++arrivals_, std::move(call), term_});
    if (kind == kCommit) commits_.insert(arrivals_);
    Dispatch();
    if (kind != kBranch || preparing_.empty()) return;
  }
  watch_.NoteQueue();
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
  while (!stopping_ && !worker->job.has_value()) lock.Wait(&worker->wake);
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
    std::deque<Job>* const queue = QueueFor(*worker);
    if (queue == nullptr) continue;
    worker->job = std::move(queue->front());
    queue->pop_front();
    if (queue == &preparing_) ++running_;
    idle_.erase(idle_.begin() + static_cast<ptrdiff_t>(i));
    worker->wake.notify_one();
  }
}

std::deque<PostgresBranchThreads::Job>* PostgresBranchThreads::QueueFor(
    const Worker& worker) {
  if (worker.runs_branches && MayBeginBranch()) return &preparing_;
  if (finishing_.empty()) return nullptr;
  if (!worker.runs_branches) return &finishing_;
  // Such a commit delays only branches that must wait for it anyway.
  const Job& next = finishing_.front();
  const bool is_first =
      preparing_.empty() || next.arrival < preparing_.front().arrival;
  return next.kind == kCommit && is_first ? &finishing_ : nullptr;
}

bool PostgresBranchThreads::MayBeginBranch() const {
  return !preparing_.empty() && running_ < width_ &&
         (commits_.empty() || *commits_.begin() > preparing_.front().arrival);
}

void PostgresBranchThreads::Finish(const Job& job) {
  // On a hot row, the next deadlock then costs about a tenth of the time.
  constexpr int kBranchesPerDoubling = 256;
  if (job.kind == kCommit) commits_.erase(job.arrival);
  if (job.kind != kBranch) return;
  --running_;
  if (++since_deadlock_ < kBranchesPerDoubling) return;
  since_deadlock_ = 0;
  width_ = std::min(2 * width_, options_.connections);
}

bool PostgresBranchThreads::HasQueue() {
  const PlainLock lock(&mu_);
  return !preparing_.empty() && running_ >= width_;
}

void PostgresBranchThreads::Narrow() {
  const PlainLock lock(&mu_);
  width_ = std::max(1, width_ / 2);
  since_deadlock_ = 0;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
