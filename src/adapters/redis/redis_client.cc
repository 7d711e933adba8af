// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_client.h"

#include <sys/poll.h>

#include <algorithm>
#include <deque>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/internal/mutex_lock.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

namespace {

template <typename Told>
void Tell(std::vector<Told> told) {
  for (Told& one : told) {
    if (one.done != nullptr) std::move(one.done)(std::move(one.reply));
  }
}

}  // namespace

RedisClient::RedisClient(const RedisOptions* options, PollLoop* loop)
    : loop_(loop), connection_(*options, RedisConnection::Kind::kAsks) {}

void RedisClient::Close() {
  std::vector<Told> told;
  {
    const MutexLock lock(&mu_);
    closed_ = absl::UnavailableError("the backend is being destroyed");
    Fail(&sent_, closed_, &told);
    Fail(&early_, closed_, &told);
  }
  Tell(std::move(told));
}

void RedisClient::Run(const RedisScript& script, std::vector<std::string> keys,
                      std::vector<std::string> arguments, Done done) {
  Question question{&script,
                    {absl::StrCat(keys.size())},
                    std::move(done),
                    /*lease_id_at=*/1 + keys.size()};
  question.words.reserve(1 + keys.size() + arguments.size());
  for (auto* const words : {&keys, &arguments}) {
    std::move(words->begin(), words->end(), std::back_inserter(question.words));
  }
  std::vector<Told> told;
  bool wake = false;
  {
    const MutexLock lock(&mu_);
    const absl::Status& status = closed_.ok() ? connection_.status() : closed_;
    if (!status.ok()) {
      told.push_back({std::move(question.done), status});
    } else if (!connection_.is_up()) {
      early_.push_back(std::move(question));
    } else {
      Send(std::move(question), &told);
      if (!loop_->OnOwnThread()) {  // There Next sends all that is asked now.
        connection_.Flush();
        // The loop waits for answers anyway.
        wake = connection_.Next(sent_.size()).events != POLLIN;
      }
    }
  }
  if (wake) loop_->Wake();
  Tell(std::move(told));
}

void RedisClient::Send(Question question, std::vector<Told>* told) {
  const RedisScript& script = *question.script;
  std::vector<std::string_view> words = {
      question.in_full ? "EVAL" : "EVALSHA",
      question.in_full ? script.text : script.sha1};
  words.insert(words.end(), question.words.begin(), question.words.end());
  words.push_back(connection_.run_id());
  absl::StatusOr<std::string> command = RedisCommand(words);
  if (!command.ok()) {
    return told->push_back({std::move(question.done), command.status()});
  }
  connection_.Send(*command, sent_.size(), PollLoop::Now());
  sent_.push_back(std::move(question));
}

void RedisClient::Fail(std::deque<Question>* questions, const absl::Status& why,
                       std::vector<Told>* told) {
  for (Question& question : *questions) {
    told->push_back({std::move(question.done), why});
  }
  questions->clear();
}

std::vector<std::string> RedisClient::warnings() {
  const MutexLock lock(&mu_);
  return connection_.warnings();
}

PollLoop::Wait RedisClient::Next() {
  const MutexLock lock(&mu_);
  connection_.Flush();
  return connection_.Next(sent_.size());
}

void RedisClient::Ready(int events) {
  std::vector<Told> told;
  {
    const MutexLock lock(&mu_);
    told = Advance(events);
  }
  Tell(std::move(told));
}

std::vector<RedisClient::Told> RedisClient::Advance(int events) {
  std::vector<Told> told;
  const MonotonicTime now = PollLoop::Now();
  RedisConnection::Progress progress =
      connection_.Advance(events, sent_.size(), now);
  bool demoted = false;  // The master is another one now, perhaps elsewhere.
  for (RedisReply& reply : progress.replies) {
    Question question = std::move(sent_.front());
    sent_.pop_front();
    if (question.script == nullptr) continue;
    if (IsError(*reply, "NOSCRIPT") && !question.in_full &&
        progress.lost.ok()) {
      question.in_full = true;  // Nothing has happened yet.
      Send(std::move(question), &told);
      continue;
    }
    absl::Status status =
        StatusOf(*reply, question.words[question.lease_id_at]);
    demoted = demoted || IsError(*reply, "READONLY");
    if (status.ok()) {
      told.push_back({std::move(question.done), std::move(reply)});
    } else {
      told.push_back({std::move(question.done), std::move(status)});
    }
  }
  if (demoted && progress.lost.ok()) {
    progress.lost =
        connection_.Lose(absl::UnavailableError("it is a replica now"), now);
  }
  if (!progress.lost.ok()) {
    Fail(&sent_, progress.lost, &told);
  } else if (progress.came_up) {
    for (Question& question : early_) Send(std::move(question), &told);
    early_.clear();
  }
  if (!connection_.status().ok()) Fail(&early_, connection_.status(), &told);
  if (connection_.KeepAlive(sent_.size(), now)) sent_.emplace_back();
  connection_.Flush();
  return told;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
