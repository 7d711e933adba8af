// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_connector.h"

#include <grpcpp/support/status.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_settings.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

EtcdConnector::EtcdConnector(const EtcdOptions* options, EtcdCalls* calls)
    : endpoints_(ClusterEndpoints(options->endpoints)),
      timeout_(options->answer_timeout),
      options_(*options),
      calls_(calls),
      dialer_("etcd at " + absl::StrJoin(options->endpoints, ","), endpoints_,
              Dialer::Goal::kAddress, CredentialSource::Of(*options)) {}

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
      if (waiting_.empty()) dialer_.Restart();
      waiting_.push_back(std::move(done));
      loop_.Wake();
      return;
    }
  }
  std::move(done)(status);
}

void EtcdConnector::Drop(const EtcdConnection& connection) {
  {
    const MutexLock lock(&mu_);
    if (connection_.get() != &connection) return;
    connection_ = nullptr;
    dialer_.AvoidWinner();
  }
  calls_->CancelStreams(connection);
}

size_t EtcdConnector::address_count() {
  const MutexLock lock(&mu_);
  return dialer_.address_count();
}

PollLoop::Wait EtcdConnector::Next() {
  const MutexLock lock(&mu_);
  if (connection_ != nullptr) return {-1, 0, keep_alive_at_};
  return waiting_.empty() ? PollLoop::Wait() : dialer_.Next();
}

void EtcdConnector::Ready(int /*events*/) {
  const MonotonicTime now = PollLoop::Now();
  std::vector<Connected> waiting;
  absl::Status status;
  bool is_idle = false;
  {
    const MutexLock lock(&mu_);
    if (waiting_.empty()) {
      is_idle = now >= keep_alive_at_;
    } else if (const auto winner = dialer_.Advance(now, timeout_)) {
      if (const auto tls = LoadChannelCredentials(options_); tls.ok()) {
        connection_ = std::make_shared<EtcdConnection>(
            endpoints_[winner->endpoint], *winner, *tls);
      } else {  // The file may be in the middle of an update.
        status = dialer_.Named(absl::UnavailableError(tls.status().message()));
      }
      waiting.swap(waiting_);
    } else if (status = dialer_.status(); !status.ok()) {
      waiting.swap(waiting_);
    }
  }
  for (Connected& done : waiting) std::move(done)(status);
  if (is_idle) KeepAlive(Use());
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
          Drop(*connection);
        }
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
