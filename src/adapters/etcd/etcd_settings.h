// SPDX-License-Identifier: Apache-2.0
//
// Validates EtcdOptions, and converts their TLS settings for gRPC.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_SETTINGS_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_SETTINGS_H_

#include <grpcpp/security/credentials.h>

#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns `options` with endpoints of the form HOST:PORT, or kInvalidArgument.
absl::StatusOr<EtcdOptions> NormalizeEtcdOptions(EtcdOptions options);

// Reads the certificate files. kInvalidArgument: one is unusable.
absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>>
LoadChannelCredentials(const EtcdOptions& options);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_SETTINGS_H_
