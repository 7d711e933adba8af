// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_client.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/net/socket.h"
#include "src/adapters/zookeeper/zookeeper_connection.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_question.h"
#include "src/internal/mutex_lock.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// Until a server has heard that the session is over.
constexpr absl::Duration kFarewell = absl::Seconds(1);

template <typename Calls>
void Run(Calls calls) {
  for (auto& call : calls) std::move(call)();
}

}  // namespace

ZooKeeperClient::ZooKeeperClient(const ZooKeeperOptions* options,
                                 PollLoop* loop)
    : options_(*options),
      loop_(loop),
      leases_(options->base == "/" ? "" : options->base),
      connection_(*options) {}

void ZooKeeperClient::Do(absl::FunctionRef<void(ZooKeeperLeases*)> act) {
  Calls calls;
  {
    const MutexLock lock(&mu_);
    PassTime();
    act(&leases_);
    calls = Settle();
  }
  Run(std::move(calls));
}

MonotonicTime ZooKeeperClient::PassTime() {
  const MonotonicTime now = PollLoop::Now();
  leases_.PassTime(now, {connection_.session().id, life_.Until()});
  return now;
}

// --- Questions ---------------------------------------------------------------

// Asks what the leases want to know, and returns what is to be called unlocked.
ZooKeeperClient::Calls ZooKeeperClient::Settle() {
  Calls calls;
  while (true) {
    ZooKeeperLeases::Effects effects = leases_.Take();
    std::move(effects.calls.begin(), effects.calls.end(),
              std::back_inserter(calls));
    if (effects.questions.empty()) break;
    for (ZooKeeperQuestion& question : effects.questions) {
      Ask(std::move(question));
    }
  }
  Pulse();
  connection_.Flush();
  if (closed_.ok() && !loop_->OnOwnThread()) {  // Else it asks Next anyway.
    const PollLoop::Wait wait = WhatToWaitFor();
    if (wait.events != waits_.events || wait.until < waits_.until) {
      loop_->Wake();
    }
  }
  return calls;
}

void ZooKeeperClient::Ask(ZooKeeperQuestion question) {
  needed_ = true;
  used_at_ = PollLoop::Now();
  if (connection_.is_up()) {
    return connection_.Ask(std::move(question), used_at_);
  }
  unsent_.push_back(std::move(question));
  const absl::Status why = closed_.ok() ? connection_.Despair() : closed_;
  if (!why.ok()) FailUnsent(why);
}

void ZooKeeperClient::FailUnsent(const absl::Status& why) {
  ZooKeeperAnswer answer;
  answer.code = ZooKeeperAnswer::kConnectionLoss;
  answer.status = why;
  std::vector<ZooKeeperQuestion> unsent = std::exchange(unsent_, {});
  for (ZooKeeperQuestion& question : unsent) std::move(question.done)(answer);
}

// Changes nothing, but goes the way of what does.
void ZooKeeperClient::Pulse() {
  const MonotonicTime now = PollLoop::Now();
  if (!connection_.is_up() || pulsing_ || now < pulse_at_) return;
  pulsing_ = true;
  pulse_at_ = now + life_.AskEvery();
  connection_.Ask({ZooKeeperQuestion::Kind::kPulse, "/", "",
                   [this, now](const ZooKeeperAnswer& answer) {
                     mu_.AssertHeld();
                     pulsing_ = false;
                     if (answer.status.ok()) life_.Answered(now);
                   }},
                  now);
}

// --- Answers -----------------------------------------------------------------

void ZooKeeperClient::Hear(Progress progress) {
  if (progress.came_up && !progress.lost) {
    life_.Connected(connection_.session().timeout);
    pulse_at_ = MonotonicTime::InfinitePast();
    std::vector<ZooKeeperQuestion> unsent = std::exchange(unsent_, {});
    for (ZooKeeperQuestion& question : unsent) {
      connection_.Ask(std::move(question), PollLoop::Now());
    }
  }
  // First, because an answer may tell a lease to watch another node.
  for (const std::string& path : progress.changed) leases_.Changed(path);
  for (Progress::Answered& one : progress.answered) {
    PassTime();
    std::move(one.question.done)(one.answer);
  }
  if (progress.ended) leases_.SessionEnded();
  if (!progress.lost) return;
  leases_.Unwatched();
  const absl::Status why = connection_.Despair();
  if (!why.ok()) FailUnsent(why);
}

// --- Sessions ----------------------------------------------------------------

bool ZooKeeperClient::IsUnused() const {
  return leases_.IsIdle() && unsent_.empty() &&
         connection_.asked() == (pulsing_ ? 1 : 0);
}

// When there is nothing more to expect of the session, or of dialling.
MonotonicTime ZooKeeperClient::OverAt() const {
  if (!needed_) return MonotonicTime::InfiniteFuture();
  const MonotonicTime at = connection_.session().id == 0
                               ? MonotonicTime::InfiniteFuture()
                               : life_.Until();
  return IsUnused() ? std::min(at, used_at_ + options_.session_timeout) : at;
}

ZooKeeperClient::Farewell ZooKeeperClient::Leave() {
  Progress progress;
  Farewell farewell = connection_.Leave(&progress);
  progress.ended = true;
  needed_ = !unsent_.empty();
  Hear(std::move(progress));
  return farewell;
}

// Then ZooKeeper has no place of ours any more, if it can be reached.
void ZooKeeperClient::Close() {
  Calls calls;
  Farewell farewell;
  {
    const MutexLock lock(&mu_);
    closed_ = absl::UnavailableError("the backend is being destroyed");
    leases_.ForgetHints();
    PassTime();
    farewell = Leave();
    FailUnsent(closed_);
    calls = Settle();
  }
  Run(std::move(calls));
  ZooKeeperConnection::Say(std::move(farewell), kFarewell);
}

// --- The loop's thread -------------------------------------------------------

PollLoop::Wait ZooKeeperClient::WhatToWaitFor() const {
  PollLoop::Wait wait = connection_.Next();
  if (!needed_) wait.until = MonotonicTime::InfiniteFuture();
  if (connection_.is_up() && !pulsing_) {
    wait.until = std::min(wait.until, pulse_at_);
  }
  wait.until = std::min({wait.until, OverAt(), leases_.NextWakeup()});
  return wait;
}

PollLoop::Wait ZooKeeperClient::Next() {
  const MutexLock lock(&mu_);
  return waits_ = WhatToWaitFor();
}

void ZooKeeperClient::Ready(int events) {
  Calls calls;
  Farewell farewell;
  bool dial;
  uint32_t dials;
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PassTime();
    Hear(connection_.Advance(events, now));
    if (now >= OverAt()) farewell = Leave();
    calls = Settle();
    dial = needed_ && connection_.WantsToDial(now);
    dials = connection_.dials();
  }
  Run(std::move(calls));
  ZooKeeperConnection::Say(std::move(farewell), kFarewell);
  if (!dial) return;
  absl::StatusOr<Socket> socket = ZooKeeperConnection::Dial(options_, dials);
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PassTime();
    if (connection_.session().id == 0) {  // It will be younger than this.
      life_.Begin(now, options_.session_timeout);
    }
    connection_.Adopt(std::move(socket), now);
    const absl::Status why = connection_.Despair();
    if (!why.ok()) FailUnsent(why);
    calls = Settle();
  }
  Run(std::move(calls));
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
