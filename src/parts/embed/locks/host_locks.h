// SPDX-License-Identifier: Apache-2.0
//
// HostLocks: builds and owns a Host's LockClient. The client keeps each lock in
// a compare-and-set register on the nodes in HostOptions::lock_nodes.
//
// Thread safety: thread-safe between Open and Close.

#ifndef TRIVET_SRC_PARTS_EMBED_LOCKS_HOST_LOCKS_H_
#define TRIVET_SRC_PARTS_EMBED_LOCKS_HOST_LOCKS_H_

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/adapters/quorum/token_member.h"
#include "src/parts/embed/locks/lock_lists.h"
#include "src/parts/embed/locks/remote_registers.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/router.h"
#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class HostLocks {
 public:
  static absl::Status CheckNodes(const std::vector<std::string>& nodes);

  absl::Status Open(Executor* executor, Router* router,
                    const HostOptions& options);

  // Destroys the LockClient, which runs its pending callbacks. Those callbacks
  // may still call client().
  void Close() {
    owned_client_ = nullptr;
    client_ = nullptr;
  }

  LockClient* client() const { return client_; }  // Null without lock nodes.

  LockLists* lists() const { return lists_.get(); }  // Null without lock nodes.

  std::map<std::string, RemoteRegisters>* registers() { return &registers_; }

  // Handles a frame with a RegisterReply. Returns false if the reply cannot be
  // decoded.
  bool Receive(const Frame& frame);

  // Describes the locks that would stay held if the node exited now. Returns ""
  // if there are none.
  std::string DescribeUnreleased();

 private:
  absl::Status OpenQuorum(Executor* executor, const HostOptions& options);

  std::unique_ptr<LockLists> lists_;
  std::map<std::string, RemoteRegisters> registers_;
  std::deque<CasLockBackend> members_;
  std::deque<internal::TokenMember> token_members_;
  std::unique_ptr<QuorumLockBackend> quorum_;
  std::unique_ptr<LockBackend> checked_;
  std::unique_ptr<LockClient> owned_client_;
  LockClient* client_ = nullptr;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOCKS_HOST_LOCKS_H_
