// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_client.h"

#include <hiredis/hiredis.h>
#include <sys/poll.h>

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_info.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/mutex.h"
#include "src/internal/progress_counter.h"
#include "src/io/dialer.h"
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

}  // namespace

RedisClient::RedisClient(const RedisOptions* options, const RedisTarget& target,
                         PollLoop* loop, std::function<void()> ask_discovery,
                         ProgressCounter progress)
    : loop_(loop),
      in_cluster_(target.role == RedisTarget::Role::kClusterNode),
      high_water_key_(RedisKeys{false, false, options->prefix + kRedisPrefix}
                          .Of("", 4)
                          .back()),
      check_interval_(target.role == RedisTarget::Role::kSentinel
                          ? absl::InfiniteDuration()
                          : KeepAliveInterval(options->answer_timeout)),
      ask_discovery_(std::move(ask_discovery)),
      progress_(std::move(progress)),
      connection_(*options, target, RedisConnection::Kind::kCommands),
      confirmations_(options->min_replicas, ask_discovery_ != nullptr),
      takeover_(*options) {}

void RedisClient::SetView(const RedisMasterView& view) {
  const MutexLock lock(&mu_);
  confirmations_.OnView(view);
}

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

void RedisClient::SwitchServer(const char* reason) {
  std::vector<Completion> completions;
  {
    const MutexLock lock(&mu_);
    if (!connection_.is_up()) return;
    const absl::Status why =
        connection_.Disconnect(absl::UnavailableError(reason), PollLoop::Now());
    FailSent(why, &completions);
  }
  RunCompletions(std::move(completions));
}

std::string RedisClient::host() {
  const MutexLock lock(&mu_);
  return connection_.host();
}

std::string RedisClient::run_id() {
  const MutexLock lock(&mu_);
  return connection_.info().run_id;
}

std::string RedisClient::replication_id() {
  const MutexLock lock(&mu_);
  return connection_.info().replication_id;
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

bool RedisClient::Defer(Request* request,
                        std::vector<Completion>* completions) {
  const bool defers =
      confirmations_.MustDefer(*request->script, PollLoop::Now());
  if (!defers && !confirmations_.holds_replies()) return false;
  std::string lease = request->words[request->lease_id_at] + request->words[1];
  confirmations_.Withdraw(lease, completions);
  if (!defers) return false;
  const absl::Duration patience = request->timeout;
  auto go_on = [this, later = std::move(*request)](
                   absl::StatusOr<RedisReply> confirmed) mutable {
    Done done = std::move(later.done);
    if (!confirmed.ok()) return std::move(done)(std::move(confirmed));
    Run(std::move(static_cast<RedisRequest&>(later)), std::move(done));
  };
  confirmations_.Defer(std::move(lease), {std::move(go_on), RedisReply()},
                       patience);
  return true;
}

void RedisClient::Send(Request request, std::vector<Completion>* completions) {
  const RedisScript* const script = request.script;
  if (script != nullptr && ask_discovery_ != nullptr &&
      Defer(&request, completions))
    return;
  std::vector<std::string_view> words;
  words.reserve(request.words.size() + 6);
  if (script != nullptr) {
    words = {request.send_text ? "EVAL" : "EVALSHA",
             request.send_text ? script->text : script->sha1};
  }
  words.insert(words.end(), request.words.begin(), request.words.end());
  std::array<std::string, 3> takeover;
  if (script != nullptr && script->takes_takeover) {
    takeover = takeover_.Arguments(PollLoop::Now());
    words.insert(words.end(), takeover.begin(), takeover.end());
  }
  if (script != nullptr) words.push_back(connection_.info().run_id);
  if (request.timeout < absl::InfiniteDuration())
    connection_.answer_timeout().Shorten(request.timeout, PollLoop::Now());
  if (request.asking) {
    connection_.Send("*1\r\n$6\r\nASKING\r\n", sent_.size(), PollLoop::Now());
    sent_.emplace_back();
  }
  connection_.Send(RedisCommand(words), sent_.size(), PollLoop::Now());
  sent_.push_back(std::move(request));
}

MonotonicTime RedisClient::NextInfoAt() const {
  if (infos_due_ > 0 || !connection_.is_up())
    return MonotonicTime::InfiniteFuture();
  return std::min(confirmations_.probe_at(), check_at_);
}

void RedisClient::SendOwnCommands(MonotonicTime now,
                                  std::vector<Completion>* completions) {
  Request wait;
  wait.words = confirmations_.NextWait(connection_.answer_timeout().At(now),
                                       now, completions);
  wait.purpose = Purpose::kWait;
  const bool waits = !wait.words.empty();
  if (waits) Send(std::move(wait), completions);
  if (now < NextInfoAt() && (!waits || ask_discovery_ == nullptr)) return;
  const bool checks = now >= check_at_;
  if (checks) check_at_ = now + check_interval_;
  const absl::Status& refusal = connection_.info().refusal;
  Request info;
  // A refused INFO is tried again, because the user may be granted the right
  // later. A server that lacks the command is not asked again.
  if (checks && !absl::IsUnimplemented(refusal)) {
    info.words = {"INFO"};
    info.purpose = Purpose::kCheckServer;
  } else {
    // PING stands in for a refused INFO. Its reply is read as an INFO without
    // replicas.
    info.words = {"PING"};
    if (refusal.ok()) info.words = {"INFO", "replication"};
    info.purpose = Purpose::kProbeReplicas;
  }
  ++infos_due_;
  Send(std::move(info), completions);
}

absl::Status RedisClient::HandleOwnReply(Purpose purpose,
                                         const redisReply& reply,
                                         std::vector<Completion>* completions) {
  if (purpose == Purpose::kWait) {
    confirmations_.OnWait(reply, completions);
    return absl::OkStatus();
  }
  --infos_due_;
  const std::optional<std::string_view> info = TextOf(reply);
  if (!info.has_value() && !IsRefusal(reply)) {
    absl::Status why = StatusOf(reply);  // Such as BUSY.
    why.Update(absl::UnavailableError("Redis: invalid reply to INFO"));
    confirmations_.OnInfo(why, PollLoop::Now(), completions);
    return absl::OkStatus();
  }
  confirmations_.OnInfo(ParseRedisReplication(info.value_or("")),
                        PollLoop::Now(), completions);
  return purpose == Purpose::kCheckServer ? connection_.CheckServer(reply)
                                          : absl::OkStatus();
}

void RedisClient::NoticeTakeover(MonotonicTime now,
                                 std::vector<Completion>* completions) {
  if (!takeover_.OnInfo(connection_.info(), now)) return;
  Request witness;
  witness.script = &WitnessScript();
  witness.words = {"1", high_water_key_};
  witness.send_text = true;  // A new server has no script yet.
  Send(std::move(witness), completions);
}

void RedisClient::FailSent(const absl::Status& why,
                           std::vector<Completion>* completions) {
  infos_due_ = 0;
  confirmations_.FailAll(why, completions);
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
  std::vector<std::string> all = connection_.info().warnings;
  if (std::string last = confirmations_.Warning(); !last.empty())
    all.push_back(std::move(last));
  for (std::string& one : all)
    one = absl::StrCat(connection_.name(), ": ", one);
  return all;
}

bool RedisClient::is_loading() {
  const MutexLock lock(&mu_);
  return connection_.is_loading();
}

PollLoop::Wait RedisClient::Next() {
  const MutexLock lock(&mu_);
  if (!wanted_) return {};
  connection_.Flush();
  PollLoop::Wait wait = connection_.Next(sent_.size());
  wait.until = std::min(wait.until, NextInfoAt());
  return wait;
}

bool RedisClient::HasCallers() const {
  return !unsent_.empty() || confirmations_.holds_replies() ||
         std::any_of(sent_.begin(), sent_.end(),
                     [](const Request& one) { return one.done != nullptr; });
}

void RedisClient::Ready(int events) {
  std::vector<Completion> completions;
  bool awaits_discovery = false;
  {
    const MutexLock lock(&mu_);
    std::optional<ProgressCounter::Scope> scope;  // For a password function.
    if (ask_discovery_ != nullptr) {
      scope.emplace(progress_);
      if ((events & POLLIN) != 0 && HasCallers()) progress_.Add();
    }
    if (wanted_) completions = Advance(events);
    awaits_discovery = ask_discovery_ != nullptr && connection_.is_up() &&
                       confirmations_.replicas().AwaitsDiscovery();
  }
  if (awaits_discovery) ask_discovery_();
  RunCompletions(std::move(completions));
}

// Returns an error if the connection must be replaced.
absl::Status RedisClient::HandleReply(Request request, RedisReply reply,
                                      bool is_connected,
                                      std::vector<Completion>* completions) {
  if (request.purpose != Purpose::kOther)
    return HandleOwnReply(request.purpose, *reply, completions);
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
  const bool is_split = request.script != nullptr &&
                        request.script->has_parts &&
                        IsError(*reply, "TRYAGAIN");
  if (request.script != nullptr &&
      confirmations_.MustHold(*request.script, *reply)) {
    confirmations_.Hold(*request.script,
                        {std::move(request.done), std::move(reply)},
                        request.timeout);
  } else if (status.ok() ||
             (in_cluster_ && (is_split || IsError(*reply, "MOVED") ||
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
  // A proxy can change its server and keep the connection, so every INFO
  // counts.
  if (connection_.is_up()) NoticeTakeover(now, &completions);
  if (!progress.lost.ok()) {
    FailSent(progress.lost, &completions);
  } else if (progress.came_up) {
    confirmations_.OnInfo(connection_.info().replication, now, &completions);
    check_at_ = now + check_interval_;
    for (Request& request : unsent_) Send(std::move(request), &completions);
    unsent_.clear();
  }
  SendOwnCommands(now, &completions);
  if (!connection_.status().ok())
    Fail(&unsent_, connection_.status(), &completions);
  if (connection_.KeepAlive(sent_.size(), now)) sent_.emplace_back();
  connection_.Flush();
  return completions;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
