// SPDX-License-Identifier: Apache-2.0
//
// TryServer: runs and answers the attempts of requests (a `Try` in the code)
// that other nodes have forwarded to this node. A forwarded attempt runs just
// like an attempt that has started on this node.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_CLUSTER_FORWARD_TRY_SERVER_H_
#define TRIVET_SRC_PARTS_CLUSTER_FORWARD_TRY_SERVER_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/forward/outbox.h"
#include "src/parts/cluster/store/keeper.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/network/frame.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class TryServer {
 public:
  TryServer(HostNode* node, Keeper* keeper)
      : node_(node), keeper_(keeper), answers_(node, Frame::kTryAnswers) {}

  // Handles a frame of the kind kForwardedTries. Returns false if the frame is
  // malformed.
  bool Receive(const Frame& frame);

 private:
  // An attempt is identified by the name of the node that forwarded it, and by
  // its serial number. Duplicates of the attempt have the same TryId.
  using TryId = std::pair<std::string, uint64_t>;

  bool Serve(const Frame& frame, std::string message);
  void Answer(const TryId& id, const std::string& key,
              absl::StatusOr<internal::Outcome> outcome);

  HostNode* const node_;
  Keeper* const keeper_;
  Outbox answers_;
  internal::Mutex mu_;
  std::set<TryId> running_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_FORWARD_TRY_SERVER_H_
