// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_client.h"

#include <grpcpp/security/credentials.h>
#include <grpcpp/support/status.h>
#include <grpcpp/support/status_code_enum.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <ios>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/common/background_thread.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_watches.h"
#include "src/adapters/net/endpoint.h"
#include "src/adapters/net/poll_loop.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

constexpr char kAuthenticate[] = "/etcdserverpb.Auth/Authenticate";
constexpr size_t kPrefixMax = 512;

// gRPC starts threads on first use and never stops some of them. A forked child
// lacks those threads and would hang waiting for them.
bool IsForkedAfterGrpcUse() {
  static std::atomic<int64_t> generation_of_user = -1;
  const auto own = static_cast<int64_t>(ForkGeneration());
  int64_t user = -1;
  return !generation_of_user.compare_exchange_strong(user, own) && user != own;
}

bool IsEndpoint(const std::string& text) {
  const size_t colon = text.rfind(':');
  const bool has_host = colon != std::string::npos && colon > 0 &&
                        (text[0] == '[' || text.find(':') == colon);
  int port = 0;
  return has_host && text.find_first_of("/@ ") == std::string::npos &&
         absl::SimpleAtoi(text.substr(colon + 1), &port) && port > 0 &&
         port <= 65535;
}

absl::Status Check(const EtcdOptions& options) {
  if (options.endpoints.empty()) {
    return absl::InvalidArgumentError("EtcdOptions.endpoints is empty");
  }
  for (const std::string& endpoint : options.endpoints) {
    if (IsEndpoint(endpoint)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "EtcdOptions.endpoints has ", Quoted(WithoutCredentials(endpoint)),
        "; it must be HOST:PORT"));
  }
  if (options.username.empty() != options.password.empty()) {
    return absl::InvalidArgumentError(
        "EtcdOptions has only one of username and password; set both or "
        "neither");
  }
  if (!options.tls &&
      !(options.ca_file + options.cert_file + options.key_file).empty()) {
    return absl::InvalidArgumentError(
        "EtcdOptions has a file for TLS, but tls is false");
  }
  if (options.cert_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError(
        "EtcdOptions has only one of cert_file and key_file; set both or "
        "neither");
  }
  absl::Status status =
      CheckSize("EtcdOptions.prefix", options.prefix, 0, kPrefixMax);
  status.Update(CheckDuration("EtcdOptions.answer_timeout",
                              options.answer_timeout, absl::Milliseconds(1),
                              absl::Minutes(1)));
  return status;
}

// Reads a PEM file and checks that it has a `part` block. gRPC would report a
// missing block only on connecting, with a misleading error.
absl::Status ReadInto(const char* name, const std::string& path,
                      const char* part, std::string* text) {
  if (path.empty()) return absl::OkStatus();
  std::ostringstream all;
  all << std::ifstream(path, std::ios::binary).rdbuf();
  *text = all.str();
  if (absl::StrContains(*text, absl::StrCat(part, "-----"))) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "EtcdOptions.", name, " is ", Quoted(path), ", which has no ", part));
}

absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>> CredentialsOf(
    const EtcdOptions& options) {
  if (!options.tls) return grpc::InsecureChannelCredentials();
  grpc::SslCredentialsOptions ssl;
  absl::Status read =
      ReadInto("ca_file", options.ca_file, "CERTIFICATE", &ssl.pem_root_certs);
  read.Update(ReadInto("cert_file", options.cert_file, "CERTIFICATE",
                       &ssl.pem_cert_chain));
  read.Update(ReadInto("key_file", options.key_file, "PRIVATE KEY",
                       &ssl.pem_private_key));
  if (!read.ok()) return read;
  return grpc::SslCredentials(ssl);
}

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

// Whether etcd rejected the username or password.
bool IsLoginRejected(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::INVALID_ARGUMENT ||
         status.error_code() == grpc::StatusCode::FAILED_PRECONDITION ||
         status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
}

// Rejects unprintable tokens, because gRPC aborts on an invalid header value.
bool ParseToken(const std::string& bytes,
                trivet_v0_1_etcd::AuthenticateResponse* response) {
  return response->ParseFromString(bytes) && !response->token().empty() &&
         std::all_of(response->token().begin(), response->token().end(),
                     absl::ascii_isprint);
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
  absl::Status valid = Check(options);
  if (!valid.ok()) return valid;
  if (IsForkedAfterGrpcUse()) {
    return absl::FailedPreconditionError(
        "this process was forked from one that used etcd, and gRPC does not "
        "work after fork; call exec in the child, or fork before Open");
  }
  const SignalsBlocked blocked;
  auto credentials = CredentialsOf(options);
  if (!credentials.ok()) return credentials.status();
  std::unique_ptr<EtcdClient> client(
      new EtcdClient(options, *std::move(credentials)));
  absl::Status started = client->calls_.Start();
  if (started.ok()) started = client->connector_.Start();
  if (!started.ok()) return started;
  return client;
}

EtcdClient::EtcdClient(const EtcdOptions& options,
                       std::shared_ptr<grpc::ChannelCredentials> credentials)
    : options_(options), connector_(options, std::move(credentials), &calls_) {}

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
  }
  if (!options_.username.empty() && pending.token.empty()) {
    return SendAfterLogin(std::move(pending));
  }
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
  if (IsTokenError(status) && !pending.token.empty() && !pending.token_is_new) {
    {
      const MutexLock lock(&mu_);
      if (token_ == pending.token) token_.clear();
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
  const bool unsent = !options_.username.empty() && pending.token.empty();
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
  trivet_v0_1_etcd::AuthenticateRequest login;
  login.set_name(options_.username);
  login.set_password(options_.password);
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
  trivet_v0_1_etcd::AuthenticateResponse response;
  absl::Status refused;
  if (IsLoginRejected(status) && !IsFromLearner(status)) {
    refused = absl::UnauthenticatedError(
        absl::StrCat("etcd at ", connection->endpoint(),
                     " rejected the username or password"));
  } else if (status.ok() && !ParseToken(bytes, &response)) {
    refused = InvalidResponse();
  }
  std::vector<PendingRequest> waiting;
  {
    const MutexLock lock(&mu_);
    if (refused.ok()) token_ = response.token();  // Empty if the call failed.
    waiting.swap(awaiting_token_);
  }
  for (PendingRequest& pending : waiting) {
    if (!refused.ok()) {
      std::move(pending.done)(refused);
    } else if (!status.ok()) {
      pending.to = connection;
      HandleResponse(std::move(pending), status, "");
    } else {
      Send(std::move(pending));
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
  const bool is_secret = !options_.password.empty() &&
                         absl::StrContains(message, options_.password);
  return absl::Status(
      CodeOf(status),
      absl::StrCat(
          "etcd at ", connection.endpoint(), ": ",
          is_secret ? "message withheld: it contains the password" : message));
}

uint64_t EtcdClient::Watch(const std::string& key, int64_t revision,
                           EtcdWatches::Deleted done) {
  const std::shared_ptr<EtcdConnection> connection = connector_.Use();
  if (connection == nullptr) return 0;
  const MutexLock lock(&mu_);
  return watches_.Watch(connection, token_, key, revision, std::move(done));
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
