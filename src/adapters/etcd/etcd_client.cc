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

// gRPC makes threads when it is used first, and keeps some for ever. They are
// not there in a forked child, which would wait for them.
bool IsForkedFromUser() {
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
        "EtcdOptions has one of username and password; it must have both or "
        "none");
  }
  if (!options.tls &&
      !(options.ca_file + options.cert_file + options.key_file).empty()) {
    return absl::InvalidArgumentError(
        "EtcdOptions has a file for TLS, but tls is false");
  }
  if (options.cert_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError(
        "EtcdOptions has one of cert_file and key_file; it must have both or "
        "none");
  }
  absl::Status status =
      CheckSize("EtcdOptions.prefix", options.prefix, 0, kPrefixMax);
  status.Update(CheckDuration("EtcdOptions.answer_timeout",
                              options.answer_timeout, absl::Milliseconds(1),
                              absl::Minutes(1)));
  return status;
}

// A file without any `part` would only be missed when a connection is made, by
// another name.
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

// Whether another token would help.
bool IsAboutToken(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAUTHENTICATED ||
         absl::StrContains(status.error_message(), "auth store is old") ||
         absl::StrContains(status.error_message(), "user name is empty");
}

// A learner has not executed the request. Its code depends on etcd's version.
bool IsFromLearner(const grpc::Status& status) {
  return absl::StrContains(status.error_message(), "not supported for learner");
}

// Whether that is etcd's answer to a name and a password.
bool IsRefusal(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::INVALID_ARGUMENT ||
         status.error_code() == grpc::StatusCode::FAILED_PRECONDITION ||
         status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
}

// gRPC ends the process that sends what cannot stand in a header.
bool IsToken(const std::string& answer,
             trivet_v0_1_etcd::AuthenticateResponse* response) {
  return response->ParseFromString(answer) && !response->token().empty() &&
         std::all_of(response->token().begin(), response->token().end(),
                     absl::ascii_isprint);
}

absl::StatusCode CodeOf(const grpc::Status& status) {
  if (IsAboutToken(status)) return absl::StatusCode::kUnauthenticated;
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
  absl::Status sound = Check(options);
  if (!sound.ok()) return sound;
  if (IsForkedFromUser()) {
    return absl::FailedPreconditionError(
        "this process was forked from one that had a client of etcd, and gRPC "
        "does not work in both; start it by exec, or fork first");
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

absl::Status EtcdClient::Senseless() {
  return absl::DataLossError("etcd: an answer that no etcd gives");
}

void EtcdClient::AskBytes(const char* method, std::string bytes, Repeat repeat,
                          Done<std::string> done) {
  Ask({method, std::move(bytes), std::move(done),
       PollLoop::Now() + options_.answer_timeout, repeat});
}

void EtcdClient::Ask(Question question) {
  question.to = connector_.Use();
  if (question.to == nullptr) {
    return connector_.Connect([this, question = std::move(question)](
                                  const absl::Status& status) mutable {
      if (!status.ok()) return std::move(question.done)(status);
      Ask(std::move(question));
    });
  }
  {
    const MutexLock lock(&mu_);
    question.token = token_;
  }
  if (!options_.username.empty() && question.token.empty()) {
    return AskWithToken(std::move(question));
  }
  EtcdCalls::Request request{question.to, question.method, question.bytes,
                             question.token, question.until - PollLoop::Now()};
  calls_.Ask(std::move(request),
             [this, question = std::move(question)](
                 const grpc::Status& status, std::string answer) mutable {
               Answered(std::move(question), status, std::move(answer));
             });
}

// Once there is one.
void EtcdClient::AskWithToken(Question question) {
  const std::shared_ptr<EtcdConnection> by = question.to;
  {
    const MutexLock lock(&mu_);
    early_.push_back(std::move(question));
    if (early_.size() > 1) return;  // Somebody has asked for it.
  }
  Authenticate(by);
}

void EtcdClient::Answered(Question question, const grpc::Status& status,
                          std::string answer) {
  if (status.ok()) return std::move(question.done)(std::move(answer));
  if (IsAboutToken(status) && !question.token.empty() &&
      !question.token_is_new) {
    {
      const MutexLock lock(&mu_);
      if (token_ == question.token) token_.clear();
    }
    question.token_is_new = true;
    return Ask(std::move(question));
  }
  const bool unavailable = status.error_code() == grpc::StatusCode::UNAVAILABLE;
  const bool learner = IsFromLearner(status);
  if (learner || unavailable ||
      status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
    connector_.Leave(*question.to);
  }
  // Asking for a token sends nothing of the request itself.
  const bool unsent = !options_.username.empty() && question.token.empty();
  const bool may_repeat =
      learner || (unavailable && (unsent || question.repeat == Repeat::kMay));
  if (may_repeat && ++question.failures < connector_.address_count() &&
      question.until > PollLoop::Now()) {
    return Ask(std::move(question));
  }
  std::move(question.done)(StatusOf(*question.to, status));
}

void EtcdClient::Authenticate(const std::shared_ptr<EtcdConnection>& by) {
  trivet_v0_1_etcd::AuthenticateRequest who;
  who.set_name(options_.username);
  who.set_password(options_.password);
  const EtcdCalls::Request request{by, kAuthenticate, who.SerializeAsString(),
                                   "", options_.answer_timeout};
  calls_.Ask(request,
             [this, by](const grpc::Status& status, const std::string& answer) {
               Authenticated(by, status, answer);
             });
}

void EtcdClient::Authenticated(const std::shared_ptr<EtcdConnection>& by,
                               const grpc::Status& status,
                               const std::string& answer) {
  trivet_v0_1_etcd::AuthenticateResponse response;
  absl::Status refused;
  if (IsRefusal(status) && !IsFromLearner(status)) {
    refused = absl::UnauthenticatedError(
        absl::StrCat("etcd at ", by->endpoint(),
                     " does not take the username and the password"));
  } else if (status.ok() && !IsToken(answer, &response)) {
    refused = Senseless();
  }
  std::vector<Question> early;
  {
    const MutexLock lock(&mu_);
    if (refused.ok()) token_ = response.token();  // None, without an answer.
    early.swap(early_);
  }
  for (Question& question : early) {
    if (!refused.ok()) {
      std::move(question.done)(refused);
    } else if (!status.ok()) {
      question.to = by;
      Answered(std::move(question), status, "");
    } else {
      Ask(std::move(question));
    }
  }
}

// What a server says may be what it was told.
absl::Status EtcdClient::StatusOf(const EtcdConnection& by,
                                  const grpc::Status& status) const {
  std::string said = status.error_message();
  if (absl::StrContains(said, "database space exceeded")) {
    said +=
        "; etcd has reached its quota (--quota-backend-bytes). Run etcdctl "
        "compact, defrag and alarm disarm, and set --auto-compaction-retention";
  }
  const bool is_secret =
      !options_.password.empty() && absl::StrContains(said, options_.password);
  return absl::Status(CodeOf(status),
                      absl::StrCat("etcd at ", by.endpoint(), ": ",
                                   is_secret ? "it repeats a secret" : said));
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
