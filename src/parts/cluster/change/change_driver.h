// SPDX-License-Identifier: Apache-2.0
//
// ChangeDriver: performs the I/O that a node's ChangeMachine asks for, and logs
// the progress of membership changes.
//
// Thread safety: thread-safe, except where noted.

#ifndef TRIVET_SRC_PARTS_CLUSTER_CHANGE_CHANGE_DRIVER_H_
#define TRIVET_SRC_PARTS_CLUSTER_CHANGE_CHANGE_DRIVER_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/parts/cluster/change/change_machine.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/keeper.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class ChangeDriver final : public internal::Pump<ChangeMachine> {
 public:
  using Done = Host::Done<absl::Status>;

  // `node` must be open, with `keeper` as its RowRules. Call Shutdown before
  // `node` is closed.
  ChangeDriver(HostNode* node, Keeper* keeper, const ClusterOptions& options);

  // Only Cluster::Open and the event loop's thread may call OnTable and Watch.
  // Call OnTable whenever the node has a new NodeTable. Watch logs the progress
  // of a membership change, and schedules its own next call.
  void OnTable();
  void Watch();

  // `done` may run on any thread.
  void Call(NodeList list, Names damaged, absl::Duration timeout, Done done);

  // Returns false for a frame that it cannot read.
  bool Receive(const Frame& frame);

  ClusterStatus Status() const;  // The result leaves `host` unset.
  void Shutdown();

 private:
  void Perform(Effects& effects) override;
  void Finish(uint64_t call, absl::Status result);
  void RunChore(Chore chore);
  void StorePiece(const std::string& from, Piece piece);

  HostNode* const node_;
  Keeper* const keeper_;
  const std::string self_;
  internal::ProblemLog log_;
  ClusterStatus logged_;
  MonotonicTime logged_at_;
  internal::Mutex calls_mu_;
  uint64_t last_call_ ABSL_GUARDED_BY(calls_mu_) = 0;
  std::map<uint64_t, Done> calls_ ABSL_GUARDED_BY(calls_mu_);
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_CHANGE_CHANGE_DRIVER_H_
