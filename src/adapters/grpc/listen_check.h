// SPDX-License-Identifier: Apache-2.0
//
// Finds the ports in use that gRPC would listen on without an error.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_LISTEN_CHECK_H_
#define TRIVET_SRC_ADAPTERS_GRPC_LISTEN_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns kUnavailable if `listen`, a valid address, has a host name and its
// port is taken at any address of that name. gRPC succeeds if it can bind just
// one of them, and clients of the others would then reach a different process.
// Blocks on the look-up.
absl::Status CheckEveryAddressIsFree(const std::string& listen);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_LISTEN_CHECK_H_
