// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperFence: fenced writes to data stored in ZooKeeper. The fence is a
// path that you choose. It is checked and updated in the same transaction as
// the data.
//
//   const auto store = ZooKeeperFence::Open(ZooKeeperOptions());
//   if (!store.ok()) return store.status();
//   absl::Status admitted = (*store)->Write("/report-fence", token, {});
//   if (!admitted.ok()) return admitted;  // Only now read the data.
//   return (*store)->Write("/report-fence", token, {{"/report", "done"}});
//
// Tokens from any lock backend work. The fence's value is ToString(token). The
// fence refuses a token whose FencingToken.generation differs from the stored
// one, as can happen after the lock store was rebuilt. To accept the new
// generation, overwrite the fence's value by hand.
//
// Paths must be absolute, and consist of printable ASCII. ZooKeeperOptions.base
// is not prepended to them. New nodes are persistent. A node's parent must
// exist or be created by the same call of Write. If the options have a login, a
// new node is accessible only to that login and to the identities in the
// parent's ACL. If the parent's ACL names only `world`, as ZooKeeper's default
// ACL does, the new node is accessible only to the login.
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
  // Maps each node's path to its new value. nullopt deletes the node. Deleting
  // a missing node is not an error.
  using Changes = std::map<std::string, std::optional<std::string>>;

  // Creates the object without connecting. Fails like
  // ZooKeeperLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<ZooKeeperFence>> Open(
      const ZooKeeperOptions& options);
  ~ZooKeeperFence();

  // Checks `token` against the highest token stored at `fence`. If the token is
  // admitted, stores it and applies all of `changes` atomically. Otherwise
  // changes nothing.
  //
  // Before a new holder of the lock reads any data, it must call Write with
  // empty `changes`. The fence then refuses the previous holder's writes.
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

  // Returns the value, or nullopt if there is none. The read sees every write
  // that completed before the call.
  absl::StatusOr<std::optional<std::string>> Read(const std::string& path);

 private:
  class Impl;
  explicit ZooKeeperFence(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_FENCE_H_
