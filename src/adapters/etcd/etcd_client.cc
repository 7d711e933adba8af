// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_client.h"

#include <grpcpp/support/status.h>
#include <grpcpp/support/status_code_enum.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_errors.h"
#include "src/adapters/etcd/etcd_login.h"
#include "src/adapters/etcd/etcd_settings.h"
#include "src/adapters/etcd/etcd_watches.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/background_log.h"
#include "src/io/credentials.h"
#include "src/io/grpc_start.h"
#include "src/io/native_thread.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Rejects unprintable tokens, because gRPC aborts on an invalid header value.
bool ParseToken(const std::string& bytes,
                trivet_etcd::AuthenticateResponse* response) {
  return response->ParseFromString(bytes) && !response->token().empty() &&
         std::all_of(response->token().begin(), response->token().end(),
                     absl::ascii_isprint);
}

}  // namespace

absl::StatusOr<std::unique_ptr<EtcdClient>> EtcdClient::Open(
    const EtcdOptions& options) {
  absl::StatusOr<EtcdOptions> valid = NormalizeEtcdOptions(options);
  if (!valid.ok()) return valid.status();
  if (absl::Status usable = StartGrpc(); !usable.ok()) return usable;
  if (absl::Status moved = MoveToBackground(&valid->log); !moved.ok())
    return moved;
  const SignalsBlocked blocked;
  std::unique_ptr<EtcdClient> client(new EtcdClient(*valid));
  absl::Status started = client->calls_.Start();
  if (started.ok()) started = client->connector_.Start();
  if (!started.ok()) return started;
  return client;
}

EtcdClient::EtcdClient(const EtcdOptions& options)
    : options_(options), connector_(&options_, &calls_) {}

absl::Status EtcdClient::InvalidResponse() {
  return absl::DataLossError("etcd: invalid response");
}

void EtcdClient::SendBytes(const char* method, std::string bytes, Retry retry,
                           Done<std::string> done) {
  Send({method, std::move(bytes), std::move(done),
        PollLoop::Now() + options_.answer_timeout, retry});
}

void EtcdClient::Send(PendingRequest pending) {
  pending.to = connector_.Use();
  if (pending.to == nullptr) {
    return connector_.Connect([this, pending = std::move(pending)](
                                  const absl::Status& status) mutable {
      if (!status.ok()) return std::move(pending.done)(status);
      // The deadline starts again, because finding a member may have used up
      // the time.
      pending.deadline = PollLoop::Now() + options_.answer_timeout;
      Send(std::move(pending));
    });
  }
  {
    const MutexLock lock(&mu_);
    pending.token = token_;
    pending.awaits_login = needs_login_;
  }
  if (pending.awaits_login) return SendAfterLogin(std::move(pending));
  EtcdCalls::Request request{
      pending.to, pending.method, pending.bytes, pending.token,
      std::min(pending.deadline - PollLoop::Now(), connector_.timeout())};
  calls_.SendUnary(std::move(request), [this, pending = std::move(pending)](
                                           const grpc::Status& status,
                                           std::string bytes) mutable {
    HandleResponse(std::move(pending), status, std::move(bytes));
  });
}

// Queues the request until there is an authentication token.
void EtcdClient::SendAfterLogin(PendingRequest pending) {
  const std::shared_ptr<EtcdConnection> connection = pending.to;
  {
    const MutexLock lock(&mu_);
    awaiting_token_.push_back(std::move(pending));
    if (awaiting_token_.size() > 1) return;  // Already authenticating.
  }
  Authenticate(connection);
}

void EtcdClient::HandleResponse(PendingRequest pending,
                                const grpc::Status& status, std::string bytes) {
  if (status.ok()) {
    connector_.OnAnswer(*pending.to);
    return std::move(pending.done)(std::move(bytes));
  }
  const absl::Status error =
      EtcdError(status, options_, pending.to->password());
  if (IsTokenError(status) && !options_.username.empty() &&
      !pending.token_is_new) {
    {
      const MutexLock lock(&mu_);
      if (token_ == pending.token) needs_login_ = true;
    }
    pending.token_is_new = true;
    return Send(std::move(pending));
  }
  const bool unavailable = status.error_code() == grpc::StatusCode::UNAVAILABLE;
  const bool learner = IsFromLearner(status);
  if (learner || unavailable ||
      status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
    connector_.Drop(*pending.to, error);
  }
  // If authentication failed, the request itself was never sent.
  const bool unsent = pending.awaits_login || IsNeverSent(status);
  const bool may_retry =
      learner || (unavailable && (unsent || pending.retry == Retry::kAllowed));
  if (may_retry && ++pending.failures < connector_.address_count() &&
      pending.deadline > PollLoop::Now()) {
    return Send(std::move(pending));
  }
  std::move(pending.done)(
      WithContext("etcd at " + pending.to->endpoint(), error));
}

void EtcdClient::Authenticate(
    const std::shared_ptr<EtcdConnection>& connection) {
  calls_.SendUnary(
      EtcdLogin(connection, options_),
      [this, connection](const grpc::Status& status, const std::string& bytes) {
        HandleLogin(connection, status, bytes);
      });
}

void EtcdClient::HandleLogin(const std::shared_ptr<EtcdConnection>& connection,
                             const grpc::Status& status,
                             const std::string& bytes) {
  trivet_etcd::AuthenticateResponse response;
  absl::Status refused;
  const bool is_off = absl::StrContains(status.error_message(),
                                        "authentication is not enabled");
  const bool succeeded = status.ok() || is_off;
  bool has_old_password = false;
  if (!succeeded && IsLoginRejected(status) && !IsFromLearner(status)) {
    // A new connection loads the password again.
    has_old_password = CredentialSource::Of(options_).password_changes();
    refused = EtcdLoginRejected(*connection);
    if (has_old_password) connector_.Drop(*connection, refused);
  } else if (status.ok() && !ParseToken(bytes, &response)) {
    refused = InvalidResponse();
  }
  std::vector<PendingRequest> waiting;
  {
    const MutexLock lock(&mu_);
    needs_login_ = !succeeded || !refused.ok();
    token_ = needs_login_ ? "" : response.token();
    waiting.swap(awaiting_token_);
  }
  for (PendingRequest& pending : waiting) {
    const bool retries =
        has_old_password && !std::exchange(pending.password_is_new, true);
    if (retries || (succeeded && refused.ok())) {
      Send(std::move(pending));
    } else if (!refused.ok()) {
      std::move(pending.done)(refused);
    } else {
      pending.to = connection;
      HandleResponse(std::move(pending), status, "");
    }
  }
}

uint64_t EtcdClient::Watch(const std::string& key, int64_t revision,
                           EtcdWatches::Deleted done) {
  const std::shared_ptr<EtcdConnection> connection = connector_.Use();
  if (connection == nullptr) return 0;
  const MutexLock lock(&mu_);
  return watches_.Watch(connection, token_, key, revision, std::move(done));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
