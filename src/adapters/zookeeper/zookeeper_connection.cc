// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_connection.h"

#include <sys/poll.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_errors.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/adapters/zookeeper/zookeeper_wire.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "src/io/stream.h"
#include "src/io/tls.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The initial timeout for connecting, and for the handshake.
constexpr absl::Duration kConnectTimeoutMin = absl::Seconds(2);

// A silent server is dropped after a sixth of the session timeout, which is two
// heartbeats. Short sessions use this value, up to a third of their timeout.
constexpr absl::Duration kShortSessionReplyTimeout = absl::Seconds(1);

// An exiting process waits only 3 s for a silent store. An entry that it leaves
// behind blocks the lock until the session expires.
constexpr absl::Duration kReleaseReplyTimeout = absl::Seconds(2);

// Enough for the reply to kZooKeeperStateCommand.
constexpr size_t kStateSizeMax = 4096;

}  // namespace

ZooKeeperConnection::ZooKeeperConnection(const ZooKeeperOptions& options)
    : options_(options),
      link_("ZooKeeper at " +
                WithoutCredentials(absl::StrJoin(options.servers, ",")),
            ClusterEndpoints(options.servers), CredentialsWithTls(options),
            options.log) {}

absl::Status ZooKeeperConnection::ConnectError() const {
  if (IsPermanent(link_.dialer().status())) return link_.dialer().status();
  const bool exhausted = link_.dialer().failed_rounds() >= 2;
  return exhausted || !absl::IsUnavailable(status_) ? status_
                                                    : absl::OkStatus();
}

absl::Duration ZooKeeperConnection::Timeout() const {
  if (is_up()) {
    const absl::Duration timeout =  // Caps the server's value.
        std::min(session_.timeout,
                 std::max(options_.session_timeout, absl::Minutes(1)));
    const MonotonicTime now = PollLoop::Now();
    return std::min(
        {renewal_timeout_.At(now), release_timeout_.At(now),
         std::max(timeout / 6,
                  std::min(timeout / 3, kShortSessionReplyTimeout))});
  }
  // Only handshake timeouts double the timeout; refused connections do not. A
  // starting server may refuse many connections and then ignore one, and the
  // session must not expire during that wait.
  size_t doublings = handshake_timeouts_;
  // When the leader dies, all servers are silent until they notice. A long wait
  // for the dead one would outlast the leases, so count rounds, not servers.
  if (session_.id != 0)
    doublings /= std::max<size_t>(link_.dialer().address_count(), 1);
  const double factor = 1 << std::min<size_t>(doublings, 10);
  return std::min(factor * kConnectTimeoutMin, options_.session_timeout);
}

void ZooKeeperConnection::ShortenTimeoutForRelease(MonotonicTime now) {
  if (is_up()) release_timeout_.Shorten(kReleaseReplyTimeout, now);
}

// --- Sending -----------------------------------------------------------------

void ZooKeeperConnection::Greet(const Dialer::Winner& winner) {
  const std::pair server(winner.endpoint, winner.address);
  attempt_.asks_state = attempt_.is_redialed && attempt_.server == server;
  attempt_.server = server;
  if (attempt_.asks_state) return link_.stream().Send(kZooKeeperStateCommand);
  SendHandshake(winner.credentials.password);
}

void ZooKeeperConnection::SendHandshake(const std::string& password) {
  session_.timeout = options_.session_timeout;
  link_.stream().Send(EncodeZooKeeperHandshake(session_));
  password_ = password;
  // The login must precede all requests.
  if (!options_.username.empty()) {
    link_.stream().Send(
        EncodeZooKeeperLogin(options_.username + ":" + password));
  }
}

void ZooKeeperConnection::Send(ZooKeeperRequest request, MonotonicTime now) {
  if (pending_.empty()) link_.MarkActive(now);
  const int32_t xid = NextXid();
  link_.stream().Send(
      EncodeZooKeeperRequest(xid, request, !options_.username.empty()));
  pending_.push_back({xid, std::move(request)});
}

PollLoop::Wait ZooKeeperConnection::Next() const {
  const bool waits = !is_up() || !pending_.empty();
  return link_.Next(waits ? link_.active_at() + Timeout()
                          : MonotonicTime::InfiniteFuture());
}

// --- Receiving ---------------------------------------------------------------

ZooKeeperConnection::Progress ZooKeeperConnection::Advance(int events,
                                                           MonotonicTime now) {
  Progress progress;
  absl::Status status = link_.error();
  if (is_down()) {
    const auto winner = link_.Dial(now, Timeout());
    if (!winner.has_value()) {
      if (!link_.dialer().status().ok()) status_ = link_.dialer().status();
      return progress;
    }
    status = link_.error();
    Greet(*winner);
  } else if (status.ok() && events != 0) {  // Reading reports errors.
    status = Receive(now, &progress);
  }
  if (status.ok()) status = link_.Flush();
  if (!status.ok() && !IsPermanent(status) &&
      (attempt_.asks_state || attempt_.received.empty())) {
    HandleRefusal(status, now);
    FailPending(&progress);
    return progress;
  }
  if (status.ok()) {
    status = link_.CheckTimeout(!pending_.empty(), now, Timeout());
    if (!status.ok() && !is_up() && now < link_.PostponeAt())
      ++handshake_timeouts_;
  }
  if (!status.ok()) {
    Disconnect(link_.stream().Explain(status), now);
    FailPending(&progress);
  }
  return progress;
}

// The server has closed the connection without a reply to the handshake.
void ZooKeeperConnection::HandleRefusal(const absl::Status& error,
                                        MonotonicTime now) {
  // This server may be electing a leader. Be back soon to resume the session.
  if (session_.id != 0) handshake_timeouts_ = 0;
  if (!attempt_.is_redialed && session_.id == 0 &&
      link_.dialer().failed_rounds() > 0) {
    attempt_.is_redialed = true;
    link_.Close();
    return link_.dialer().Redial(now);
  }
  std::optional<std::string_view> state;
  if (attempt_.asks_state) state = attempt_.received;
  const absl::Status why = options_.tls ? link_.stream().Explain(error) : error;
  Disconnect(WithMessage(why, absl::StrCat("the server refused a session (",
                                           why.message(), "): ",
                                           ZooKeeperRefusalCause(state))),
             now);
}

absl::Status ZooKeeperConnection::Receive(MonotonicTime now,
                                          Progress* progress) {
  const absl::StatusOr<std::string_view> got = link_.stream().Receive();
  if (!got.ok()) return got.status();
  if (got->empty()) return absl::OkStatus();
  if (is_up()) {
    link_.MarkActive(now);
  } else {
    attempt_.received.append(
        got->substr(0, kStateSizeMax - attempt_.received.size()));
    if (attempt_.asks_state) return absl::OkStatus();
  }
  messages_.Feed(*got);
  while (true) {
    std::string_view message;
    const absl::StatusOr<bool> complete = messages_.Next(&message);
    if (!complete.ok() || !*complete) return complete.status();
    absl::Status status = is_up() ? HandleReply(message, progress)
                                  : HandleHandshake(message, progress);
    if (!status.ok()) return status;
  }
}

absl::Status ZooKeeperConnection::HandleHandshake(std::string_view message,
                                                  Progress* progress) {
  const bool is_new = session_.id == 0;
  absl::Status status = DecodeZooKeeperHandshake(message, &session_);
  if (!status.ok()) return status;
  if (session_.id == 0) {
    session_ = ZooKeeperSession();
    progress->ended = true;
    return ZooKeeperError(ZooKeeperResponse::kSessionEnded);
  }
  // ZooKeeper stores a session's timeout only at its creation. Each new leader
  // starts from that value, whatever a later handshake has granted.
  if (is_new) stored_timeout_ = session_.timeout;
  session_.timeout = std::min(session_.timeout, stored_timeout_);
  link_.MarkUp();
  handshake_timeouts_ = 0;
  progress->came_up = true;
  progress->dialed_at = link_.active_at();
  return status;
}

absl::Status ZooKeeperConnection::HandleReply(std::string_view message,
                                              Progress* progress) {
  const absl::StatusOr<ZooKeeperReply> reply = DecodeZooKeeperReply(message);
  if (!reply.ok()) return reply.status();
  session_.last_zxid = std::max(session_.last_zxid, reply->last_zxid);
  if (reply->xid == kZooKeeperEventXid) {
    const absl::StatusOr<std::string> path = DecodeZooKeeperEvent(*reply);
    if (path.ok() && !path->empty()) progress->changed.push_back(*path);
    return path.status();
  }
  // After a rejected login, the server answers no further request.
  if (reply->xid == kZooKeeperLoginXid ||
      reply->code == ZooKeeperResponse::kLoginRequired) {
    progress->rejected = reply->code == ZooKeeperResponse::kLoginRequired;
    return ZooKeeperError(reply->code);
  }
  if (pending_.empty() || reply->xid != pending_.front().xid) {
    return absl::UnavailableError(
        "the server sent a reply with an unexpected xid");
  }
  absl::StatusOr<ZooKeeperResponse> response =
      DecodeZooKeeperResponse(pending_.front().request.kind, *reply);
  if (!response.ok()) return response.status();
  if (response->status.ok()) link_.dialer().Confirm();
  const std::string& path = pending_.front().request.path;
  if (!response->status.ok() && !absl::IsUnavailable(response->status) &&
      !path.empty())
    response->status = WithContext(Quoted(path, 512), response->status);
  response->status = link_.dialer().Named(response->status);
  progress->completed.push_back(
      {std::move(pending_.front().request), *std::move(response)});
  pending_.pop_front();
  return absl::OkStatus();
}

// --- Closing -----------------------------------------------------------------

void ZooKeeperConnection::FailPending(Progress* progress) {
  progress->lost = true;
  for (Pending& pending : pending_) {
    ZooKeeperResponse response;
    response.code = ZooKeeperResponse::kConnectionLoss;
    response.status = status_;
    response.unknown = !progress->rejected;
    progress->completed.push_back(
        {std::move(pending.request), std::move(response)});
  }
  pending_.clear();
}

void ZooKeeperConnection::Disconnect(const absl::Status& why,
                                     MonotonicTime now) {
  if (is_up()) {
    link_.dialer().AvoidWinner();
    renewal_timeout_.OnConnectionLost(now);
    release_timeout_.OnConnectionLost(now);
  }
  status_ = link_.Disconnect(why, now);
  messages_ = ZooKeeperMessages();
  attempt_ = Attempt();
}

// A second login on the same connection would add to the first, and each new
// node's ACL would then admit the withdrawn password again.
ZooKeeperConnection::Progress ZooKeeperConnection::UsePassword(
    const std::string& password, MonotonicTime now) {
  Progress progress;
  if (!is_up() || password == password_) return progress;
  Disconnect(absl::UnavailableError("the password has changed"), now);
  FailPending(&progress);
  return progress;
}

ZooKeeperConnection::PendingClose ZooKeeperConnection::AbandonSession(
    Progress* progress) {
  PendingClose closing;
  if (is_up()) {
    closing = std::exchange(link_.stream(), Stream());
    closing.Send(EncodeZooKeeperClose(NextXid()));
  }
  link_.Close();
  messages_ = ZooKeeperMessages();
  attempt_ = Attempt();
  status_ = link_.dialer().Named(
      absl::UnavailableError("the client abandoned the session"));
  FailPending(progress);
  session_ = ZooKeeperSession();
  link_.dialer().Restart();
  status_ = absl::OkStatus();
  return closing;
}

void ZooKeeperConnection::FinishClose(PendingClose closing,
                                      absl::Duration timeout) {
  const MonotonicTime end = PollLoop::Now() + timeout;
  while (closing.Next().fd >= 0 && closing.Flush().ok()) {
    const absl::Duration left = end - PollLoop::Now();
    if (left <= absl::ZeroDuration()) return;
    pollfd wait = {closing.Next().fd, closing.Next().events, 0};
    poll(&wait, 1, static_cast<int>(absl::ToInt64Milliseconds(left)) + 1);
    // The server closes the connection once it has ended the session.
    if (!closing.Receive().ok()) return;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
