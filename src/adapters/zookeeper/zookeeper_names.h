// SPDX-License-Identifier: Apache-2.0
//
// The node names of locks and their queue entries.
//
//   /trivet/nightly%2fjob/_c_<uuid>-lock-0000000017
//   base    lock          entry          sequence number, added by ZooKeeper
//
// The names follow Curator's format. Any client that orders entries by sequence
// number alone can share the queue.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_NAMES_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_NAMES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the node name of a lock. Escapes '/', '%', bytes outside printable
// ASCII and the first byte of a reserved name as %xx. Different locks get
// different names.
TRIVET_EXPORT std::string LockNode(std::string_view lock);

// Returns the locks that start with `prefix` and have one of these nodes. Fails
// like LockBackend::ListHeld.
absl::StatusOr<std::vector<std::string>> LocksAmong(
    const std::vector<std::string>& nodes, const std::string& prefix);

// Returns a globally unique entry name, without the sequence number.
TRIVET_EXPORT std::string NewEntryName();

// Parses the ten digits that end an entry's name. Returns nullopt for any other
// name, and for the negative numbers that ZooKeeper assigns after 2^31 entries.
TRIVET_EXPORT std::optional<uint32_t> SequenceNumberOf(std::string_view entry);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_NAMES_H_
