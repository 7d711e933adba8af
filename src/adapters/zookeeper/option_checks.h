// SPDX-License-Identifier: Apache-2.0
//
// Validates ZooKeeperOptions.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_OPTION_CHECKS_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_OPTION_CHECKS_H_

#include <string>

#include "absl/status/status.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// kInvalidArgument names the option. kUnimplemented: SASL, or TLS in a build
// without OpenSSL.
absl::Status CheckZooKeeperOptions(const ZooKeeperOptions& options);

// Accepts "/", or a printable ASCII path like "/a/b" outside "/zookeeper".
bool IsZooKeeperPath(const std::string& path);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_OPTION_CHECKS_H_
