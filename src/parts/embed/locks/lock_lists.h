// SPDX-License-Identifier: Apache-2.0
//
// LockLists: checks that every node from which this node gets a message has the
// same list of lock nodes (HostOptions::lock_nodes) as this node. DESIGN.md
// describes how the nodes exchange their lists, under "Frames".
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_EMBED_LOCKS_LOCK_LISTS_H_
#define TRIVET_SRC_PARTS_EMBED_LOCKS_LOCK_LISTS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/router.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class LockLists {
 public:
  // `nodes` is this node's list, sorted. The constructor asks each node in
  // `nodes` for that node's own list.
  LockLists(Router* router, const std::vector<std::string>& nodes);

  // Call this method for every incoming message. Returns true if the message
  // carried a list of lock nodes, and so needs no further handling.
  bool Receive(const Frame& frame);

  // Asks again for the list of each node whose list is unknown or differs from
  // this node's. Call this method every second.
  void AskAgain();

  // Returns kUnavailable while any node's list differs from this node's. The
  // message shows both lists.
  absl::Status Check() const;

 private:
  struct Peer {
    // The list is nullopt until the node has answered.
    std::optional<std::string> list;
    int silent_seconds = 0;
  };

  void Ask(const std::string& node);

  Router* const router_;
  const std::string own_;
  mutable internal::Mutex mu_;
  std::map<std::string, Peer> peers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOCKS_LOCK_LISTS_H_
