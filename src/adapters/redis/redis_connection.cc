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
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "src/io/stream.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Role = RedisTarget::Role;

// CLUSTER SLOTS of a cluster whose slots are scattered one by one.
constexpr size_t kClusterReplyMax = size_t{16} << 20;

}  // namespace

RedisConnection::RedisConnection(const RedisOptions& options,
                                 const RedisTarget& target, Kind kind)
    : options_(options),
      target_(target),
      kind_(kind),
      dialer_(target.Name(), target.endpoints, Dialer::Goal::kSocket,
              target.Login(options)) {}

std::vector<std::string> RedisConnection::warnings() const {
  if (info_.eviction_warning.empty()) return {};
  return {absl::StrCat(target_.Name(), ": ", info_.eviction_warning)};
}

bool RedisConnection::KeepAlive(size_t pending, MonotonicTime now) {
  if (!is_up() || pending > 0 ||
      now < last_activity_ + KeepAliveInterval(options_.answer_timeout)) {
    return false;
  }
  Send("*1\r\n$4\r\nPING\r\n", pending, now);
  Flush();
  return true;
}

void RedisConnection::Send(std::string_view command, size_t pending,
                           MonotonicTime now) {
  if (pending == 0) last_activity_ = now;
  stream_.Send(command);
}

bool RedisConnection::Flush() {
  if (state_ != State::kUp) return true;
  if (write_error_.ok()) write_error_ = stream_.Flush();
  return write_error_.ok();
}

PollLoop::Wait RedisConnection::Next(size_t pending) const {
  PollLoop::Wait wait;
  if (!write_error_.ok()) {
    wait.until = MonotonicTime::InfinitePast();
    return wait;
  }
  if (state_ == State::kDown) return dialer_.Next();
  wait = stream_.Next();
  wait.until = last_activity_ + options_.answer_timeout;
  if (is_up() && pending == 0) {
    // A new request does not wake the loop, so wake in time to notice its
    // timeout.
    wait.until =
        std::min(PollLoop::Now() + options_.answer_timeout,
                 last_activity_ + KeepAliveInterval(options_.answer_timeout));
  }
  return wait;
}

RedisConnection::Progress RedisConnection::Advance(int events, size_t pending,
                                                   MonotonicTime now) {
  Progress progress;
  const bool was_up = state_ == State::kUp;
  absl::Status status = write_error_;
  if (state_ == State::kDown) {
    auto winner = dialer_.Advance(now, options_.answer_timeout);
    if (!winner.has_value()) return progress;
    host_ = winner->host;
    password_ = winner->credentials.password;
    last_activity_ = now;
    events = 0;  // They belong to the dialer's descriptor.
    status = stream_.Open(&*winner);
    if (status.ok()) status = StartHandshake();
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
  if (status.ok()) status = stream_.Flush();
  const bool waits = pending > replies || state_ != State::kUp;
  if (status.ok() && waits && now >= last_activity_ + options_.answer_timeout) {
    status = absl::UnavailableError(absl::StrCat(
        "no answer for ", absl::FormatDuration(options_.answer_timeout)));
  }
  progress.came_up = !was_up && state_ == State::kUp;
  if (!status.ok()) progress.lost = Disconnect(stream_.Explain(status), now);
  return progress;
}

// INFO precedes SELECT, which a Sentinel or a cluster rejects with an unclear
// error.
absl::Status RedisConnection::StartHandshake() {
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
    absl::StatusOr<std::string> bytes = RedisCommand(command);
    if (!bytes.ok()) return bytes.status();
    stream_.Send(*bytes);
  }
  handshake_replies_due_ = commands.size();
  auth_due_ = !password_.empty();
  info_due_ = true;
  state_ = State::kHandshake;
  return absl::OkStatus();
}

absl::Status RedisConnection::HandleHandshakeReply(const redisReply& reply) {
  absl::Status status = StatusOf(reply, password_);
  const bool is_auth = std::exchange(auth_due_, false);
  if (!status.ok() && is_auth && !absl::IsUnavailable(status) &&
      !IsError(reply, "DENIED")) {
    // The server's message may quote the password.
    return absl::UnauthenticatedError("Redis refuses the user or the password");
  }
  if (IsError(reply, "NOAUTH") && target_.role == Role::kSentinel) {
    return absl::UnauthenticatedError(
        "a password is required; set sentinel_password");
  }
  if (status.ok() && !is_auth && std::exchange(info_due_, false)) {
    status = CheckServer(TextOf(reply).value_or(""));
  }
  if (status.ok() && --handshake_replies_due_ == 0) state_ = State::kUp;
  return status;
}

absl::Status RedisConnection::CheckServer(std::string_view info) {
  absl::StatusOr<RedisInfo> parsed = RedisInfo::Parse(info, target_.role);
  if (!parsed.ok()) return parsed.status();
  // A lone replica still answers Inspect, and one in a cluster redirects.
  const bool needs_master =
      target_.role == Role::kSentinelMaster ||
      (target_.role == Role::kSingleServer && dialer_.HasAlternative());
  if (parsed->is_replica && needs_master) {
    return absl::UnavailableError("the server is a replica");
  }
  if (options_.strict && !parsed->eviction_warning.empty()) {
    return absl::InvalidArgumentError(parsed->eviction_warning);
  }
  info_ = *std::move(parsed);
  return absl::OkStatus();
}

absl::Status RedisConnection::Receive(MonotonicTime now, Progress* progress) {
  const absl::StatusOr<std::string_view> got = stream_.Receive();
  if (!got.ok()) return got.status();
  if (got->empty()) return absl::OkStatus();
  last_activity_ = now;
  absl::Status status = reader_.Feed(*got);
  while (status.ok()) {
    absl::StatusOr<RedisReply> reply = reader_.Next();
    if (!reply.ok()) return reply.status();
    if (*reply == nullptr) break;
    if (state_ == State::kUp) {
      if ((*reply)->type != REDIS_REPLY_ERROR) dialer_.Confirm();
      progress->replies.push_back(*std::move(reply));
    } else {
      status = HandleHandshakeReply(**reply);
    }
  }
  return status;
}

absl::Status RedisConnection::Disconnect(const absl::Status& why,
                                         MonotonicTime now) {
  if (is_up()) {
    if (target_.role != Role::kSingleServer) dialer_.AvoidWinner();
    dialer_.Lost(why, now);
  } else {
    dialer_.Rejected(why, now);
  }
  stream_ = Stream();
  reader_ = RedisReader();
  write_error_ = absl::OkStatus();
  state_ = State::kDown;
  return dialer_.Named(why);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
