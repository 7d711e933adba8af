// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_errors.h"

#include <grpcpp/support/status.h>
#include <grpcpp/support/status_code_enum.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Returns "" unless a certificate was rejected. Only the message shows a
// rejection, because gRPC has no status code for it.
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

grpc::Status WithOriginalCode(const grpc::Status& status) {
  using Code = grpc::StatusCode;
  static constexpr std::pair<const char*, Code> kCodes[] = {
      {"etcdserver: authentication failed", Code::INVALID_ARGUMENT},
      {"etcdserver: invalid auth token", Code::UNAUTHENTICATED},
      {"etcdserver: leader changed", Code::UNAVAILABLE},
      {"etcdserver: mvcc: database space exceeded", Code::RESOURCE_EXHAUSTED},
      {"etcdserver: no leader", Code::UNAVAILABLE},
      {"etcdserver: permission denied", Code::PERMISSION_DENIED},
      {"etcdserver: request is too large", Code::INVALID_ARGUMENT},
      {"etcdserver: request timed out", Code::UNAVAILABLE},
      {"etcdserver: requested lease not found", Code::NOT_FOUND},
      {"etcdserver: too many operations", Code::INVALID_ARGUMENT},
      {"etcdserver: too many requests", Code::RESOURCE_EXHAUSTED}};
  if (status.error_code() != Code::UNKNOWN) return status;
  for (const auto& [text, code] : kCodes) {
    if (absl::StartsWith(status.error_message(), text))
      return {code, status.error_message()};
  }
  return status;
}

bool IsTokenError(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAUTHENTICATED ||
         absl::StrContains(status.error_message(), "auth store is old") ||
         absl::StrContains(status.error_message(), "user name is empty");
}

// This checks the message, because the status code depends on etcd's version.
bool IsFromLearner(const grpc::Status& status) {
  return absl::StrContains(status.error_message(), "not supported for learner");
}

// This checks the message, because gRPC has no status code for a request that
// was never sent.
bool IsNeverSent(const grpc::Status& status) {
  return absl::StartsWith(status.error_message(),
                          "failed to connect to all addresses");
}

bool IsLoginRejected(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::INVALID_ARGUMENT ||
         status.error_code() == grpc::StatusCode::FAILED_PRECONDITION ||
         status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
}

absl::Status EtcdError(const grpc::Status& status, const EtcdOptions& options,
                       const std::string& password) {
  std::string message = status.error_message();
  if (absl::StrContains(message, "database space exceeded")) {
    message +=
        "; etcd has reached its quota (--quota-backend-bytes). Run etcdctl "
        "compact, defrag and alarm disarm, and set --auto-compaction-retention";
  }
  if (!password.empty() && absl::StrContains(message, password))
    message = "message withheld: it contains the password";
  if (status.error_code() == grpc::StatusCode::PERMISSION_DENIED) {
    message +=
        "; grant the user's role readwrite on these keys, or set the option "
        "prefix to one that the role may use";
  }
  if (absl::StrContains(message, "unsupported operations in txn"))
    message += kPartialEtcdAdvice;
  const std::string tls_advice = AdviceOnTls(status, options);
  const absl::Status error(CodeOf(status), message + tls_advice);
  return tls_advice.empty() ? error : Permanent(error);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
