// SPDX-License-Identifier: Apache-2.0
//
// Router: a Host's Transport. It wraps each payload in a Frame, the message
// format between Hosts. During Host::Poll, the router passes the frames for
// other nodes to the user's `send` function, and delivers the frames for this
// node directly. The router also keeps the Lamport clock whose time each frame
// carries.
//
// Thread safety: thread-safe. The executor must run no task after the router is
// destroyed.

#ifndef TRIVET_SRC_PARTS_EMBED_NETWORK_ROUTER_H_
#define TRIVET_SRC_PARTS_EMBED_NETWORK_ROUTER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/retired_nodes.h"
#include "src/parts/embed/network/silent_nodes.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT Router final : public Transport {
 public:
  using SendBytes = std::function<void(const std::string&, std::string)>;

  // `receive` returns false for a frame that it cannot read.
  Router(Executor* executor, std::string node, SendBytes send,
         std::function<bool(Frame)> receive, const EventLog* log,
         bool is_of_cluster);

  void Send(Envelope envelope) override;
  absl::Status CheckRoute(const std::string& from, const std::string& to,
                          size_t payload_size) const override;

  void SendFrame(uint64_t kind, std::string to, std::string payload);
  bool Deliver(std::string_view bytes);

  // Returns a logical time that is later than that of every request known to
  // this node.
  uint64_t NewStamp() { return ++stamp_; }

  const SilentNodes& silent_nodes() const { return silent_; }
  RetiredNodes& retired_nodes() { return retired_; }

 private:
  // Messages between coordinators and participants have one pair of Frame::kind
  // values in a Host, and another pair in a Cluster. In a Cluster, Translate
  // converts a kind from either pair to the other. In a Host, it returns `kind`
  // unchanged.
  uint64_t Translate(uint64_t kind) const;
  bool Drop(const std::string& why);

  Executor* const executor_;
  const std::string node_;
  const bool is_of_cluster_;
  // The user's `send` function. A call of `send` may destroy the Host, and so
  // this router. Each task that calls `send` therefore holds a copy of this
  // pointer, which keeps the function alive during the call.
  const std::shared_ptr<SendBytes> send_;
  const std::function<bool(Frame)> receive_;
  std::atomic<uint64_t> stamp_{0};
  SilentNodes silent_{executor_};
  RetiredNodes retired_;
  internal::Mutex mu_;
  internal::ProblemLog log_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_NETWORK_ROUTER_H_
