// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/grpc_settings.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/resource_quota.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/own_certificate.h"
#include "src/internal/argument_checks.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kGrpcMessageSizeDefault = size_t{4} << 20;

size_t MessageSizeMax(const GrpcTransportOptions& options) {
  return std::max(options.envelope_size_max + 1024, kGrpcMessageSizeDefault);
}

// gRPC checks a message's size only once it has read and unpacked the whole
// message. The quota slows senders down as it fills, and then ends a stream.
void LimitMemory(const GrpcTransportOptions& options,
                 grpc::ServerBuilder* builder) {
  constexpr size_t kMessagesInTransit = 24;
  builder->SetResourceQuota(grpc::ResourceQuota().Resize(
      kMessagesInTransit * MessageSizeMax(options)));
  builder->SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
  builder->SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
}

// gRPC reads the address of a Unix socket as a URI.
std::string EscapedForGrpc(const std::string& address) {
  return absl::StrReplaceAll(address,
                             {{"%", "%25"}, {"?", "%3F"}, {"#", "%23"}});
}

bool CanEveryUserWrite(const std::filesystem::path& folder) {
  struct stat about = {};
  return stat(folder.c_str(), &about) == 0 && (about.st_mode & S_IWOTH) != 0;
}

bool BelongsToThisUserOrRoot(const std::filesystem::path& folder) {
  struct stat about = {};
  return stat(folder.c_str(), &about) == 0 &&
         (about.st_uid == 0 || about.st_uid == geteuid());
}

// While a socket's process is down, any user could listen there in its place.
// So could the user who is first to create a folder below one such as /tmp.
bool IsInPublicFolder(const std::string& address) {
  std::error_code error;
  std::filesystem::path folder =
      std::filesystem::absolute(address.substr(5), error).parent_path();
  if (CanEveryUserWrite(folder)) return true;
  for (; folder.has_relative_path(); folder = folder.parent_path()) {
    if (CanEveryUserWrite(folder.parent_path()) &&
        !BelongsToThisUserOrRoot(folder))
      return true;
  }
  return false;
}

bool IsDnsName(const std::string& name) {
  return !name.empty() && name.size() <= 253 && name.front() != '.' &&
         name.back() != '.' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") ==
             std::string::npos;
}

std::string LacksUsage(const char* usage) {
  return absl::StrCat("does not allow ", usage,
                      "; issue it with extendedKeyUsage=serverAuth,clientAuth");
}

int Milliseconds(absl::Duration duration) {
  return static_cast<int>(absl::ToInt64Milliseconds(duration));
}

std::map<std::string, int> KeepAliveArguments(absl::Duration dead_after) {
  const int half = Milliseconds(dead_after / 2);
  return {{GRPC_ARG_KEEPALIVE_TIME_MS, half},
          {GRPC_ARG_KEEPALIVE_TIMEOUT_MS, half},
          {"grpc.http2.ping_timeout_ms", half},  // For newer versions of gRPC.
          {GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0}};
}

absl::Status NeedsDnsName(const std::string& role) {
  return absl::InvalidArgumentError(
      absl::StrCat("with tls, the role ", Quoted(role),
                   " needs a lower-case DNS name; rename it, or map it with "
                   "certificate_name"));
}

}  // namespace

std::set<std::string> SplitAddresses(const std::string& addresses) {
  std::set<std::string> all;
  for (const auto address :
       absl::StrSplit(addresses, ',', absl::SkipWhitespace())) {
    all.emplace(absl::StripAsciiWhitespace(address));
  }
  return all;
}

bool IsUnix(const std::string& address) {
  return absl::StartsWith(address, "unix:");
}

absl::Status GrpcSettings::Check() const {
  const GrpcTransportOptions& o = options_;
  const absl::Duration hour = absl::Hours(1);
  absl::Status status = CheckFields(
      "GrpcTransportOptions",
      {CheckLimit("envelope_size_max", o.envelope_size_max, 1, size_t{1} << 30),
       CheckLimit("queue_size_max", o.queue_size_max, o.envelope_size_max,
                  SIZE_MAX / 2),
       CheckLimit("queue_length_max", o.queue_length_max, 1, SIZE_MAX / 2),
       CheckDuration("retry_min", o.retry_min, absl::Milliseconds(1), hour),
       CheckDuration("retry_max", o.retry_max, o.retry_min, hour),
       CheckDuration("dead_after", o.dead_after, absl::Milliseconds(200),
                     hour)});
  if (o.queue_age_max != absl::InfiniteDuration()) {
    status.Update(CheckDuration("GrpcTransportOptions.queue_age_max",
                                o.queue_age_max, absl::Milliseconds(1), hour));
  }
  if (o.socket_mode > 0777) {
    status.Update(InvalidValue("GrpcTransportOptions.socket_mode",
                               o.socket_mode, "an octal mode, such as 0660"));
  }
  if (!o.listen.empty()) status.Update(CheckAddress("listen", o.listen));
  for (const auto& [role, addresses] : o.peers) {
    for (const std::string& address : SplitAddresses(addresses))
      status.Update(CheckPeer(role, address));
  }
  return status;
}

absl::Status GrpcSettings::CheckAddress(const std::string& what,
                                        const std::string& address) const {
  const std::string is =
      absl::StrCat(what, " is ", Quoted(WithoutCredentials(address)));
  const bool any_port = what == "listen" && absl::EndsWith(address, ":0");
  const bool valid =
      IsUnix(address)
          ? address.size() > 5 && address.size() <= 5 + 107 &&
                !absl::StrContains(address, '\0')
          : Endpoint::IsValid(any_port
                                  ? address.substr(0, address.size() - 1) + "1"
                                  : address) &&
                address.find_first_of("/@") == std::string::npos;
  if (!valid) {
    return absl::InvalidArgumentError(is +
                                      "; it must be HOST:PORT, or unix:PATH "
                                      "with a path of at most 107 bytes");
  }
  if (options_.tls.has_value() || options_.allow_plaintext)
    return absl::OkStatus();
  if (IsUnix(address)) {
    if (!IsInPublicFolder(address)) return absl::OkStatus();
    return absl::InvalidArgumentError(
        is +
        ", in a folder that every user can write, or that any user can have "
        "made; create a folder of your own first, "
        "or set allow_plaintext if you trust every user of this machine");
  }
  return absl::InvalidArgumentError(
      is +
      ", which is TCP without TLS; use unix:PATH on one machine, or set tls, "
      "or set allow_plaintext if you trust every user who can reach that "
      "address");
}

absl::Status GrpcSettings::CheckPeer(const std::string& role,
                                     const std::string& address) const {
  if (options_.tls.has_value() && !IsDnsName(CertificateName(role)))
    return NeedsDnsName(role);
  return CheckAddress("the address of " + Quoted(role), address);
}

std::string GrpcSettings::CertificateName(const std::string& role) const {
  return options_.certificate_name ? options_.certificate_name(role) : role;
}

absl::Status GrpcSettings::Unfit(absl::string_view fault) const {
  return absl::InvalidArgumentError(absl::StrCat(
      "the certificate ",
      Quoted(options_.tls.value_or(TlsFiles()).certificate, 512), " ", fault));
}

absl::StatusOr<GrpcSettings::Certificate> GrpcSettings::ReadCertificate(
    bool has_peers, const std::set<std::string>& roles) const {
  if (!options_.tls.has_value()) return certificate();
  const PemFiles paths = {options_.tls->ca, options_.tls->certificate,
                          options_.tls->key};
  if (paths.ca.empty() || paths.cert.empty() || paths.key.empty()) {
    return absl::InvalidArgumentError(
        "tls needs all of ca, certificate and key");
  }
  const absl::StatusOr<PemFiles> contents = paths.Read();
  if (!contents.ok()) return contents.status();
  absl::StatusOr<OwnCertificate> own = OwnCertificate::Inspect(*contents);
  if (!own.ok()) return Unfit(own.status().message());
  if (!options_.listen.empty() && !own->for_servers)
    return Unfit(LacksUsage("serverAuth"));
  if (has_peers && !own->for_clients) return Unfit(LacksUsage("clientAuth"));

  // A new certificate must pass every check that the current one passes.
  const Certificate current = certificate();
  if (current->names.has_value() && current->untrusted.empty() &&
      !own->untrusted.empty()) {
    return Unfit(absl::StrCat("is not signed by ", Quoted(paths.ca, 512), " (",
                              own->untrusted, "); add its CA to that file"));
  }
  for (const std::string& role : roles) {
    if (!CheckSender(*current, role).ok()) continue;
    if (absl::Status fit = CheckSender(*own, role); !fit.ok()) return fit;
  }
  return std::make_shared<const OwnCertificate>(*std::move(own));
}

absl::Status GrpcSettings::CheckSender(const OwnCertificate& own,
                                       const std::string& role) const {
  if (!own.names.has_value()) return absl::OkStatus();
  if (!own.for_clients) return Unfit(LacksUsage("clientAuth"));
  const std::string name = CertificateName(role);
  if (own.names->count(name) > 0) return absl::OkStatus();
  if (!IsDnsName(name)) return NeedsDnsName(role);
  return Unfit(absl::StrCat(
      "has the DNS names ", Quoted(absl::StrJoin(*own.names, ","), 512),
      "; issue one with ", Quoted(name, 255), " for the role ", Quoted(role)));
}

bool GrpcSettings::HasNewFiles() const {
  if (!options_.tls.has_value()) return false;
  const absl::StatusOr<PemFiles> now =
      PemFiles{options_.tls->ca, options_.tls->certificate, options_.tls->key}
          .Read();
  const Certificate used = certificate();
  return now.ok() && (now->ca != used->pem.ca || now->cert != used->pem.cert ||
                      now->key != used->pem.key);
}

absl::Status GrpcSettings::CheckStillValid() const {
  // This runs for each request, and parsing takes longer than a round trip.
  if (!options_.tls.has_value() || !certificate()->HasExpired())
    return absl::OkStatus();
  const absl::Status status =
      OwnCertificate::Inspect(certificate()->pem).status();
  return status.ok() ? status : Unfit(status.message());
}

GrpcSettings::Certificate GrpcSettings::UseCertificate(Certificate next) {
  const MutexLock lock(&mu_);
  return std::exchange(certificate_, std::move(next));
}

GrpcSettings::Certificate GrpcSettings::certificate() const {
  const MutexLock lock(&mu_);
  return certificate_;
}

std::shared_ptr<grpc::Channel> GrpcSettings::NewChannel(
    const std::string& role, const std::string& address) const {
  grpc::ChannelArguments arguments;
  for (const auto& [name, value] : KeepAliveArguments(options_.dead_after))
    arguments.SetInt(name, value);
  // Despite its name, this is the timeout of one attempt to connect.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   Milliseconds(options_.dead_after));
  // A shared subchannel would bring gRPC's own backoff, of up to two minutes.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetMaxReceiveMessageSize(-1);  // A reply has every branch's result.
  auto credentials = grpc::InsecureChannelCredentials();
  if (options_.tls.has_value()) {
    const PemFiles pem = certificate()->pem;
    credentials = grpc::SslCredentials({pem.ca, pem.key, pem.cert});
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, CertificateName(role));
  }
  return grpc::CreateCustomChannel(
      IsUnix(address) ? EscapedForGrpc(address) : "dns:///" + address,
      credentials, arguments);
}

void GrpcSettings::Configure(grpc::ServerBuilder* builder) const {
  for (const auto& [name, value] : KeepAliveArguments(options_.dead_after))
    builder->AddChannelArgument(name, value);
  // Accepts the pings of a peer with the shortest dead_after.
  builder->AddChannelArgument(
      GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 50);
  const size_t largest = MessageSizeMax(options_);
  if (largest > kGrpcMessageSizeDefault)
    builder->SetMaxReceiveMessageSize(static_cast<int>(largest));
}

absl::StatusOr<std::unique_ptr<grpc::Server>> GrpcSettings::Listen(
    const std::string& address, std::initializer_list<grpc::Service*> services,
    int* port) const {
  auto credentials = grpc::InsecureServerCredentials();
  if (options_.tls.has_value()) {
    const PemFiles pem = certificate()->pem;
    grpc::SslServerCredentialsOptions tls(
        GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
    tls.pem_root_certs = pem.ca;
    tls.pem_key_cert_pairs.push_back({pem.key, pem.cert});
    credentials = grpc::SslServerCredentials(tls);
  }
  grpc::ServerBuilder builder;
  Configure(&builder);
  LimitMemory(options_, &builder);
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  // If a NAT has forgotten a connection, its client's close never arrives.
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS,
                             Milliseconds(3 * kGrpcIdleMax));
  builder.AddListeningPort(IsUnix(address) ? EscapedForGrpc(address) : address,
                           credentials, port);
  for (grpc::Service* const service : services)
    builder.RegisterService(service);
  if (std::unique_ptr<grpc::Server> server = builder.BuildAndStart())
    return server;
  return absl::UnavailableError(absl::StrCat(
      "cannot listen on ", Quoted(IsUnix(address) ? options_.listen : address),
      "; check that it is a free address of this machine",
      options_.tls.has_value() ? ", and that the key matches the certificate"
                               : ""));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
