// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_branch_threads.h"

#include <algorithm>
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
  preparing_.wake.notify_all();
  finishing_.wake.notify_all();
  threads_.clear();
}

absl::Status PostgresBranchThreads::Start() {
  absl::Status status = PostgresFencedConnection(&server_).CreateTables();
  if (status.ok()) status = watch_.Start();
  for (int i = 0; i <= 2 * options_.connections && status.ok(); ++i) {
    Queue* const queue = i < options_.connections ? &preparing_ : &finishing_;
    status = threads_.emplace_back().Start([this, queue] { Serve(queue); });
  }
  return status;
}

void PostgresBranchThreads::Post(Kind kind, Call call) {
  {
    const PlainLock lock(&mu_);
    Queue& queue = kind == kBranch ? preparing_ : finishing_;
    queue.jobs.push_back({kind, ++arrivals_, std::move(call), term_});
    if (kind == kCommit) commits_.insert(arrivals_);
    if (kind != kBranch || MayBeginBranch()) return queue.wake.notify_one();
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

void PostgresBranchThreads::Serve(Queue* queue) {
  PostgresResourceStatements statements(&server_, &work_, &options_, &watch_);
  while (std::optional<Job> job = Take(queue)) {
    job->call(statements, job->term);
    Finish(*job);
  }
}

bool PostgresBranchThreads::MayBeginBranch() const {
  return !preparing_.jobs.empty() && running_ < width_ &&
         (commits_.empty() ||
          *commits_.begin() > preparing_.jobs.front().arrival);
}

std::optional<PostgresBranchThreads::Job> PostgresBranchThreads::Take(
    Queue* queue) {
  const PlainLock lock(&mu_);
  const bool is_branch = queue == &preparing_;
  while (!stopping_ && (is_branch ? !MayBeginBranch() : queue->jobs.empty()))
    lock.Wait(&queue->wake);
  if (stopping_) return std::nullopt;
  Job job = std::move(queue->jobs.front());
  queue->jobs.pop_front();
  if (is_branch) ++running_;
  if (is_branch && MayBeginBranch()) queue->wake.notify_one();
  return job;
}

void PostgresBranchThreads::Finish(const Job& job) {
  // On a hot row, the next deadlock then costs about a tenth of the time.
  constexpr int kBranchesPerDoubling = 256;
  const PlainLock lock(&mu_);
  if (job.kind == kCommit) {
    commits_.erase(job.arrival);
    if (MayBeginBranch()) preparing_.wake.notify_one();
  } else if (job.kind == kBranch) {  // This thread takes the next one.
    --running_;
    if (++since_deadlock_ < kBranchesPerDoubling) return;
    since_deadlock_ = 0;
    width_ = std::min(2 * width_, options_.connections);
  }
}

bool PostgresBranchThreads::HasQueue() {
  const PlainLock lock(&mu_);
  return !preparing_.jobs.empty() && running_ >= width_;
}

void PostgresBranchThreads::Narrow() {
  const PlainLock lock(&mu_);
  width_ = std::max(1, width_ / 2);
  since_deadlock_ = 0;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
