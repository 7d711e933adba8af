// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperFence: fenced writes to data stored in ZooKeeper. The highest token
// is stored at a path that you choose, and is checked and updated in the same
// transaction as the data.
//
//   const auto store = ZooKeeperFence::Open(ZooKeeperOptions());
//   if (!store.ok()) return store.status();
//   return (*store)->Write("/report-fence", token, {{"/report", "done"}});
//
// Tokens from any lock backend work. The fence's value is ToString(token). To
// make the fence accept tokens of a new generation, overwrite that value by
// hand.
//
// Paths are absolute printable ASCII, and ignore ZooKeeperOptions.base. New
// nodes are persistent. A node's parent must exist or be part of the same
// write. If the options have a login, a new node is accessible only to that
// login and to the identities in the parent's ACL. A parent's ACL that names
// only `world` is not inherited.
//
// Thread safety: thread-safe. Read and Write block until ZooKeeper answers.

#ifndef TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_FENCE_H_
#define TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_FENCE_H_

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT ZooKeeperFence {
 public:
  // New values by path. nullopt deletes the entry. Deleting a missing entry is
  // not an error.
  using Changes = std::map<std::string, std::optional<std::string>>;

  // Does not connect. Fails like ZooKeeperLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<ZooKeeperFence>> Open(
      const ZooKeeperOptions& options);
  ~ZooKeeperFence();

  // Checks `token` against the highest token stored at `fence`. If the token is
  // admitted, stores it and applies all of `changes` atomically. Otherwise
  // changes nothing.
  //
  // Before a new holder reads any data, it should call Write with empty
  // `changes`. The fence then refuses the previous holder's writes.
  //
  // Returns the errors of CheckFence and of ZooKeeperLockBackend, and:
  //   kInvalidArgument  A path is invalid, a deleted node has children,
  //                     `changes` contains `fence`, or there are more than 100
  //                     changes or 1,000,000 bytes.
  //   kNotFound         A new node has no parent.
  //   kDataLoss         `fence` holds something other than a token.
  //   kUnavailable      The write may or may not take effect.
  absl::Status Write(const std::string& fence, FencingToken token,
                     const Changes& changes);

  // Returns the value, or nullopt if there is none. It sees every write that
  // completed before the call.
  absl::StatusOr<std::optional<std::string>> Read(const std::string& path);

 private:
  class Impl;
  explicit ZooKeeperFence(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_FENCE_H_
