// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_client.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/net/poll_loop.h"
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
  // First, so that a grant after an idle time can rely on it.
  Pulse();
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

MonotonicTime ZooKeeperClient::PulseDue() const {
  if (!connection_.is_up()) return MonotonicTime::InfiniteFuture();
  return leases_.IsIdle() ? read_due_ : write_due_;
}

void ZooKeeperClient::Pulse() {
  using Kind = ZooKeeperQuestion::Kind;
  const MonotonicTime now = PollLoop::Now();
  if (now < PulseDue()) return;
  const bool writes = !leases_.IsIdle();
  read_due_ = now + life_.AskEvery();
  if (writes) write_due_ = read_due_;
  ++pulses_;
  const auto answered = [this, now, writes](const ZooKeeperAnswer& answer) {
    mu_.AssertHeld();
    --pulses_;
    if (!answer.status.ok()) return;
    if (writes) {
      life_.Answered(now);
    } else {
      life_.AnsweredLocally(now);
    }
  };
  connection_.Ask({writes ? Kind::kPulse : Kind::kRead, "/", "", answered},
                  now);
}

// --- Answers -----------------------------------------------------------------

void ZooKeeperClient::Hear(Progress progress) {
  if (progress.came_up && !progress.lost) {
    life_.Connected(connection_.session().timeout);
    read_due_ = write_due_ = MonotonicTime::InfinitePast();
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
  if (progress.lost) leases_.Unwatched();
  if (!connection_.is_down()) return;
  const absl::Status why = connection_.Despair();
  if (!why.ok()) FailUnsent(why);
}

// --- Sessions ----------------------------------------------------------------

bool ZooKeeperClient::IsUnused() const {
  return leases_.IsIdle() && unsent_.empty() && connection_.asked() == pulses_;
}

// When there is nothing more to expect of the session, or of dialling.
MonotonicTime ZooKeeperClient::OverAt() const {
  if (!needed_) return MonotonicTime::InfiniteFuture();
  const MonotonicTime at = connection_.session().id == 0
                               ? MonotonicTime::InfiniteFuture()
                               : life_.Until();
  if (!IsUnused()) return at;
  // End it while a new lease would still have time for its first write.
  return std::min(at - 2 * life_.AskEvery(),
                  used_at_ + options_.session_timeout);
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
  wait.until =
      std::min({wait.until, PulseDue(), OverAt(), leases_.NextWakeup()});
  return wait;
}

PollLoop::Wait ZooKeeperClient::Next() {
  const MutexLock lock(&mu_);
  return waits_ = WhatToWaitFor();
}

void ZooKeeperClient::Ready(int events) {
  Calls calls;
  Farewell farewell;
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PassTime();
    if (connection_.is_down() && connection_.session().id == 0) {
      life_.Begin(now,
                  options_.session_timeout);  // It will be younger than this.
    }
    if (needed_) Hear(connection_.Advance(events, now));
    if (now >= OverAt()) farewell = Leave();
    calls = Settle();
  }
  Run(std::move(calls));
  ZooKeeperConnection::Say(std::move(farewell), kFarewell);
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
