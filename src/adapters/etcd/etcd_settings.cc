// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_settings.h"

#include <grpcpp/security/credentials.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kPrefixMax = 512;

absl::Status NormalizeEndpoints(EtcdOptions* options) {
  if (options->endpoints.empty()) {
    return absl::InvalidArgumentError("EtcdOptions.endpoints is empty");
  }
  bool has_http = false;
  for (std::string& endpoint : options->endpoints) {
    absl::string_view rest = endpoint;
    const bool https = absl::ConsumePrefix(&rest, "https://");
    const bool http = !https && absl::ConsumePrefix(&rest, "http://");
    if (https || http) absl::ConsumeSuffix(&rest, "/");
    std::string address(rest);
    if (!Endpoint::IsValid(address)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "EtcdOptions.endpoints has ", Quoted(WithoutCredentials(endpoint)),
          "; it must be HOST:PORT"));
    }
    endpoint = std::move(address);
    options->tls = options->tls || https;
    has_http = has_http || http;
  }
  if (!has_http || !options->tls) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "EtcdOptions combines an http:// endpoint with TLS; use https:// for "
      "all");
}

// gRPC accepts only a chain that ends at a root CA, or at a certificate that is
// marked as trusted, as by `openssl x509 -addtrust serverAuth`. This adds the
// mark to each certificate, so that an intermediate CA is enough.
std::string MarkedAsTrusted(const std::string& pem) {
  // In DER: SEQUENCE { SEQUENCE { the OID of serverAuth } }.
  constexpr char kMark[] =
      "\x30\x0c\x30\x0a\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x01";
  const std::vector<std::string> parts = absl::StrSplit(pem, "-----");
  std::string marked;
  for (size_t i = 1; i < parts.size(); ++i) {
    std::string der;
    if (parts[i - 1] == "BEGIN TRUSTED CERTIFICATE") return pem;
    if (parts[i - 1] != "BEGIN CERTIFICATE") continue;
    if (!absl::Base64Unescape(parts[i], &der)) return pem;
    absl::StrAppend(
        &marked, "-----BEGIN TRUSTED CERTIFICATE-----\n",
        absl::StrJoin(
            absl::StrSplit(absl::Base64Escape(der + kMark), absl::ByLength(64)),
            "\n"),
        "\n-----END TRUSTED CERTIFICATE-----\n");
  }
  return marked.empty() ? pem : marked;
}

}  // namespace

absl::StatusOr<EtcdOptions> NormalizeEtcdOptions(EtcdOptions options) {
  absl::Status status = NormalizeEndpoints(&options);
  const CredentialSource login = CredentialSource::Of(options);
  if (options.username.empty() == login.has_password()) {
    status.Update(
        absl::InvalidArgumentError("EtcdOptions has only one of username and "
                                   "password; set both or neither"));
  }
  status.Update(login.Check("EtcdOptions"));
  status.Update(PemFiles::Of(options).Check("EtcdOptions", options.tls));
  if (const auto read = PemFiles::Of(options).Read(); !read.ok()) {
    status.Update(absl::InvalidArgumentError(
        absl::StrCat("EtcdOptions.", read.status().message())));
  }
  status.Update(CheckSize("EtcdOptions.prefix", options.prefix, 0, kPrefixMax));
  status.Update(CheckDuration("EtcdOptions.answer_timeout",
                              options.answer_timeout, absl::Milliseconds(1),
                              absl::Minutes(1)));
  if (!status.ok()) return status;
  return options;
}

absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>>
LoadChannelCredentials(const EtcdOptions& options) {
  if (!options.tls) return grpc::InsecureChannelCredentials();
  const absl::StatusOr<PemFiles> pem = PemFiles::Of(options).Read();
  if (!pem.ok()) return pem.status();
  grpc::SslCredentialsOptions ssl;
  ssl.pem_root_certs = MarkedAsTrusted(pem->ca);
  ssl.pem_cert_chain = pem->cert;
  ssl.pem_private_key = pem->key;
  return grpc::SslCredentials(ssl);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
