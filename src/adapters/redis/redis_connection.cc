// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_connection.h"

#include <hiredis/hiredis.h>
#include <hiredis/read.h>
#include <sys/poll.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_info.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/status.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Role = RedisTarget::Role;

// The limit for a cluster's reply. It fits CLUSTER SLOTS even if each slot is a
// range of its own.
constexpr size_t kClusterReplyMax = size_t{16} << 20;

// A Redis without TLS ignores a TLS handshake. This timeout is short enough for
// a single try to report that cause before it gives up after 2 s.
constexpr absl::Duration kFirstHelloTimeout = absl::Milliseconds(1500);

}  // namespace

RedisConnection::RedisConnection(const RedisOptions& options,
                                 const RedisTarget& target, Kind kind)
    : options_(options),
      target_(target),
      kind_(kind),
      link_(target.Name(), target.endpoints, target.Login(options),
            // A subscriber does not log, because it would repeat the events of
            // the connection for commands.
            kind == Kind::kCommands ? options.log : nullptr),
      answer_timeout_(options.answer_timeout) {}

void RedisConnection::Retarget(const RedisTarget& target, MonotonicTime now) {
  // The error can be ignored: it is meant for pending commands, and no caller
  // waits for those of a subscriber.
  Disconnect(absl::UnavailableError("the masters have changed"), now)
      .IgnoreError();
  target_ = target;
  link_.dialer().set_name(target.Name());
  link_.dialer().SetEndpoints(target.endpoints);
  link_.dialer().Restart();
}

bool RedisConnection::KeepAlive(size_t pending, MonotonicTime now) {
  if (!is_up() || pending > 0 ||
      now < link_.active_at() + KeepAliveInterval(options_.answer_timeout)) {
    return false;
  }
  Send("*1\r\n$4\r\nPING\r\n", pending, now);
  Flush();
  return true;
}

void RedisConnection::Send(std::string_view command, size_t pending,
                           MonotonicTime now) {
  if (pending == 0) link_.MarkActive(now);
  link_.stream().Send(command);
}

absl::Duration RedisConnection::Timeout(MonotonicTime now) const {
  if (is_up()) return answer_timeout_.At(now);
  const bool may_be_plain_text = options_.tls &&
                                 !link_.stream().has_answered() &&
                                 link_.dialer().failed_rounds() == 0;
  return may_be_plain_text
             ? std::min(options_.answer_timeout, kFirstHelloTimeout)
             : options_.answer_timeout;
}

PollLoop::Wait RedisConnection::Next(size_t pending) const {
  const absl::Duration timeout = options_.answer_timeout;
  if (!is_up() || pending > 0)
    return link_.Next(link_.active_at() + Timeout(PollLoop::Now()));
  // A new request does not wake the loop, so wake in time to notice its
  // timeout.
  return link_.Next(std::min(PollLoop::Now() + timeout,
                             link_.active_at() + KeepAliveInterval(timeout)));
}

RedisConnection::Progress RedisConnection::Advance(int events, size_t pending,
                                                   MonotonicTime now) {
  Progress progress;
  const bool was_up = is_up();
  absl::Status status = link_.error();
  if (is_down()) {
    const auto winner = link_.Dial(now, options_.answer_timeout);
    if (!winner.has_value()) return progress;
    host_ = winner->host;
    password_ = winner->credentials.password;
    events = 0;  // They belong to the dialer's descriptor.
    status = link_.error();
    if (status.ok()) StartHandshake();
  }
  if (status.ok() && (events & POLLIN) != 0) status = Receive(now, &progress);
  const size_t replies = kind_ == Kind::kCommands ? progress.replies.size() : 0;
  if (replies > pending) {
    progress.replies.resize(pending);
    status.Update(
        absl::UnavailableError("the server sent more replies than expected"));
  }
  if (status.ok() && (events & (POLLERR | POLLHUP | POLLNVAL)) != 0 &&
      (events & POLLIN) == 0) {
    status = absl::UnavailableError("the connection was cut");
  }
  if (status.ok()) status = link_.Flush();
  if (status.ok()) {
    status = link_.CheckTimeout(pending > replies, now, Timeout(now));
    if (!status.ok()) status = link_.stream().Explain(status);
  } else {
    status = ExplainBreak(status);
  }
  progress.came_up = !was_up && is_up();
  if (!status.ok()) progress.lost = Disconnect(status, now);
  return progress;
}

// A server that hangs does not close its connections, but a sidecar does that
// while it cannot reach the server.
absl::Status RedisConnection::ExplainBreak(const absl::Status& error) const {
  if (link_.stream().has_answered() || IsPermanent(error))
    return link_.stream().Explain(error);
  return WithContext(
      absl::StrCat("closed before any reply (can a proxy or sidecar reach "
                   "Redis, and does the port ",
                   options_.tls ? "serve" : "require", " TLS?)"),
      error);
}

// INFO precedes SELECT, which a Sentinel or a cluster rejects with an unclear
// error.
void RedisConnection::StartHandshake() {
  const bool is_sentinel = target_.role == Role::kSentinel;
  const std::string& user =
      is_sentinel ? options_.sentinel_username : options_.username;
  if (target_.role == Role::kClusterNode)
    reader_ = RedisReader(kClusterReplyMax);
  std::vector<std::vector<std::string_view>> commands;
  if (!password_.empty()) {
    commands.push_back({"AUTH"});
    if (!user.empty()) commands[0].push_back(user);
    commands[0].push_back(password_);
  }
  commands.push_back({"INFO"});
  const std::string database = absl::StrCat(options_.database);
  if (options_.database != 0 && !is_sentinel)
    commands.push_back({"SELECT", database});
  for (const std::vector<std::string_view>& command : commands) {
    link_.stream().Send(RedisCommand(command));
  }
  handshake_replies_due_ = commands.size();
  auth_due_ = !password_.empty();
  info_due_ = true;
}

absl::Status RedisConnection::HandleHandshakeReply(const redisReply& reply) {
  absl::Status status = StatusOf(reply, password_);
  const bool is_auth = std::exchange(auth_due_, false);
  if (IsError(reply, "ERR AUTH <password> called without any password")) {
    return absl::UnauthenticatedError(
        "the default user has no password; remove the password, or name its "
        "user");
  }
  if (!status.ok() && is_auth && !absl::IsUnavailable(status) &&
      !IsError(reply, "DENIED")) {
    // The server's message may quote the password.
    return absl::UnauthenticatedError("Redis refuses the user or the password");
  }
  if (IsError(reply, "NOAUTH") && target_.role == Role::kSentinel) {
    return absl::UnauthenticatedError(
        "a password is required; set sentinel_password");
  }
  const bool is_info = !is_auth && std::exchange(info_due_, false);
  if (is_info && (status.ok() || IsRefusal(reply))) status = CheckServer(reply);
  if (status.ok() && --handshake_replies_due_ == 0) link_.MarkUp();
  return status;
}

absl::Status RedisConnection::CheckServer(const redisReply& reply) {
  absl::StatusOr<RedisInfo> parsed =
      IsRefusal(reply) ? RedisInfo::OfRefusal(StatusOf(reply, password_))
                       : RedisInfo::Parse(TextOf(reply).value_or(""),
                                          target_.role, options_.layout);
  if (!parsed.ok()) return parsed.status();
  // A replica is accepted if it is the only server, because it still answers
  // Inspect. In a cluster, a replica redirects requests to its master.
  const bool needs_master =
      target_.role == Role::kSentinelMaster ||
      (target_.role == Role::kSingleServer && link_.dialer().HasAlternative());
  if (parsed->replication.is_replica && needs_master) {
    return absl::UnavailableError("the server is a replica");
  }
  if (options_.strict && target_.role != Role::kSentinel &&
      !parsed->warnings.empty()) {
    return absl::InvalidArgumentError(
        "the option strict refuses this server: " + parsed->warnings.front());
  }
  info_ = *std::move(parsed);
  return absl::OkStatus();
}

absl::Status RedisConnection::Receive(MonotonicTime now, Progress* progress) {
  const absl::StatusOr<std::string_view> got = link_.stream().Receive();
  if (!got.ok()) return got.status();
  if (got->empty()) return absl::OkStatus();
  link_.MarkActive(now);
  absl::Status status = reader_.Feed(*got);
  while (status.ok()) {
    absl::StatusOr<RedisReply> reply = reader_.Next();
    if (!reply.ok()) return reply.status();
    if (*reply == nullptr) break;
    if (is_up()) {
      if ((*reply)->type != REDIS_REPLY_ERROR) link_.dialer().Confirm();
      progress->replies.push_back(*std::move(reply));
    } else {
      status = HandleHandshakeReply(**reply);
    }
  }
  return status;
}

absl::Status RedisConnection::Disconnect(const absl::Status& why,
                                         MonotonicTime now) {
  if (is_up() && target_.role != Role::kSingleServer)
    link_.dialer().AvoidWinner();
  if (is_up()) answer_timeout_.OnConnectionLost(now);
  reader_ = RedisReader();
  return link_.Disconnect(why, now);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
