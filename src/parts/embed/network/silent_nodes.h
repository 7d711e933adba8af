// SPDX-License-Identifier: Apache-2.0
//
// SilentNodes: a failure detector, which suspects a node that has left a
// message unanswered for two seconds. The class Requests, which retries
// transactions, probes a suspected node before it starts a transaction that
// involves the node. If the node were down, the transaction would lock rows on
// other nodes and then fail.
//
// A suspicion can be false. A participant never answers a message that tells it
// to abort, so after such a message a healthy node can look silent. For
// Requests, a false suspicion costs only one probe. The coordinator would log a
// false suspicion as an error, so the coordinator does not use this class.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_EMBED_NETWORK_SILENT_NODES_H_
#define TRIVET_SRC_PARTS_EMBED_NETWORK_SILENT_NODES_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class SilentNodes final : public Transport {
 public:
  explicit SilentNodes(const Executor* executor) : executor_(executor) {}

  // Sends nothing. This method only records that the coordinator has sent a
  // message to a participant.
  void Send(Envelope envelope) override {
    // The map needs a limit, because a caller may name nodes that do not exist.
    constexpr size_t kNodesMax = 1024;
    const internal::MutexLock lock(&mu_);
    if (asked_at_.size() >= kNodesMax) asked_at_.clear();
    asked_at_.try_emplace(std::move(envelope.to), executor_->Now());
  }

  void NoteAnswer(const std::string& node) {
    const internal::MutexLock lock(&mu_);
    asked_at_.erase(node);
  }

  TransportStatus Diagnose() const override {
    const MonotonicTime limit = executor_->Now() - kSilentAfter;
    TransportStatus status;
    const internal::MutexLock lock(&mu_);
    for (const auto& [node, asked_at] : asked_at_) {
      if (asked_at > limit) continue;
      TransportStatus::Link& link = status.links.emplace_back();
      link.role = node;
      link.error = absl::UnavailableError("the node does not answer");
    }
    return status;
  }

 private:
  // A node counts as silent if it has not answered for this long.
  static constexpr absl::Duration kSilentAfter = absl::Seconds(2);

  const Executor* const executor_;
  mutable internal::Mutex mu_;
  std::map<std::string, MonotonicTime> asked_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_NETWORK_SILENT_NODES_H_
