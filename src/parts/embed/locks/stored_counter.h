// SPDX-License-Identifier: Apache-2.0
//
// StoredCounter: keeps a lock node's counter of fencing tokens in the node's
// store. TokenCounter has the logic, and this class does its I/O. A node has
// *caught up* once it has learned the counter's value from the other lock
// nodes.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_EMBED_LOCKS_STORED_COUNTER_H_
#define TRIVET_SRC_PARTS_EMBED_LOCKS_STORED_COUNTER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/locks/remote_registers.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class StoredCounter : private CoreUser {
 public:
  using Peers = std::map<std::string, RemoteRegisters>;

  // `peers` has a client for each lock node, and must outlive this object.
  StoredCounter(std::shared_ptr<Core> core, Peers* peers,
                const HostOptions& options);
  ~StoredCounter() { Close(); }

  // Open and ForgetLists block until the store has answered. Open sets
  // `*warning` if the list of lock nodes has changed in a way that cannot be
  // rolled back.
  absl::Status Open(std::string* warning);
  static absl::Status ForgetLists(Journal& journal);

  void Serve(internal::CounterRequest request,
             VersionedStore::Done<internal::CounterReply> done);

  // Asks the other lock nodes for their counters, unless this node has already
  // caught up. Call this method every second.
  void CatchUp();

  // Fails while the node has not caught up.
  absl::Status Health() const;

 private:
  void OnAnswer(const std::string& node, internal::CounterReply reply);
  void Publish(const internal::CounterState& state);

  Peers* const peers_;

  // Only the journal's thread uses the counter.
  internal::TokenCounter counter_;

  mutable internal::Mutex mu_;
  absl::Status health_ ABSL_GUARDED_BY(mu_);
  internal::LockNodes awaited_ ABSL_GUARDED_BY(mu_);
  internal::CounterRequest question_ ABSL_GUARDED_BY(mu_);
};

// The remaining declarations are for repairing the counter of a stopped node.

struct CounterSummary {
  uint64_t value = 0;
  std::set<std::string> caught_up_with;
};

TRIVET_EXPORT absl::StatusOr<CounterSummary> ReadCounter(Edit& edit);
TRIVET_EXPORT absl::Status RaiseCounter(uint64_t value, Edit& edit);

// A node remembers each list of lock nodes under which fencing tokens may have
// been issued. This function makes the node forget those lists. At its next
// start, the node accepts any HostOptions::lock_nodes, and fetches the counter
// again from the nodes in that option.
TRIVET_EXPORT absl::Status ForgetCounterLists(Edit& edit);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOCKS_STORED_COUNTER_H_
