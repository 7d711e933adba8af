// SPDX-License-Identifier: Apache-2.0
//
// The causes behind ZooKeeper's error codes and refused connections.
//
// Thread safety: the functions are pure.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_ERRORS_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_ERRORS_H_

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Converts a value of KeeperException.Code to a status. IsPermanent holds for
// it if only an operator can remove the cause.
TRIVET_EXPORT absl::Status ZooKeeperError(int code);

// A server refuses a session by closing the connection, whatever the cause.
// This command asks for its state. Servers allow it by default.
inline constexpr std::string_view kZooKeeperStateCommand = "srvr";

// Describes why a server refuses sessions. `state` is its reply to that
// command, or nullopt if it was not asked.
TRIVET_EXPORT const char* ZooKeeperRefusalCause(
    std::optional<std::string_view> state);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_ERRORS_H_
