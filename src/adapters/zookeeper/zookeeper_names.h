// SPDX-License-Identifier: Apache-2.0
//
// The node names of locks and their queue entries.
//
//   /trivet/nightly%2fjob/_c_<uuid>-lock-0000000017
//   base    lock          entry          sequence number, added by ZooKeeper
//
// The names follow Curator's format. Any client that orders entries by sequence
// number alone can share the queue. The plain layout does not escape the name.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_NAMES_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_NAMES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the node name of a lock. Escapes '/', '%', bytes outside printable
// ASCII and the first byte of a reserved name as %xx. Different locks get
// different names.
TRIVET_EXPORT std::string LockNode(std::string_view lock);

// The paths of the locks below one base, in one layout.
class TRIVET_EXPORT ZooKeeperPaths {
 public:
  explicit ZooKeeperPaths(const ZooKeeperOptions& options)
      : base_(options.base == "/" ? "" : options.base),
        is_plain_(options.layout == ZooKeeperLayout::kPlain) {}

  // Empty for the root.
  const std::string& base() const { return base_; }

  // Whether a lock's node can have the nodes of other locks below it.
  bool can_nest() const { return is_plain_; }

  // kInvalidArgument: the layout has no path for `lock`.
  absl::Status Check(std::string_view lock) const;

  // Returns the path of the lock's node.
  std::string QueueOf(std::string_view lock) const;

  // The inverse of QueueOf. REQUIRES: `path` is below the base.
  std::optional<std::string> LockAt(const std::string& path) const;

  // Returns the sequence number of a child of a lock's node, if that child is a
  // queue entry.
  std::optional<uint32_t> NumberOf(std::string_view child) const;

  // Each returns an entry among `children`, or "".
  std::string First(const std::vector<std::string>& children) const;
  std::string LastBefore(const std::vector<std::string>& children,
                         uint32_t number) const;

 private:
  std::string base_;
  bool is_plain_;
};

// Returns a globally unique entry name, without the sequence number.
TRIVET_EXPORT std::string NewEntryName();

// A node's counter stops here, so any number of entries can have this number.
inline constexpr uint32_t kLastSequenceNumber = INT32_MAX;

// Parses the ten digits that end an entry's name. Returns nullopt for any other
// name, and for the negative numbers that ZooKeeper assigns after 2^31 entries.
TRIVET_EXPORT std::optional<uint32_t> SequenceNumberOf(std::string_view entry);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_NAMES_H_
