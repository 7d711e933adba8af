// SPDX-License-Identifier: Apache-2.0
//
// Finds the addresses in use that gRPC would listen on without an error.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_LISTEN_CHECK_H_
#define TRIVET_SRC_ADAPTERS_GRPC_LISTEN_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// gRPC would unlink a socket that another process listens on.
bool IsUnixSocketInUse(const std::string& path);

// gRPC is content with one of a name's addresses, and clients of the others
// would reach a different process. Returns kUnavailable if `listen`, a valid
// address, has a name and its port is taken at any address of that name. Blocks
// on the look-up.
absl::Status CheckEveryAddressIsFree(const std::string& listen);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_LISTEN_CHECK_H_
