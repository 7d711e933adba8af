// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_client.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_connection.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/poll_loop.h"
#include "src/lock/lease_timing.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// How long to wait for the server to confirm that the session is closed.
constexpr absl::Duration kCloseTimeout = absl::Seconds(1);

template <typename Callbacks>
void Run(Callbacks callbacks) {
  for (auto& callback : callbacks) std::move(callback)();
}

}  // namespace

ZooKeeperClient::ZooKeeperClient(const ZooKeeperOptions& options)
    : options_(options),
      reload_(options, &loop_,
              [this](const std::string& password) { UsePassword(password); }),
      leases_(options),
      connection_(options_) {}

void ZooKeeperClient::Do(absl::FunctionRef<void(ZooKeeperLeases*)> act) {
  Callbacks callbacks;
  {
    const MutexLock lock(&mu_);
    PassTime();
    act(&leases_);
    callbacks = ApplyEffects();
  }
  Run(std::move(callbacks));
}

std::vector<std::string> ZooKeeperClient::Warnings() {
  const MutexLock lock(&mu_);
  const int64_t asked = absl::ToInt64Milliseconds(options_.session_timeout);
  // A shortened session does no harm while it lasts for two ttls.
  const absl::Duration ttl = std::max(leases_.longest_ttl(), kDefaultLeaseTtl);
  if (granted_timeout_ >= std::min(absl::Milliseconds(asked), 2 * ttl))
    return {};
  return {absl::StrCat(
      "ZooKeeper has shortened session_timeout from ",
      absl::FormatDuration(options_.session_timeout), " to ",
      absl::FormatDuration(granted_timeout_),
      ", so leases can be shorter than their ttl; set maxSessionTimeout=",
      asked, " on each server, which takes effect with the next session")};
}

void ZooKeeperClient::ShortenTimeout(absl::Duration limit) {
  const MutexLock lock(&mu_);
  connection_.ShortenTimeout(limit, PollLoop::Now());
}

void ZooKeeperClient::ShortenTimeoutForRelease() {
  const MutexLock lock(&mu_);
  connection_.ShortenTimeoutForRelease(PollLoop::Now());
}

std::vector<ZooKeeperResponse> ZooKeeperClient::Call(
    const std::vector<ZooKeeperRequest>& requests) {
  std::vector<ZooKeeperResponse> responses = CallOnce(requests);
  const auto denied = std::find_if(
      responses.begin(), responses.end(), [](const ZooKeeperResponse& one) {
        return one.code == ZooKeeperResponse::kNoAuth;
      });
  if (denied == responses.end() || !reload_.can_change()) return responses;
  const absl::Status reloaded = AwaitPasswordReload();
  if (reloaded.ok()) return CallOnce(requests);
  denied->code = ZooKeeperResponse::kConnectionLoss;
  denied->status = reloaded;
  return responses;
}

std::vector<ZooKeeperResponse> ZooKeeperClient::CallOnce(
    const std::vector<ZooKeeperRequest>& requests) {
  std::vector<ZooKeeperResponse> responses(requests.size());
  size_t missing = requests.size();  // Responses arrive with mu_ held.
  Do([&](ZooKeeperLeases*) {
    mu_.AssertHeld();
    ++calls_;
    for (size_t i = 0; i < requests.size(); ++i) {
      const auto done = [&, i](const ZooKeeperResponse& response) {
        responses[i] = response;
        --missing;
      };
      const ZooKeeperRequest& request = requests[i];
      Send({request.kind, request.path, request.data, done, request.operations,
            request.acl});
    }
  });
  const MutexLock lock(&mu_);
  mu_.Await([&missing] { return missing == 0; });
  --calls_;
  return responses;
}

absl::Status ZooKeeperClient::AwaitPasswordReload() {
  std::optional<absl::Status> result;
  reload_.Start([this, &result](const absl::Status& status) {
    const MutexLock lock(&mu_);
    result = status;
  });
  const MutexLock lock(&mu_);
  mu_.Await([&result] { return result.has_value(); });
  return result.value_or(absl::OkStatus());
}

void ZooKeeperClient::UsePassword(const std::string& password) {
  Do([&](ZooKeeperLeases*) {
    mu_.AssertHeld();
    HandleProgress(connection_.UsePassword(password, PollLoop::Now()));
  });
}

MonotonicTime ZooKeeperClient::PassTime() {
  const MonotonicTime now = PollLoop::Now();
  leases_.PassTime(now, {connection_.session().id, life_.Until()});
  return now;
}

// --- Requests ----------------------------------------------------------------

// Sends the leases' requests. Returns the callbacks to run after unlocking.
ZooKeeperClient::Callbacks ZooKeeperClient::ApplyEffects() {
  // The heartbeat goes first, so that a grant after an idle period can rely on
  // it.
  SendHeartbeatIfDue();
  Callbacks callbacks;
  while (true) {
    ZooKeeperLeases::Effects effects = leases_.Take();
    std::move(effects.calls.begin(), effects.calls.end(),
              std::back_inserter(callbacks));
    // The leases retry a release by themselves, so nothing waits for the new
    // password.
    if (effects.was_release_denied && reload_.can_change()) {
      callbacks.emplace_back(
          [this] { reload_.Start([](const absl::Status&) {}); });
    }
    if (effects.requests.empty()) break;
    for (ZooKeeperRequest& request : effects.requests) {
      Send(std::move(request));
    }
  }
  connection_.Flush();
  if (closed_.ok() && !loop_.OnOwnThread()) {  // Else Next runs anyway.
    const PollLoop::Wait wait = ComputeWait();
    if (wait.events != loop_wait_.events || wait.until < loop_wait_.until) {
      loop_.Wake();
    }
  }
  return callbacks;
}

void ZooKeeperClient::Send(ZooKeeperRequest request) {
  needs_session_ = true;
  used_at_ = PollLoop::Now();
  if (connection_.is_up()) {
    return connection_.Send(std::move(request), used_at_);
  }
  unsent_.push_back(std::move(request));
  const absl::Status why = closed_.ok() ? connection_.ConnectError() : closed_;
  if (!why.ok()) FailUnsent(why);
}

void ZooKeeperClient::FailUnsent(const absl::Status& why) {
  ZooKeeperResponse response;
  response.code = ZooKeeperResponse::kConnectionLoss;
  response.status = why;
  std::vector<ZooKeeperRequest> unsent = std::exchange(unsent_, {});
  for (ZooKeeperRequest& request : unsent) std::move(request.done)(response);
}

MonotonicTime ZooKeeperClient::HeartbeatDue() const {
  if (!connection_.is_up()) return MonotonicTime::InfiniteFuture();
  return IsIdle() ? read_due_ : write_due_;
}

void ZooKeeperClient::SendHeartbeatIfDue() {
  using Kind = ZooKeeperRequest::Kind;
  const MonotonicTime now = PollLoop::Now();
  if (now < HeartbeatDue()) return;
  const bool writes = !IsIdle();
  read_due_ = now + life_.HeartbeatInterval();
  if (writes) write_due_ = read_due_;
  ++heartbeats_;
  const auto on_response = [this, now,
                            writes](const ZooKeeperResponse& response) {
    mu_.AssertHeld();
    --heartbeats_;
    // The root's ACL may deny the read, which still keeps the session alive.
    const bool is_denied_read =
        !writes && response.code == ZooKeeperResponse::kNoAuth;
    if (!response.status.ok() && !is_denied_read) return;
    if (writes) {
      life_.AckedByQuorum(now);
    } else {
      life_.AckedLocally(now);
    }
  };
  connection_.Send(
      {writes ? Kind::kQuorumCheck : Kind::kRead, "/", "", on_response}, now);
}

// --- Responses ---------------------------------------------------------------

void ZooKeeperClient::HandleHandshake(MonotonicTime dialed_at) {
  const absl::Duration before = life_.timeout();
  granted_timeout_ = connection_.session().timeout;
  life_.Connected(granted_timeout_, dialed_at);
  if (granted_timeout_ >= before) return;
  PassTime();
  leases_.SessionShortened(absl::UnavailableError(
      absl::StrCat("a ZooKeeper server has shortened the session from ",
                   absl::FormatDuration(before), " to ",
                   absl::FormatDuration(granted_timeout_),
                   "; give all servers the same maxSessionTimeout")));
}

void ZooKeeperClient::HandleProgress(Progress progress) {
  // A shorter timeout applies even if the connection was lost right away.
  if (progress.came_up) HandleHandshake(progress.dialed_at);
  if (progress.came_up && !progress.lost) {
    read_due_ = write_due_ = MonotonicTime::InfinitePast();
    SendHeartbeatIfDue();  // Its reply lengthens the grants that follow.
    std::vector<ZooKeeperRequest> unsent = std::exchange(unsent_, {});
    for (ZooKeeperRequest& request : unsent) {
      connection_.Send(std::move(request), PollLoop::Now());
    }
  }
  // Events go first, because a response may make a lease watch another node.
  for (const std::string& path : progress.changed) leases_.Changed(path);
  for (Progress::Completion& completion : progress.completed) {
    PassTime();
    std::move(completion.request.done)(completion.response);
  }
  if (progress.ended) leases_.SessionEnded();
  if (progress.lost) leases_.WatchesLost();
  if (!connection_.is_down()) return;
  const absl::Status why = connection_.ConnectError();
  if (!why.ok()) FailUnsent(why);
}

// --- Sessions ----------------------------------------------------------------

bool ZooKeeperClient::IsUnused() const {
  return IsIdle() && unsent_.empty() &&
         connection_.pending_count() == heartbeats_;
}

// When to abandon the session or stop dialing.
MonotonicTime ZooKeeperClient::AbandonAt() const {
  if (!needs_session_) return MonotonicTime::InfiniteFuture();
  if (leases_.ShouldEndSession()) return MonotonicTime::InfinitePast();
  const MonotonicTime at = connection_.session().id == 0
                               ? MonotonicTime::InfiniteFuture()
                               : life_.Until();
  if (!IsUnused()) return std::max(at, leases_.kept_until());
  // Close an idle session while a new lease would still have time for its first
  // quorum heartbeat.
  return std::min(at - 2 * life_.HeartbeatInterval(),
                  used_at_ + options_.session_timeout);
}

ZooKeeperClient::PendingClose ZooKeeperClient::AbandonSession() {
  Progress progress;
  PendingClose closing = connection_.AbandonSession(&progress);
  progress.ended = true;
  needs_session_ = !unsent_.empty();
  HandleProgress(std::move(progress));
  return closing;
}

// Closing the session deletes all its entries, if a server is reachable.
ZooKeeperClient::~ZooKeeperClient() {
  reload_.Stop();
  loop_.Stop();
  Callbacks callbacks;
  PendingClose closing;
  {
    const MutexLock lock(&mu_);
    closed_ = BackendDestroyedError();
    leases_.DropHints();
    PassTime();
    closing = AbandonSession();
    FailUnsent(closed_);
    callbacks = ApplyEffects();
  }
  Run(std::move(callbacks));
  ZooKeeperConnection::FinishClose(std::move(closing), kCloseTimeout);
}

// --- The loop's thread -------------------------------------------------------

PollLoop::Wait ZooKeeperClient::ComputeWait() const {
  PollLoop::Wait wait = connection_.Next();
  if (!needs_session_) wait.until = MonotonicTime::InfiniteFuture();
  wait.until =
      std::min({wait.until, HeartbeatDue(), AbandonAt(), leases_.NextWakeup()});
  return wait;
}

PollLoop::Wait ZooKeeperClient::Next() {
  const MutexLock lock(&mu_);
  return loop_wait_ = ComputeWait();
}

void ZooKeeperClient::Ready(int events) {
  Callbacks callbacks;
  PendingClose closing;
  {
    const MutexLock lock(&mu_);
    const MonotonicTime now = PassTime();
    if (connection_.is_down() && connection_.session().id == 0) {
      life_.Begin(now,
                  options_.session_timeout);  // The session starts after `now`.
    }
    if (needs_session_) HandleProgress(connection_.Advance(events, now));
    if (now >= AbandonAt()) closing = AbandonSession();
    callbacks = ApplyEffects();
  }
  Run(std::move(callbacks));
  ZooKeeperConnection::FinishClose(std::move(closing), kCloseTimeout);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
