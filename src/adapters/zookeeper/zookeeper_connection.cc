// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_connection.h"

#include <sys/poll.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/adapters/net/dialer.h"
#include "src/adapters/net/endpoint.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/net/socket.h"
#include "src/adapters/zookeeper/zookeeper_question.h"
#include "src/adapters/zookeeper/zookeeper_wire.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// With a connection that does not come to be, at first.
constexpr absl::Duration kPatienceMin = absl::Seconds(2);

// With one that is silent: a sixth of the session's timeout, which is two of
// the questions that are asked all the time; or this, if the session is short.
constexpr absl::Duration kSilence = absl::Seconds(1);

}  // namespace

ZooKeeperConnection::ZooKeeperConnection(const ZooKeeperOptions& options)
    : options_(options),
      login_(options.username.empty()
                 ? ""
                 : absl::StrCat(options.username, ":", options.password)),
      dialer_("ZooKeeper at " +
                  WithoutCredentials(absl::StrJoin(options.servers, ",")),
              ClusterEndpoints(options.servers), Dialer::Goal::kSocket) {}

absl::Status ZooKeeperConnection::Despair() const {
  const bool in_vain = dialer_.failed_rounds() >= 2;
  return in_vain || !absl::IsUnavailable(status_) ? status_ : absl::OkStatus();
}

absl::Duration ZooKeeperConnection::Patience() const {
  if (state_ == State::kUp) {
    const absl::Duration timeout =  // A server may say anything.
        std::min(session_.timeout,
                 std::max(options_.session_timeout, absl::Minutes(1)));
    return std::max(timeout / 6, std::min(timeout / 3, kSilence));
  }
  // Not for each that was refused: a server that starts may accept one and
  // forget it, and the session must not end while that is waited for.
  const double factor = 1 << std::min<uint32_t>(silences_, 10);
  return std::min(factor * kPatienceMin, options_.session_timeout);
}

// --- To the server -----------------------------------------------------------

void ZooKeeperConnection::Greet() {
  session_.timeout = options_.session_timeout;
  output_.Add(ZooKeeperGreeting(session_));
  // Comes before all that is asked.
  if (!login_.empty()) output_.Add(ZooKeeperLogin(login_));
  state_ = State::kGreeting;
}

void ZooKeeperConnection::Ask(ZooKeeperQuestion question, MonotonicTime now) {
  if (asked_.empty()) heard_at_ = now;
  const int32_t number = NextNumber();
  output_.Add(ZooKeeperAsk(number, question, !login_.empty()));
  asked_.push_back({number, std::move(question)});
}

void ZooKeeperConnection::Flush() {
  if (state_ == State::kUp && write_failed_.ok()) {
    write_failed_ = output_.WriteTo(&socket_);
  }
}

PollLoop::Wait ZooKeeperConnection::Next() const {
  PollLoop::Wait wait;
  if (!write_failed_.ok()) {
    wait.until = MonotonicTime::InfinitePast();
    return wait;
  }
  if (state_ == State::kDown) return dialer_.Next();
  wait.fd = socket_.fd();
  wait.events = output_.empty() ? POLLIN : POLLIN | POLLOUT;
  if (state_ != State::kUp || !asked_.empty()) {
    wait.until = heard_at_ + Patience();
  }
  return wait;
}

// --- From the server ---------------------------------------------------------

ZooKeeperConnection::Progress ZooKeeperConnection::Advance(int events,
                                                           MonotonicTime now) {
  Progress progress;
  absl::Status status = write_failed_;
  if (state_ == State::kDown) {
    auto winner = dialer_.Advance(now, Patience());
    if (!winner.has_value()) {
      if (!dialer_.status().ok()) status_ = dialer_.status();
      return progress;
    }
    socket_ = std::move(winner->socket);
    heard_at_ = now;
    Greet();
  } else if (status.ok() && events != 0) {  // An error is told by reading.
    status = Receive(now, &progress);
  }
  if (status.ok()) status = output_.WriteTo(&socket_);
  const bool waits = state_ != State::kUp || !asked_.empty();
  if (status.ok() && waits && now >= heard_at_ + Patience()) {
    status = absl::UnavailableError(
        absl::StrCat("no answer for ", absl::FormatDuration(Patience())));
    if (state_ != State::kUp) ++silences_;
  }
  if (!status.ok()) {
    Lose(status, now);
    FailAsked(&progress);
  }
  return progress;
}

absl::Status ZooKeeperConnection::Receive(MonotonicTime now,
                                          Progress* progress) {
  char buffer[16 << 10];
  const absl::StatusOr<size_t> got = socket_.Read(buffer, sizeof buffer);
  if (!got.ok()) return got.status();
  if (*got == 0) return absl::OkStatus();
  if (state_ == State::kUp) heard_at_ = now;  // A greeting is short.
  messages_.Feed({buffer, *got});
  while (true) {
    std::string_view message;
    const absl::StatusOr<bool> is_there = messages_.Next(&message);
    if (!is_there.ok() || !*is_there) return is_there.status();
    absl::Status status = state_ == State::kUp ? Hear(message, progress)
                                               : HearServer(message, progress);
    if (!status.ok()) return status;
  }
}

// The answer to the greeting.
absl::Status ZooKeeperConnection::HearServer(std::string_view message,
                                             Progress* progress) {
  absl::Status status = HearGreeting(message, &session_);
  if (!status.ok()) return status;
  if (session_.id == 0) {
    session_ = ZooKeeperSession();
    progress->ended = true;
    return ZooKeeperError(ZooKeeperAnswer::kSessionEnded);
  }
  state_ = State::kUp;
  silences_ = 0;
  progress->came_up = true;
  return status;
}

absl::Status ZooKeeperConnection::Hear(std::string_view message,
                                       Progress* progress) {
  const absl::StatusOr<ZooKeeperReply> reply = HearReply(message);
  if (!reply.ok()) return reply.status();
  session_.seen = std::max(session_.seen, reply->seen);
  if (reply->number == kZooKeeperChange) {
    const absl::StatusOr<std::string> path = HearChange(*reply);
    if (path.ok() && !path->empty()) progress->changed.push_back(*path);
    return path.status();
  }
  if (reply->number == kZooKeeperLogin) return ZooKeeperError(reply->code);
  if (asked_.empty() || reply->number != asked_.front().number) {
    return absl::UnavailableError("it answers what was not asked");
  }
  absl::StatusOr<ZooKeeperAnswer> answer =
      HearAnswer(asked_.front().question.kind, *reply);
  if (!answer.ok()) return answer.status();
  if (answer->status.ok()) dialer_.Confirm();  // It does more than greet.
  answer->status = dialer_.Named(answer->status);
  progress->answered.push_back(
      {std::move(asked_.front().question), *std::move(answer)});
  asked_.pop_front();
  return absl::OkStatus();
}

// --- Ends --------------------------------------------------------------------

void ZooKeeperConnection::FailAsked(Progress* progress) {
  progress->lost = true;
  for (Asked& asked : asked_) {
    ZooKeeperAnswer answer;
    answer.code = ZooKeeperAnswer::kConnectionLoss;
    answer.status = status_;
    answer.unknown = true;
    progress->answered.push_back(
        {std::move(asked.question), std::move(answer)});
  }
  asked_.clear();
}

void ZooKeeperConnection::Lose(const absl::Status& why, MonotonicTime now) {
  status_ = dialer_.Named(why);
  if (is_up()) {
    dialer_.AvoidWinner();
    dialer_.Lost(why, now);
  } else if (!is_down()) {
    dialer_.Rejected(why, now);
  }
  socket_.Close();
  messages_ = ZooKeeperMessages();
  output_ = Output();
  write_failed_ = absl::OkStatus();
  state_ = State::kDown;
}

ZooKeeperConnection::Farewell ZooKeeperConnection::Leave(Progress* progress) {
  Farewell farewell;
  if (state_ == State::kUp) {
    farewell.words = std::exchange(output_, Output());
    farewell.words.Add(ZooKeeperFarewell(NextNumber()));
    farewell.socket = std::move(socket_);
  }
  Lose(absl::UnavailableError("the session was given up"),
       MonotonicTime::InfinitePast());
  FailAsked(progress);
  session_ = ZooKeeperSession();
  dialer_.Restart();
  status_ = absl::OkStatus();
  return farewell;
}

void ZooKeeperConnection::Say(Farewell farewell, absl::Duration patience) {
  const MonotonicTime end = PollLoop::Now() + patience;
  while (farewell.socket.fd() >= 0) {
    const absl::Duration left = end - PollLoop::Now();
    if (left <= absl::ZeroDuration()) return;
    pollfd wait = {farewell.socket.fd(), POLLIN, 0};
    if (!farewell.words.empty()) wait.events |= POLLOUT;
    poll(&wait, 1, static_cast<int>(absl::ToInt64Milliseconds(left)) + 1);
    if (!farewell.words.WriteTo(&farewell.socket).ok()) return;
    // It closes the connection when it has ended the session.
    char answers[4 << 10];
    if (!farewell.socket.Read(answers, sizeof answers).ok()) return;
  }
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
