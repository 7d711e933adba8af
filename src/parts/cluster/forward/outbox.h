// SPDX-License-Identifier: Apache-2.0
//
// Outbox: batches outgoing messages. It holds them until a task on the event
// loop sends them, with all messages for the same node in one frame.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_CLUSTER_FORWARD_OUTBOX_H_
#define TRIVET_SRC_PARTS_CLUSTER_FORWARD_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/journal/fields.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Outbox {
 public:
  Outbox(HostNode* node, uint64_t frame_kind)
      : node_(node), frame_kind_(frame_kind) {}

  void Add(const std::string& to, std::string message) {
    const internal::MutexLock lock(&mu_);
    if (unsent_.empty()) node_->executor().Post([this] { SendAll(); });
    Unsent& unsent = unsent_[to];
    if (unsent.bytes > 0 && unsent.bytes + message.size() > kBundleBytesMax)
      Send(to, std::exchange(unsent, {}));
    unsent.bytes += message.size();
    unsent.bundle.push_back(std::move(message));
  }

 private:
  // The size limit of a bundle. A larger message gets a frame of its own.
  static constexpr size_t kBundleBytesMax = 64 << 10;

  struct Unsent {
    Bundle bundle;
    size_t bytes = 0;
  };

  void SendAll() {
    const internal::MutexLock lock(&mu_);
    for (const auto& [to, unsent] : unsent_) Send(to, unsent);
    unsent_.clear();
  }
  void Send(const std::string& to, const Unsent& unsent) {
    node_->router().SendFrame(frame_kind_, to, Seal(unsent.bundle));
  }

  HostNode* const node_;
  const uint64_t frame_kind_;
  internal::Mutex mu_;
  std::map<std::string, Unsent> unsent_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_FORWARD_OUTBOX_H_
