// SPDX-License-Identifier: Apache-2.0
//
// GroupCalls: runs the user's requests and local transactions. It routes each
// part of a request to the node that owns the part's *group* (the unit of
// placement, like a partition key).
//
// Thread safety: thread-safe. A `done` callback may run on any thread.

#ifndef TRIVET_SRC_PARTS_CLUSTER_GROUP_CALLS_H_
#define TRIVET_SRC_PARTS_CLUSTER_GROUP_CALLS_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/store/keeper.h"
#include "src/parts/embed/host_node.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class GroupCalls {
 public:
  // Call Close before `node` is closed.
  GroupCalls(HostNode* node, Keeper* keeper, const HostOptions& options);

  // The Outcome has one result for each element of `parts`.
  void Run(Verb verb, internal::RunOptions options, std::vector<Part> parts,
           absl::Duration timeout, internal::RunDone done);
  void Transact(const std::string& group, const LocalWork& work,
                MonotonicTime deadline, LocalDone done);
  void Close();

 private:
  absl::Status Check(const ByGroup& work) const;
  absl::StatusOr<std::vector<Branch>> Route(Verb verb,
                                            const ByGroup& work) const;
  void RetrySoon(Executor::Task retry);
  void RunRetries();

  HostNode* const node_;
  Keeper* const keeper_;
  const std::string self_;
  const size_t bytes_max_;
  internal::Mutex mu_;
  std::vector<Executor::Task> retries_ ABSL_GUARDED_BY(mu_);
  bool is_closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_GROUP_CALLS_H_
