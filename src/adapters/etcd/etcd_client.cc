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
#include "absl/strings/str_cat.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_settings.h"
#include "src/adapters/etcd/etcd_watches.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/background_thread.h"
#include "src/io/credentials.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kAuthenticate[] = "/etcdserverpb.Auth/Authenticate";

// Whether a new authentication token could fix the error.
bool IsTokenError(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAUTHENTICATED ||
         absl::StrContains(status.error_message(), "auth store is old") ||
         absl::StrContains(status.error_message(), "user name is empty");
}

// A learner has not executed the request. Its code depends on etcd's version.
bool IsFromLearner(const grpc::Status& status) {
  return absl::StrContains(status.error_message(), "not supported for learner");
}

// gRPC fails a call with this text, and no distinct code, when it found no
// connection to write the call to.
bool IsNeverSent(const grpc::Status& status) {
  return absl::StartsWith(status.error_message(),
                          "failed to connect to all addresses");
}

// Whether etcd rejected the username or password.
bool IsLoginRejected(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::INVALID_ARGUMENT ||
         status.error_code() == grpc::StatusCode::FAILED_PRECONDITION ||
         status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
}

// Rejects unprintable tokens, because gRPC aborts on an invalid header value.
bool ParseToken(const std::string& bytes,
                trivet_etcd::AuthenticateResponse* response) {
  return response->ParseFromString(bytes) && !response->token().empty() &&
         std::all_of(response->token().begin(), response->token().end(),
                     absl::ascii_isprint);
}

// Returns "" unless a certificate was rejected. gRPC has no code for that.
std::string AdviceOnTls(const grpc::Status& status,
                        const EtcdOptions& options) {
  const std::string text = absl::AsciiStrToLower(status.error_message());
  if (absl::StrContains(text, "is not in peer certificate") ||
      absl::StrContains(text, "hostname verification")) {
    return "; connect to a host name that the server's certificate lists";
  }
  if (!absl::StrContains(text, "ssl handshake failed") &&
      !absl::StrContains(text, "tls handshake failed")) {
    return "";
  }
  return absl::StrCat(
      "; check the client certificate, and that the server's CA is in ca_file ",
      Quoted(options.ca_file, 512));
}

absl::StatusCode CodeOf(const grpc::Status& status) {
  if (IsTokenError(status)) return absl::StatusCode::kUnauthenticated;
  switch (status.error_code()) {
    case grpc::StatusCode::INVALID_ARGUMENT:
      return absl::StatusCode::kInvalidArgument;
    case grpc::StatusCode::NOT_FOUND:
      return absl::StatusCode::kNotFound;
    case grpc::StatusCode::PERMISSION_DENIED:
      return absl::StatusCode::kPermissionDenied;
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return absl::StatusCode::kResourceExhausted;
    case grpc::StatusCode::UNIMPLEMENTED:
      return absl::StatusCode::kUnimplemented;
    default:
      return absl::StatusCode::kUnavailable;
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<EtcdClient>> EtcdClient::Open(
    const EtcdOptions& options) {
  const absl::StatusOr<EtcdOptions> valid = NormalizeEtcdOptions(options);
  if (!valid.ok()) return valid.status();
  if (absl::Status usable = CheckGrpcNotForked(); !usable.ok()) return usable;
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
      Send(std::move(pending));
    });
  }
  {
    const MutexLock lock(&mu_);
    pending.token = token_;
    pending.awaits_login = needs_login_;
  }
  if (pending.awaits_login) return SendAfterLogin(std::move(pending));
  EtcdCalls::Request request{pending.to, pending.method, pending.bytes,
                             pending.token, pending.deadline - PollLoop::Now()};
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
  if (status.ok()) return std::move(pending.done)(std::move(bytes));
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
    connector_.Drop(*pending.to);
  }
  // If authentication failed, the request itself was never sent.
  const bool unsent = pending.awaits_login || IsNeverSent(status);
  const bool may_retry =
      learner || (unavailable && (unsent || pending.retry == Retry::kAllowed));
  if (may_retry && ++pending.failures < connector_.address_count() &&
      pending.deadline > PollLoop::Now()) {
    return Send(std::move(pending));
  }
  std::move(pending.done)(StatusOf(*pending.to, status));
}

void EtcdClient::Authenticate(
    const std::shared_ptr<EtcdConnection>& connection) {
  trivet_etcd::AuthenticateRequest login;
  login.set_name(options_.username);
  login.set_password(connection->password());
  const EtcdCalls::Request request{connection, kAuthenticate,
                                   login.SerializeAsString(), "",
                                   options_.answer_timeout};
  calls_.SendUnary(request, [this, connection](const grpc::Status& status,
                                               const std::string& bytes) {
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
    if (has_old_password) connector_.Drop(*connection);
    refused = absl::UnauthenticatedError(
        absl::StrCat("etcd at ", connection->endpoint(),
                     " rejected the username or password"));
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

// Withholds a server message that echoes the password.
absl::Status EtcdClient::StatusOf(const EtcdConnection& connection,
                                  const grpc::Status& status) const {
  std::string message = status.error_message();
  if (absl::StrContains(message, "database space exceeded")) {
    message +=
        "; etcd has reached its quota (--quota-backend-bytes). Run etcdctl "
        "compact, defrag and alarm disarm, and set --auto-compaction-retention";
  }
  const bool is_secret = !connection.password().empty() &&
                         absl::StrContains(message, connection.password());
  const std::string tls_advice = AdviceOnTls(status, options_);
  const absl::Status error(
      CodeOf(status),
      absl::StrCat(
          "etcd at ", connection.endpoint(), ": ",
          is_secret ? "message withheld: it contains the password" : message,
          tls_advice));
  return tls_advice.empty() ? error : Permanent(error);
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
