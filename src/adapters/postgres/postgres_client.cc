// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_client.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/postgres/postgres_connection.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/mutex_lock.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// Of one transaction: others wait for the rows that it has changed.
constexpr size_t kTogetherMax = 64;

template <typename Told>
void Tell(std::vector<Told> told) {
  for (Told& one : told) std::move(one.done)(std::move(one.result));
}

}  // namespace

PostgresClient::PostgresClient(const PostgresTarget* target,
                               const std::string& greeting, PollLoop* loop)
    : loop_(loop), connection_(target, greeting) {}

void PostgresClient::Close() {
  std::vector<Told> told;
  {
    const MutexLock lock(&mu_);
    refusal_ = absl::UnavailableError("the backend is being destroyed");
    FailAll(refusal_, &told);
  }
  Tell(std::move(told));
}

void PostgresClient::Ask(std::vector<PostgresStatement> statements,
                         Durability durability, Done done) {
  std::vector<Told> told;
  {
    const MutexLock lock(&mu_);
    queue_.push_back({std::move(statements), durability, std::move(done)});
    if (!refusal_.ok()) FailAll(refusal_, &told);
  }
  if (told.empty()) loop_->Wake();
  Tell(std::move(told));
}

PollLoop::Wait PostgresClient::Next() {
  PollLoop::Wait wait = connection_.Next();
  const MutexLock lock(&mu_);
  if (connection_.is_idle() && !queue_.empty()) {
    wait.until = MonotonicTime::InfinitePast();
  }
  return wait;
}

void PostgresClient::Ready(int events) {
  PostgresConnection::Progress progress =
      connection_.Advance(events, PollLoop::Now());
  std::vector<Told> told;
  {
    const MutexLock lock(&mu_);
    if (progress.outcome.has_value()) {
      Conclude(*std::move(progress.outcome), &told);
    }
    if (!progress.lost.ok()) Conclude({progress.lost, false, {}}, &told);
    refusal_ = connection_.status();
    if (!refusal_.ok()) FailAll(refusal_, &told);
    if (connection_.is_idle() && !queue_.empty()) AskNext();
  }
  Tell(std::move(told));
}

void PostgresClient::AskNext() {
  while (!queue_.empty() && asked_.size() < kTogetherMax) {
    if (queue_.front().alone && !asked_.empty()) break;
    asked_.push_back(std::move(queue_.front()));
    queue_.pop_front();
    if (asked_.back().alone) break;
  }
  // What is about one key stays in order.
  std::stable_sort(asked_.begin(), asked_.end(),
                   [](const Question& a, const Question& b) {
                     return a.statements[0].values[0].bytes() <
                            b.statements[0].values[0].bytes();
                   });
  std::vector<const PostgresStatement*> statements;
  Durability durability = Durability::kSoon;
  for (const Question& question : asked_) {
    for (const PostgresStatement& statement : question.statements) {
      statements.push_back(&statement);
    }
    durability = std::min(durability, question.durability);
  }
  connection_.Run(statements, durability, PollLoop::Now());
}

void PostgresClient::Conclude(PostgresConnection::Outcome outcome,
                              std::vector<Told>* told) {
  std::vector<Question> asked = std::exchange(asked_, {});
  if (outcome.undone && asked.size() > 1) {
    for (auto question = asked.rbegin(); question != asked.rend(); ++question) {
      question->alone = true;
      queue_.push_front(std::move(*question));
    }
    return;
  }
  auto result = outcome.results.begin();
  for (Question& question : asked) {
    if (!outcome.status.ok()) {
      told->push_back({std::move(question.done), outcome.status});
      continue;
    }
    result += static_cast<ptrdiff_t>(question.statements.size());
    told->push_back({std::move(question.done), std::move(result[-1])});
  }
}

void PostgresClient::FailAll(const absl::Status& why, std::vector<Told>* told) {
  for (Question& question : asked_) {
    told->push_back({std::move(question.done), why});
  }
  for (Question& question : queue_) {
    told->push_back({std::move(question.done), why});
  }
  asked_.clear();
  queue_.clear();
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
