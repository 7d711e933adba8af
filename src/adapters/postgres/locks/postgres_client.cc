// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/locks/postgres_client.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_connection.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/poll_loop.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Limits the requests per transaction, because its row locks block other
// clients.
constexpr size_t kBatchSizeMax = 64;

template <typename Completion>
void RunCompletions(std::vector<Completion> completions) {
  for (Completion& one : completions)
    std::move(one.done)(std::move(one.result));
}

}  // namespace

PostgresClient::PostgresClient(const PostgresTarget* target,
                               const std::string& setup_sql, PollLoop* loop)
    : loop_(loop), connection_(target, setup_sql) {}

void PostgresClient::Close() {
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    error_ = BackendDestroyedError();
    FailAll(error_, &completions);
  }
  RunCompletions(std::move(completions));
}

void PostgresClient::Run(std::vector<PostgresStatement> statements,
                         Durability durability, Done done, Fairness fairness) {
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    queue_.push_back({std::move(statements), durability, std::move(done),
                      std::move(fairness)});
    if (!error_.ok()) FailAll(error_, &completions);
  }
  if (completions.empty()) loop_->Wake();
  RunCompletions(std::move(completions));
}

void PostgresClient::ShortenTimeout(absl::Duration limit) {
  const MutexLock lock(&mu_);
  limit_ = std::min(limit_, limit);
}

PollLoop::Wait PostgresClient::Next() {
  const MutexLock lock(&mu_);
  if (limit_ < absl::InfiniteDuration()) {
    connection_.ShortenTimeout(std::exchange(limit_, absl::InfiniteDuration()),
                               PollLoop::Now());
  }
  PollLoop::Wait wait = connection_.Next();
  if (connection_.is_idle() && !queue_.empty()) {
    wait.until = MonotonicTime::InfinitePast();
  }
  return wait;
}

void PostgresClient::Ready(int events) {
  PostgresConnection::Progress progress =
      connection_.Advance(events, PollLoop::Now());
  if (observer_ != nullptr) observer_(progress);
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    if (progress.outcome.has_value()) {
      FinishBatch(*std::move(progress.outcome), &completions);
    }
    if (!progress.lost.ok())
      FinishBatch({progress.lost, false, {}}, &completions);
    error_ = connection_.status();
    if (!error_.ok()) FailAll(error_, &completions);
    if (connection_.is_idle() && !queue_.empty()) SendBatch();
  }
  RunCompletions(std::move(completions));
}

void PostgresClient::SendBatch() {
  while (!queue_.empty() && batch_.size() < kBatchSizeMax) {
    if (queue_.front().alone && !batch_.empty()) break;
    batch_.push_back(std::move(queue_.front()));
    queue_.pop_front();
    if (batch_.back().alone) break;
  }
  // The sort is stable, so that requests for the same key keep their order.
  std::stable_sort(batch_.begin(), batch_.end(),
                   [](const Request& a, const Request& b) {
                     return a.statements[0].values[0].bytes() <
                            b.statements[0].values[0].bytes();
                   });
  std::vector<const PostgresStatement*> statements;
  Durability durability = Durability::kAsync;
  is_batch_fair_ = connection_.may_reserve();
  for (const Request& request : batch_) {
    for (const PostgresStatement& statement : request.statements) {
      statements.push_back(&statement);
    }
    const auto& last = request.fairness.last;
    if (is_batch_fair_ && last.has_value()) statements.back() = &*last;
    durability = std::min(durability, request.durability);
  }
  for (const Request& request : batch_) {
    const auto& deferred = request.fairness.deferred;
    if (is_batch_fair_ && deferred.has_value())
      statements.push_back(&*deferred);
  }
  connection_.Run(statements, durability, PollLoop::Now());
}

void PostgresClient::FinishBatch(PostgresConnection::Outcome outcome,
                                 std::vector<Completion>* completions) {
  std::vector<Request> batch = std::exchange(batch_, {});
  const bool has_lost_fairness = is_batch_fair_ && !connection_.may_reserve();
  if (outcome.rolled_back && (batch.size() > 1 || has_lost_fairness)) {
    for (auto request = batch.rbegin(); request != batch.rend(); ++request) {
      request->alone = true;
      queue_.push_front(std::move(*request));
    }
    return;
  }
  auto result = outcome.results.begin();
  for (Request& request : batch) {
    if (!outcome.status.ok()) {
      completions->push_back({std::move(request.done), outcome.status});
      continue;
    }
    result += static_cast<ptrdiff_t>(request.statements.size());
    completions->push_back({std::move(request.done), std::move(result[-1])});
  }
}

void PostgresClient::FailAll(const absl::Status& why,
                             std::vector<Completion>* completions) {
  for (Request& request : batch_) {
    completions->push_back({std::move(request.done), why});
  }
  for (Request& request : queue_) {
    completions->push_back({std::move(request.done), why});
  }
  batch_.clear();
  queue_.clear();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
