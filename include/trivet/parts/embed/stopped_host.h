// SPDX-License-Identifier: Apache-2.0
//
// StoppedHost: opens the store of a Host or Cluster that is not running, so
// that the functions of trivet/txn/repair.h can repair the store. See
// src/manual/runbooks/own-server-repair-by-hand.md. For a Cluster, prefer
// RepairCluster, which does the whole repair in one call.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_PARTS_EMBED_STOPPED_HOST_H_
#define TRIVET_PARTS_EMBED_STOPPED_HOST_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/txn/repair.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

struct HostStores;

class TRIVET_EXPORT StoppedHost {
 public:
  // `name` is the node's HostOptions::name. Blocks, and fails like Host::Open,
  // except that it also opens a backup, and the store of a node that has found
  // that committed transactions were lost. Does not own `store`, which must
  // outlive the result. Destroy the result before you open the Host again.
  static absl::StatusOr<std::unique_ptr<StoppedHost>> Open(
      KeyValueStore* store, const std::string& name);
  ~StoppedHost();
  StoppedHost(const StoppedHost&) = delete;
  StoppedHost& operator=(const StoppedHost&) = delete;

  // Returns the node's coordinator and participant, in the form that the
  // functions of repair.h take. The result is valid while this object exists.
  std::vector<StoppedRole> roles() const;

  // Lets the node start on a restored store, although the commits since the
  // backup are lost. Calls ForgetLockNodes, and removes the backup's mark if
  // the store has one. The runbook says when to call it, and which steps must
  // follow before clients return. Blocks, and fails only if the store does.
  absl::Status AcceptBackup();

  // Makes this node copy the highest fencing token from all other lock nodes at
  // its next start. The next Open then also accepts any
  // HostOptions::lock_nodes, so the call lets you undo a change of that list
  // under which no lock has been granted. Blocks, and fails only if the store
  // does.
  absl::Status ForgetLockNodes();

 private:
  explicit StoppedHost(std::unique_ptr<HostStores> stores);
  std::unique_ptr<HostStores> stores_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_STOPPED_HOST_H_
