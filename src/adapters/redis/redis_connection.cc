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
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/endpoint.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/net/socket.h"
#include "src/adapters/redis/redis_info.h"
#include "src/adapters/redis/redis_reply.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

Endpoint EndpointOf(const RedisOptions& options) {
  if (options.unix_socket.empty()) return {options.host, options.port};
  return {options.unix_socket, 0, /*is_path=*/true};
}

std::string NameOf(const RedisOptions& options) {
  if (!options.unix_socket.empty()) return "Redis at " + options.unix_socket;
  return absl::StrCat("Redis at ", WithoutCredentials(options.host), ":",
                      options.port);
}

}  // namespace

RedisConnection::RedisConnection(const RedisOptions& options, Kind kind)
    : options_(options),
      kind_(kind),
      dialer_(NameOf(options), {EndpointOf(options)}, Dialer::Goal::kSocket) {}

std::vector<std::string> RedisConnection::warnings() const {
  if (info_.eviction_warning.empty()) return {};
  return {absl::StrCat(NameOf(options_), ": ", info_.eviction_warning)};
}

bool RedisConnection::KeepAlive(size_t asked, MonotonicTime now) {
  if (!is_up() || asked > 0 ||
      now < heard_at_ + KeepAliveInterval(options_.answer_timeout)) {
    return false;
  }
  Send("*1\r\n$4\r\nPING\r\n", asked, now);
  Flush();
  return true;
}

void RedisConnection::Send(std::string_view command, size_t asked,
                           MonotonicTime now) {
  if (asked == 0) heard_at_ = now;
  output_.Add(command);
}

absl::Status RedisConnection::WriteOut() {
  absl::Status status = greeting_.WriteTo(&socket_);
  if (!status.ok() || !greeting_.empty() || state_ != State::kUp) return status;
  return output_.WriteTo(&socket_);
}

bool RedisConnection::Flush() {
  if (state_ != State::kUp) return true;
  write_failed_ = WriteOut();
  return write_failed_.ok();
}

PollLoop::Wait RedisConnection::Next(size_t asked) const {
  PollLoop::Wait wait;
  if (!write_failed_.ok()) {
    wait.until = MonotonicTime::InfinitePast();
    return wait;
  }
  wait.fd = socket_.fd();
  switch (state_) {
    case State::kDown:
      return dialer_.Next();
    case State::kGreeting:
      wait.events = greeting_.empty() ? POLLIN : POLLIN | POLLOUT;
      break;
    case State::kUp:
      wait.events = output_.empty() ? POLLIN : POLLIN | POLLOUT;
      // Whoever asks next does not wake the loop: it looks by itself.
      if (asked == 0) {
        wait.until =
            std::min(PollLoop::Now() + options_.answer_timeout,
                     heard_at_ + KeepAliveInterval(options_.answer_timeout));
        return wait;
      }
      break;
  }
  wait.until = heard_at_ + options_.answer_timeout;
  return wait;
}

RedisConnection::Progress RedisConnection::Advance(int events, size_t asked,
                                                   MonotonicTime now) {
  Progress progress;
  const bool was_up = state_ == State::kUp;
  absl::Status status = write_failed_;
  if (state_ == State::kDown) {
    auto winner = dialer_.Advance(now, options_.answer_timeout);
    if (!winner.has_value()) return progress;
    socket_ = std::move(winner->socket);
    heard_at_ = now;
    events = 0;  // They were the dialer's.
    status = Greet();
  }
  if (status.ok() && (events & POLLIN) != 0) status = Receive(now, &progress);
  const size_t answers = kind_ == Kind::kAsks ? progress.replies.size() : 0;
  if (answers > asked) {
    progress.replies.resize(asked);
    status.Update(absl::UnavailableError("it answers what was not asked"));
  }
  if (status.ok() && (events & (POLLERR | POLLHUP | POLLNVAL)) != 0 &&
      (events & POLLIN) == 0) {
    status = absl::UnavailableError("the connection was cut");
  }
  if (status.ok()) status = WriteOut();
  const bool waits = asked > answers || state_ != State::kUp;
  if (status.ok() && waits && now >= heard_at_ + options_.answer_timeout) {
    status = absl::UnavailableError(absl::StrCat(
        "no answer for ", absl::FormatDuration(options_.answer_timeout)));
  }
  progress.came_up = !was_up && state_ == State::kUp;
  if (!status.ok()) progress.lost = Lose(status, now);
  return progress;
}

// INFO comes before SELECT, which a Sentinel or a cluster refuses obscurely.
absl::Status RedisConnection::Greet() {
  std::vector<std::vector<std::string_view>> commands;
  if (!options_.password.empty()) {
    commands.push_back({"AUTH"});
    if (!options_.username.empty()) commands[0].push_back(options_.username);
    commands[0].push_back(options_.password);
  }
  commands.push_back({"INFO"});
  const std::string database = absl::StrCat(options_.database);
  if (options_.database != 0) commands.push_back({"SELECT", database});
  greeting_ = Output();
  for (const std::vector<std::string_view>& command : commands) {
    absl::StatusOr<std::string> bytes = RedisCommand(command);
    if (!bytes.ok()) return bytes.status();
    greeting_.Add(*bytes);
  }
  greetings_due_ = commands.size();
  auth_due_ = !options_.password.empty();
  info_due_ = true;
  state_ = State::kGreeting;
  return absl::OkStatus();
}

// An answer to the greeting.
absl::Status RedisConnection::Hear(const redisReply& reply) {
  absl::Status status = StatusOf(reply, options_.password);
  const bool is_auth = std::exchange(auth_due_, false);
  if (!status.ok() && is_auth && !absl::IsUnavailable(status) &&
      !IsError(reply, "DENIED")) {
    // What it says may quote the password.
    return absl::UnauthenticatedError("Redis refuses the user or the password");
  }
  if (status.ok() && !is_auth && std::exchange(info_due_, false)) {
    status = CheckServer(TextOf(reply).value_or(""));
  }
  if (status.ok() && --greetings_due_ == 0) state_ = State::kUp;
  return status;
}

absl::Status RedisConnection::CheckServer(std::string_view info) {
  absl::StatusOr<RedisInfo> parsed = RedisInfo::Parse(info);
  if (!parsed.ok()) return parsed.status();
  // A replica still answers Inspect, so it is better than nothing.
  if (parsed->is_replica && dialer_.HasAlternative()) {
    return absl::UnavailableError("it is a replica");
  }
  if (options_.strict && !parsed->eviction_warning.empty()) {
    return absl::InvalidArgumentError(parsed->eviction_warning);
  }
  info_ = *std::move(parsed);
  return absl::OkStatus();
}

absl::Status RedisConnection::Receive(MonotonicTime now, Progress* progress) {
  char buffer[16 << 10];
  absl::StatusOr<size_t> got = socket_.Read(buffer, sizeof buffer);
  if (!got.ok()) return got.status();
  if (*got == 0) return absl::OkStatus();
  heard_at_ = now;
  absl::Status status = reader_.Feed({buffer, *got});
  while (status.ok()) {
    absl::StatusOr<RedisReply> reply = reader_.Next();
    if (!reply.ok()) return reply.status();
    if (*reply == nullptr) break;
    if (state_ == State::kUp) {
      if ((*reply)->type != REDIS_REPLY_ERROR) dialer_.Confirm();
      progress->replies.push_back(*std::move(reply));
    } else {
      status = Hear(**reply);
    }
  }
  return status;
}

absl::Status RedisConnection::Lose(const absl::Status& why, MonotonicTime now) {
  if (is_up()) {
    dialer_.Lost(why, now);
  } else {
    dialer_.Rejected(why, now);
  }
  socket_.Close();
  reader_ = RedisReader();
  greeting_ = Output();
  output_ = Output();
  write_failed_ = absl::OkStatus();
  state_ = State::kDown;
  return dialer_.Named(why);
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
