// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_client.h"

#include <hiredis/hiredis.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/mutex_lock.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

template <typename Completion>
void RunCompletions(std::vector<Completion> completions) {
  for (Completion& one : completions) {
    if (one.done != nullptr) std::move(one.done)(std::move(one.reply));
  }
}

// Ends a WAIT in time for its caller to learn the reason.
constexpr absl::Duration kWaitMax = absl::Seconds(1);

// Whether a script has granted or renewed a lease; see redis_scripts.h.
bool IsGrant(const redisReply& reply) {
  const auto parts = ElementsOf(reply);
  return parts.size() == 3 && IntOf(*parts[0]) == 1;
}

}  // namespace

RedisClient::RedisClient(const RedisOptions* options, const RedisTarget& target,
                         PollLoop* loop)
    : loop_(loop),
      in_cluster_(target.role == RedisTarget::Role::kClusterNode),
      min_replicas_(options->min_replicas),
      connection_(*options, target, RedisConnection::Kind::kCommands) {}

void RedisClient::Close(const absl::Status& why) {
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    closed_ = why;
    wanted_ = false;
    FailSent(closed_, &completions);
    Fail(&unsent_, closed_, &completions);
  }
  RunCompletions(std::move(completions));
}

void RedisClient::SetEndpoints(std::vector<Endpoint> endpoints) {
  const MutexLock lock(&mu_);
  connection_.SetEndpoints(std::move(endpoints));
}

void RedisClient::SwitchServer() {
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    if (!connection_.is_up()) return;
    const absl::Status why = connection_.Disconnect(
        absl::UnavailableError("trying another server"), PollLoop::Now());
    FailSent(why, &completions);
  }
  RunCompletions(std::move(completions));
}

std::string RedisClient::host() {
  const MutexLock lock(&mu_);
  return connection_.host();
}

void RedisClient::Run(RedisRequest command, Done done) {
  Request request{std::move(command), std::move(done)};
  std::vector<Completion> completions;
  bool wake = false;
  {
    const MutexLock lock(&mu_);
    const absl::Status& status = closed_.ok() ? connection_.status() : closed_;
    if (!status.ok()) {
      completions.push_back({std::move(request.done), status});
    } else if (!connection_.is_up()) {
      unsent_.push_back(std::move(request));
      wake = !std::exchange(wanted_, true);
    } else {
      const bool is_urgent = request.timeout < absl::InfiniteDuration();
      Send(std::move(request), &completions);
      if (!loop_->OnOwnThread()) {  // On that thread, Next flushes.
        connection_.Flush();
        // The loop already polls for replies.
        wake = is_urgent || connection_.Next(sent_.size()).events != POLLIN;
      }
    }
  }
  if (wake) loop_->Wake();
  RunCompletions(std::move(completions));
}

void RedisClient::Send(Request request, std::vector<Completion>* completions) {
  const RedisScript* const script = request.script;
  std::vector<std::string_view> words;
  words.reserve(request.words.size() + 3);
  if (script != nullptr) {
    words = {request.send_text ? "EVAL" : "EVALSHA",
             request.send_text ? script->text : script->sha1};
  }
  words.insert(words.end(), request.words.begin(), request.words.end());
  if (script != nullptr) words.push_back(connection_.run_id());
  absl::StatusOr<std::string> command = RedisCommand(words);
  if (!command.ok()) {
    return completions->push_back({std::move(request.done), command.status()});
  }
  if (request.timeout < absl::InfiniteDuration())
    connection_.answer_timeout().Shorten(request.timeout, PollLoop::Now());
  if (request.asking) {
    connection_.Send("*1\r\n$6\r\nASKING\r\n", sent_.size(), PollLoop::Now());
    sent_.emplace_back();
  }
  connection_.Send(*command, sent_.size(), PollLoop::Now());
  sent_.push_back(std::move(request));
}

void RedisClient::SendWait(std::vector<Completion>* completions) {
  const absl::Duration limit =
      std::clamp(connection_.answer_timeout().At(PollLoop::Now()) / 2,
                 absl::Milliseconds(1), kWaitMax);
  Request wait;
  wait.words = {"WAIT", absl::StrCat(min_replicas_),
                absl::StrCat(absl::ToInt64Milliseconds(limit))};
  wait.is_wait = true;
  confirming_.swap(unconfirmed_);
  Send(std::move(wait), completions);
}

void RedisClient::HandleWait(const redisReply& reply,
                             std::vector<Completion>* completions) {
  absl::Status status = StatusOf(reply);
  const int64_t replicas = IntOf(reply).value_or(0);
  if (status.ok() && replicas < min_replicas_) {
    status = absl::UnavailableError(
        absl::StrCat("Redis: the lease has reached ", replicas,
                     " replicas, and min_replicas is ", min_replicas_,
                     "; check INFO REPLICATION on the master"));
  }
  for (Completion& grant : std::exchange(confirming_, {})) {
    if (!status.ok()) grant.reply = status;
    completions->push_back(std::move(grant));
  }
}

void RedisClient::FailSent(const absl::Status& why,
                           std::vector<Completion>* completions) {
  for (auto* const grants : {&confirming_, &unconfirmed_}) {
    for (Completion& grant : *grants)
      completions->push_back({std::move(grant.done), why});
    grants->clear();
  }
  Fail(&sent_, why, completions);
}

void RedisClient::Fail(std::deque<Request>* requests, const absl::Status& why,
                       std::vector<Completion>* completions) {
  for (Request& request : *requests) {
    completions->push_back({std::move(request.done), why});
  }
  requests->clear();
}

std::vector<std::string> RedisClient::warnings() {
  const MutexLock lock(&mu_);
  return connection_.warnings();
}

bool RedisClient::is_loading() {
  const MutexLock lock(&mu_);
  return connection_.is_loading();
}

PollLoop::Wait RedisClient::Next() {
  const MutexLock lock(&mu_);
  if (!wanted_) return {};
  connection_.Flush();
  return connection_.Next(sent_.size());
}

void RedisClient::Ready(int events) {
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    if (wanted_) completions = Advance(events);
  }
  RunCompletions(std::move(completions));
}

// Returns an error if the connection must be replaced.
absl::Status RedisClient::HandleReply(Request request, RedisReply reply,
                                      bool is_connected,
                                      std::vector<Completion>* completions) {
  if (request.is_wait) HandleWait(*reply, completions);
  if (request.done == nullptr) return absl::OkStatus();
  if (IsError(*reply, "NOSCRIPT") && !request.send_text && is_connected) {
    request.send_text = true;  // The script did not run.
    Send(std::move(request), completions);
    return absl::OkStatus();
  }
  std::string_view secret;
  if (request.script != nullptr) secret = request.words[request.lease_id_at];
  absl::Status status = StatusOf(*reply, secret);
  absl::Status unusable;
  if (IsError(*reply, "READONLY")) {
    unusable = absl::UnavailableError("the server is a replica now");
  } else if (IsError(*reply, "NOAUTH")) {
    unusable = status = absl::UnavailableError("the login has expired");
  }
  if (min_replicas_ > 0 && request.script != nullptr && IsGrant(*reply)) {
    unconfirmed_.push_back({std::move(request.done), std::move(reply)});
  } else if (status.ok() || (in_cluster_ && (IsError(*reply, "MOVED") ||
                                             IsError(*reply, "ASK")))) {
    completions->push_back({std::move(request.done), std::move(reply)});
  } else {
    completions->push_back({std::move(request.done), std::move(status)});
  }
  return unusable;
}

std::vector<RedisClient::Completion> RedisClient::Advance(int events) {
  std::vector<Completion> completions;
  const MonotonicTime now = PollLoop::Now();
  RedisConnection::Progress progress =
      connection_.Advance(events, sent_.size(), now);
  absl::Status unusable;  // Why the connection must be replaced.
  for (RedisReply& reply : progress.replies) {
    Request request = std::move(sent_.front());
    sent_.pop_front();
    unusable.Update(HandleReply(std::move(request), std::move(reply),
                                progress.lost.ok(), &completions));
  }
  if (!unusable.ok() && progress.lost.ok()) {
    progress.lost = connection_.Disconnect(unusable, now);
  }
  if (!progress.lost.ok()) {
    FailSent(progress.lost, &completions);
  } else if (progress.came_up) {
    for (Request& request : unsent_) Send(std::move(request), &completions);
    unsent_.clear();
  }
  if (confirming_.empty() && !unconfirmed_.empty()) SendWait(&completions);
  if (!connection_.status().ok())
    Fail(&unsent_, connection_.status(), &completions);
  if (connection_.KeepAlive(sent_.size(), now)) sent_.emplace_back();
  connection_.Flush();
  return completions;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
