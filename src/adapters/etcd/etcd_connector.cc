// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_connector.h"

#include <grpcpp/support/status.h>
#include <grpcpp/support/status_code_enum.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_errors.h"
#include "src/adapters/etcd/etcd_login.h"
#include "src/adapters/etcd/etcd_settings.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "src/store/skipped_checks.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The probe calls this method, because it returns the cluster's id, needs no
// quorum, and is refused by a learner.
constexpr char kMemberList[] = "/etcdserverpb.Cluster/MemberList";

constexpr ServerCheck kClusterCheck = {
    "that all endpoints are in one cluster",
    "clients of different clusters could hold the same lock; make sure that "
    "the URL lists only one cluster"};

absl::Status WhyWithoutClusterId(const grpc::Status& status, uint64_t id) {
  if (id != 0) return absl::OkStatus();
  return absl::UnknownError(status.ok() ? "the server reports no cluster id"
                                        : "the server refuses MemberList");
}

absl::Status WhyUnfit(const grpc::Status& status, const EtcdOptions& options,
                      const EtcdConnection& connection) {
  if (absl::StrContains(status.error_message(), "authentication failed"))
    return EtcdLoginRejected(connection);
  return EtcdError(status, options, connection.password());
}

}  // namespace

EtcdConnector::EtcdConnector(const EtcdOptions* options, EtcdCalls* calls)
    : endpoints_(ClusterEndpoints(options->endpoints)),
      timeout_(options->answer_timeout),
      options_(*options),
      calls_(calls),
      dialer_("etcd at " + absl::StrJoin(options->endpoints, ","), endpoints_,
              Dialer::Goal::kAddress, CredentialSource::Of(*options),
              options->log) {}

void EtcdConnector::Stop() {
  std::vector<Connected> waiting;
  {
    const MutexLock lock(&mu_);
    stopped_ = true;
    waiting.swap(waiting_);
  }
  loop_.Stop();
  for (Connected& done : waiting) std::move(done)(BackendDestroyedError());
}

std::shared_ptr<EtcdConnection> EtcdConnector::Use() {
  const MutexLock lock(&mu_);
  keep_alive_at_ = PollLoop::Now() + KeepAliveInterval(timeout_);
  return connection_;
}

void EtcdConnector::Connect(Connected done) {
  absl::Status status;
  {
    const MutexLock lock(&mu_);
    if (stopped_) {
      status = BackendDestroyedError();
    } else if (connection_ == nullptr) {
      // The dialer's pause is skipped: only requests start a round, and their
      // callers already back off.
      if (waiting_.empty()) {
        dialer_.Restart();
        cluster_.ForgetAnswers();
      }
      waiting_.push_back(std::move(done));
      loop_.Wake();
      return;
    }
  }
  std::move(done)(status);
}

void EtcdConnector::Drop(const EtcdConnection& connection,
                         const absl::Status& why) {
  {
    const MutexLock lock(&mu_);
    if (connection_.get() != &connection) return;
    connection_ = nullptr;
    const MonotonicTime now = PollLoop::Now();
    answer_timeout_.OnConnectionLost(now);
    if (is_established_) {
      dialer_.AvoidWinner();
      dialer_.Lost(why, now);
    } else {
      dialer_.Rejected(why, now);
    }
  }
  calls_->CancelOn(connection, /*and_unary=*/false);
}

void EtcdConnector::OnAnswer(const EtcdConnection& connection) {
  loop_.progress().Add();
  const MutexLock lock(&mu_);
  if (connection_.get() == &connection && !std::exchange(is_established_, true))
    dialer_.Established();
}

absl::Duration EtcdConnector::timeout() {
  const MutexLock lock(&mu_);
  return answer_timeout_.At(PollLoop::Now());
}

void EtcdConnector::ShortenTimeout(absl::Duration limit) {
  const MutexLock lock(&mu_);
  if (connection_ != nullptr) answer_timeout_.Shorten(limit, PollLoop::Now());
}

std::vector<std::string> EtcdConnector::warnings() const {
  return skipped_.Warnings("etcd at " + absl::StrJoin(options_.endpoints, ","));
}

size_t EtcdConnector::address_count() {
  const MutexLock lock(&mu_);
  return dialer_.address_count();
}

PollLoop::Wait EtcdConnector::Next() {
  const MutexLock lock(&mu_);
  if (waiting_.empty()) {
    return connection_ == nullptr ? PollLoop::Wait()
                                  : PollLoop::Wait{-1, 0, keep_alive_at_};
  }
  if (connection_ != nullptr || !dialer_.status().ok())
    return {-1, 0, MonotonicTime::InfinitePast()};
  PollLoop::Wait wait = probed_ == nullptr ? dialer_.Next() : PollLoop::Wait();
  if (cluster_.is_open()) wait.until = std::min(wait.until, choose_at_);
  return wait;
}

void EtcdConnector::Ready(int /*events*/) {
  const MonotonicTime now = PollLoop::Now();
  std::vector<Connected> waiting;
  absl::Status status;
  std::shared_ptr<EtcdConnection> abandoned;
  std::shared_ptr<EtcdConnection> to_probe;
  absl::Duration patience;
  bool is_idle = false;
  {
    const MutexLock lock(&mu_);
    is_idle = waiting_.empty() && now >= keep_alive_at_;
    if (!waiting_.empty() && connection_ == nullptr) {
      if (cluster_.is_open() && (now >= choose_at_ || !dialer_.status().ok())) {
        abandoned = std::exchange(probed_, nullptr);
        status = dialer_.Named(cluster_.Close());
        dialer_.Restart();
      } else if (probed_ == nullptr) {
        to_probe = probed_ = Dial(now, &status);
        patience = dialer_.patience();
      }
    }
    if (connection_ != nullptr || !status.ok()) waiting.swap(waiting_);
  }
  if (abandoned != nullptr) calls_->CancelOn(*abandoned, /*and_unary=*/true);
  if (to_probe != nullptr) Probe(to_probe, patience);
  for (Connected& done : waiting) std::move(done)(status);
  if (is_idle) KeepAlive(Use());
}

// Returns a new connection that must be probed, or null. If there is only one
// address, its connection is put to use without a probe.
std::shared_ptr<EtcdConnection> EtcdConnector::Dial(MonotonicTime now,
                                                    absl::Status* error) {
  const auto winner =
      dialer_.status().ok() ? dialer_.Advance(now, timeout_) : std::nullopt;
  if (!winner.has_value()) {
    if (!cluster_.is_open()) *error = dialer_.status();
    return nullptr;
  }
  const auto tls = LoadChannelCredentials(options_);
  if (!tls.ok()) {  // The file may be in the middle of an update.
    *error = dialer_.Named(absl::UnavailableError(tls.status().message()));
    return nullptr;
  }
  auto connection = std::make_shared<EtcdConnection>(
      endpoints_[winner->endpoint], *winner, *tls);
  is_established_ = false;
  if (dialer_.address_count() > 1) return connection;
  connection_ = std::move(connection);
  return nullptr;
}

// `patience` is infinite for a member that is the last choice or was postponed
// twice. That member need not have a leader, and requests then wait for the
// election.
void EtcdConnector::Probe(const std::shared_ptr<EtcdConnection>& connection,
                          absl::Duration patience) {
  calls_->SendUnary(
      {connection, kMemberList, "", "", std::min(patience, timeout_),
       /*needs_leader=*/patience < absl::InfiniteDuration()},
      [this, connection](const grpc::Status& status, const std::string& bytes) {
        if (IsTokenError(status) && !options_.username.empty())
          return ProbeByLogin(connection);
        OnProbe(*connection, status, bytes);
      });
}

// Since 3.4.42, 3.5.28 and 3.6.9, MemberList needs a login, and on some
// releases an administrator's. The response to a login has the cluster's id
// too.
void EtcdConnector::ProbeByLogin(
    const std::shared_ptr<EtcdConnection>& connection) {
  loop_.progress().Add();
  {
    const MutexLock lock(&mu_);
    if (stopped_ || probed_ != connection) return;
    // The member is alive, but checks a password slowly by design.
    choose_at_ = PollLoop::Now() + timeout_;
  }
  calls_->SendUnary(
      EtcdLogin(connection, options_),
      [this, connection](const grpc::Status& status, const std::string& bytes) {
        OnProbe(*connection, status, bytes);
      });
}

void EtcdConnector::OnProbe(const EtcdConnection& connection,
                            const grpc::Status& status,
                            const std::string& bytes) {
  const MonotonicTime now = PollLoop::Now();
  if (status.ok()) loop_.progress().Add();
  // An error leaves the cluster id at 0.
  trivet_etcd::AnyResponse response;
  const uint64_t id =
      response.ParseFromString(bytes) ? response.header().cluster_id() : 0;
  const grpc::StatusCode code = status.error_code();
  // A proxy may lack MemberList, but so does a server that is not etcd.
  const bool is_doubtful = code == grpc::StatusCode::UNIMPLEMENTED;
  const bool is_fit = status.ok() || is_doubtful || IsTokenError(status) ||
                      code == grpc::StatusCode::PERMISSION_DENIED;
  const bool is_last_resort =
      is_doubtful || code == grpc::StatusCode::DEADLINE_EXCEEDED ||
      absl::StrContains(status.error_message(), "no leader");
  const MutexLock lock(&mu_);
  if (stopped_ || probed_.get() != &connection) return;
  std::shared_ptr<EtcdConnection> probed = std::exchange(probed_, nullptr);
  if (!cluster_.is_open()) choose_at_ = now + 2 * kStagger;
  if (is_last_resort && dialer_.patience() < absl::InfiniteDuration()) {
    dialer_.Postpone(now);
  } else if (!is_fit) {
    dialer_.Rejected(WhyUnfit(status, options_, connection), now);
  } else if (cluster_.Admit(connection.endpoint(), id)) {
    if (endpoints_.size() > 1)
      skipped_.Note(kClusterCheck, WhyWithoutClusterId(status, id));
    connection_ = std::move(probed);
    is_established_ = true;
    dialer_.Established();
  } else if (cluster_.has_chosen()) {
    dialer_.Rejected(absl::UnavailableError(absl::StrCat(
                         "it is in another cluster, ", absl::Hex(id),
                         "; remove it from the list, or restart this program "
                         "to use that cluster")),
                     now);
  } else {
    dialer_.PassOver(absl::UnavailableError("no majority has answered"), now);
  }
  loop_.Wake();
}

// Sends a health check, because etcd closes a connection that sends HTTP/2
// pings while it has no streams. Even a rejection shows that the connection
// works.
void EtcdConnector::KeepAlive(
    const std::shared_ptr<EtcdConnection>& connection) {
  if (connection == nullptr) return;
  calls_->SendUnary(
      {connection, "/grpc.health.v1.Health/Check", "", "", timeout_},
      [this, connection](const grpc::Status& status, const std::string&) {
        if (status.error_code() == grpc::StatusCode::UNAVAILABLE ||
            status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
          Drop(*connection,
               EtcdError(status, options_, connection->password()));
        }
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
