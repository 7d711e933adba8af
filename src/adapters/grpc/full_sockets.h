// SPDX-License-Identifier: Apache-2.0
//
// Finds and ends Unix connections whose peer has stopped reading.
//
// While a socket is full, gRPC sends no keep-alive ping, and it completes no
// cancelled write. On TCP the kernel ends such a connection, because gRPC sets
// TCP_USER_TIMEOUT. Unix sockets have no such option, and gRPC does not expose
// its descriptors. So these functions search those of the process.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_FULL_SOCKETS_H_
#define TRIVET_SRC_ADAPTERS_GRPC_FULL_SOCKETS_H_

#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether a connection to the Unix socket at `path` is not writable.
bool HasFullSocketTo(const std::string& path);

// Shuts those connections down, which fails their writes. Closes no descriptor.
void ShutDownFullSocketsTo(const std::string& path);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_FULL_SOCKETS_H_
