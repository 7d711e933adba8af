// SPDX-License-Identifier: Apache-2.0
//
// ServerLink: carries the messages of one Cluster or ReplicatedRows over a
// Node's transport. The link also logs the network's problems, because nothing
// else would report them: the transport only counts the messages that it drops,
// and a Cluster or ReplicatedRows has no timeout whose error could name the
// cause.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_SERVER_SERVER_LINK_H_
#define TRIVET_SRC_PARTS_SERVER_SERVER_LINK_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/parts/server/loop_thread.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/parts/node/node.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ServerLink : public std::enable_shared_from_this<ServerLink> {
 public:
  struct Receiver {
    // Returns the node that a message claims to be from.
    std::string (*sender_of)(std::string_view bytes);
    std::function<void(std::string_view bytes)> deliver;
  };

  // Returns a pointer that keeps the node's executor and transport alive, also
  // after the Node is destroyed. The link cannot hold this pointer itself,
  // because a task of that executor may be the link's last owner.
  static std::shared_ptr<void> KeepAlive(const Node& node) {
    return node.impl_;
  }

  // The link watches `loop` to notice a callback that blocks. The link uses
  // `loop` and `log` until Close. A null `log` stands for ProcessLog().
  ServerLink(const Node& node, std::string name, const LoopThread* loop,
             const EventLog* log);

  // Checks that the name has no receiver, and that the transport can send
  // messages of `bytes_max` bytes under that name.
  absl::Status Check(size_t bytes_max) const;

  void Open(Receiver receiver);

  // Waits for running calls of the receiver and of the log.
  void Close();

  void Send(const std::string& to, std::string bytes);

 private:
  // The first and the last time that a message was sent to a node, while that
  // node has been unreachable.
  struct Outage {
    MonotonicTime first;
    MonotonicTime last;
  };

  void Receive(const Receiver& receiver, const Envelope& envelope);
  void WatchLater();
  void Watch();
  std::set<std::string> TakeAddressees();
  absl::Status CheckReach(const std::string& node,
                          const TransportStatus& status) const;
  std::vector<Problem> FindOutages(const TransportStatus& status);
  bool IsLoopBlocked();
  void NoteDropped(const TransportStatus& status);
  void NoteBadMessage(const std::string& why);

  Executor* const executor_;
  GrpcTransport* const transport_;
  const std::string name_;
  const LoopThread* const loop_;
  CallGate gate_;
  bool is_registered_ = false;

  // Only Watch uses these.
  std::map<std::string, Outage> outages_;
  std::map<std::string, uint64_t> dropped_;
  uint64_t last_poll_ = 0;

  Mutex mu_;
  // The nodes to which messages have been sent since the last call of Watch.
  std::set<std::string> addressees_ ABSL_GUARDED_BY(mu_);

  Mutex log_mu_;  // Separate, so that a slow log does not delay Send.
  ProblemLog log_ ABSL_GUARDED_BY(log_mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SERVER_SERVER_LINK_H_
