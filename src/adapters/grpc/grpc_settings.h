// SPDX-License-Identifier: Apache-2.0
//
// GrpcSettings: a transport's options and current certificates, and the
// channels and servers built from them.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_GRPC_SETTINGS_H_
#define TRIVET_SRC_ADAPTERS_GRPC_GRPC_SETTINGS_H_

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/own_certificate.h"
#include "src/internal/mutex.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/config.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A front end replaces a channel that has had no call for this long.
inline constexpr absl::Duration kGrpcIdleMax = absl::Seconds(10);

// The size that the limits apply to.
inline size_t SizeOf(const Envelope& envelope) {
  return envelope.from.size() + envelope.to.size() + envelope.payload.size();
}

// Splits a role's addresses at commas.
std::set<std::string> SplitAddresses(const std::string& addresses);

// Whether `address` has the form "unix:PATH".
bool IsUnix(const std::string& address);

class GrpcSettings {
 public:
  using Certificate = std::shared_ptr<const OwnCertificate>;

  explicit GrpcSettings(GrpcTransportOptions options)
      : options_(std::move(options)) {}

  const GrpcTransportOptions& options() const { return options_; }
  absl::Status Check() const;
  absl::Status CheckPeer(const std::string& role,
                         const std::string& address) const;
  std::string CertificateName(const std::string& role) const;

  // Reads the PEM files, and checks that they are fit for a transport that
  // serves `roles`. Without TLS the certificate is empty.
  absl::StatusOr<Certificate> ReadCertificate(
      bool has_peers, const std::set<std::string>& roles) const;
  // Whether the files can be read, and differ from those in use.
  bool HasNewFiles() const;
  Certificate UseCertificate(Certificate next);  // Returns the previous one.
  Certificate certificate() const;

  // Checks that peers would accept envelopes from `role` under `own`.
  absl::Status CheckSender(const OwnCertificate& own,
                           const std::string& role) const;
  // Checks that the current certificate has not expired since it was read.
  absl::Status CheckStillValid() const;

  std::shared_ptr<grpc::Channel> NewChannel(const std::string& role,
                                            const std::string& address) const;
  void Configure(grpc::ServerBuilder* builder) const;
  absl::StatusOr<std::unique_ptr<grpc::Server>> Listen(
      const std::string& address,
      std::initializer_list<grpc::Service*> services, int* port) const;

 private:
  absl::Status CheckAddress(const std::string& what,
                            const std::string& address) const;
  absl::Status Unfit(absl::string_view fault) const;

  const GrpcTransportOptions options_;
  mutable Mutex mu_;
  Certificate certificate_ ABSL_GUARDED_BY(mu_) =
      std::make_shared<OwnCertificate>();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_GRPC_SETTINGS_H_
