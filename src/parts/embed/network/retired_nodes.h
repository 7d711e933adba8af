// SPDX-License-Identifier: Apache-2.0
//
// RetiredNodes: decides which outgoing messages to drop because their
// destination has been removed. Without this filter, this node's participant
// would for ever keep asking a removed node for an audit (a comparison of the
// two nodes' counts of commits).
//
// There are two kinds of removed node. If an operator has retired a node with
// RetireParticipant, messages to that node are dropped. If a node is merely
// missing from a Cluster's membership list, only the messages to that node's
// coordinator are dropped.
//
// Thread safety: thread-safe after Load.

#ifndef TRIVET_SRC_PARTS_EMBED_NETWORK_RETIRED_NODES_H_
#define TRIVET_SRC_PARTS_EMBED_NETWORK_RETIRED_NODES_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class RetiredNodes {
 public:
  absl::Status Load(Journal* journal) {
    journal_ = journal;
    return journal->Call([this](Edit& edit) {
      const std::string table = KeyOfRetired("");
      edit.Scan(table, EndOf(table),
                [&](const std::string& key, const std::string&) {
                  const internal::MutexLock lock(&mu_);
                  nodes_.insert(key.substr(table.size()));
                  return true;
                });
      return edit.status();
    });
  }

  bool Has(const std::string& node) const {
    const internal::MutexLock lock(&mu_);
    return nodes_.count(node) > 0;
  }

  void RetireAllBut(std::set<std::string> listed) {
    const internal::MutexLock lock(&mu_);
    listed_ = std::move(listed);
  }

  bool Drops(const Frame& frame, MonotonicTime now) const {
    // A frame of kind kReport carries the state of a Cluster's node. Such a
    // frame is never dropped, because a retired node may join the Cluster
    // again.
    if (frame.kind == Frame::kReport) return false;
    const internal::MutexLock lock(&mu_);
    if (frame.kind != Frame::kToCoordinator || IsListed(frame.to))
      return nodes_.count(frame.to) > 0;
    const auto heard = heard_at_.find(frame.to);
    return heard == heard_at_.end() || now > heard->second + kAnswerFor;
  }

  // Records that a message has arrived from `node`. If `node` was retired,
  // messages to it are no longer dropped, because the node is still running and
  // must be able to finish its transactions.
  void NoteFrameFrom(const std::string& node, MonotonicTime now) {
    const internal::MutexLock lock(&mu_);
    if (!IsListed(node)) heard_at_[node] = now;
    if (nodes_.erase(node) == 0) return;
    journal_->Post([journal = journal_, key = KeyOfRetired(node)] {
      Edit edit = journal->Begin();
      edit.Put(key, std::nullopt);
      journal->Keep(edit);
    });
  }

 private:
  // Messages to the coordinator of a node outside the membership list are
  // normally dropped. They are let through for this long after a message has
  // arrived from that node.
  static constexpr absl::Duration kAnswerFor = absl::Seconds(5);

  bool IsListed(const std::string& node) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return listed_.empty() || listed_.count(node) > 0;
  }

  Journal* journal_ = nullptr;
  mutable internal::Mutex mu_;
  std::set<std::string> nodes_ ABSL_GUARDED_BY(mu_);
  // The nodes in a Cluster's membership list. In a Host, this set is empty.
  std::set<std::string> listed_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, MonotonicTime> heard_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_NETWORK_RETIRED_NODES_H_
