// SPDX-License-Identifier: Apache-2.0
//
// EtcdFence: fenced writes to data stored in etcd. The fence is a key that you
// choose. It is checked and updated in the same transaction as the data.
//
//   const auto store = EtcdFence::Open(EtcdOptions());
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
// Keys are used as they are, without EtcdOptions.prefix. Do not use a key that
// starts with EtcdOptions.prefix, followed by a lock's name and '/'.
// EtcdLockBackend would mistake such a key for a holder of that lock.
//
// Thread safety: thread-safe. Read and Write block until etcd answers.

#ifndef TRIVET_ADAPTERS_ETCD_ETCD_FENCE_H_
#define TRIVET_ADAPTERS_ETCD_ETCD_FENCE_H_

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT EtcdFence {
 public:
  // Maps each key to its new value. nullopt deletes the key from etcd. Deleting
  // a missing key is not an error.
  using Changes = std::map<std::string, std::optional<std::string>>;

  // Creates the object without connecting. Fails like EtcdLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<EtcdFence>> Open(
      const EtcdOptions& options);
  ~EtcdFence();

  // Checks `token` against the highest token stored at `fence`. If the token is
  // admitted, stores it and applies all of `changes` atomically. Otherwise
  // changes nothing.
  //
  // Before a new holder of the lock reads any data, it must call Write with
  // empty `changes`. The fence then refuses the previous holder's writes.
  //
  // Returns the errors of CheckFence and of EtcdLockBackend, and:
  //   kInvalidArgument  A key is empty, `changes` contains `fence`, or there
  //                     are more than 100 changes or 1,000,000 bytes.
  //   kDataLoss         `fence` holds something other than a token.
  //   kUnavailable      The write may or may not take effect.
  absl::Status Write(const std::string& fence, FencingToken token,
                     const Changes& changes);

  // Returns the value, or nullopt if there is none. The read is linearizable.
  absl::StatusOr<std::optional<std::string>> Read(const std::string& key);

 private:
  class Impl;
  explicit EtcdFence(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ETCD_ETCD_FENCE_H_
