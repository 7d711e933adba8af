// SPDX-License-Identifier: Apache-2.0
//
// Forwarder: avoids two-phase commit for a request whose *groups* (partitions
// of rows) are all owned by one other node. The Forwarder sends each attempt of
// the request (a `Try` in the code) to that owner, which commits the attempt in
// one write. This node still does the routing and the retries. DESIGN.md has
// the rules, F1 to F8.
//
// Thread safety: thread-safe. A `done` callback may run on any thread.

#ifndef TRIVET_SRC_PARTS_CLUSTER_FORWARD_FORWARDER_H_
#define TRIVET_SRC_PARTS_CLUSTER_FORWARD_FORWARDER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/forward/outbox.h"
#include "src/parts/cluster/forward/owner_link.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/network/frame.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Forwarder final : public HostNode::TryRunner {
 public:
  Forwarder(HostNode* node, const HostOptions& options);

  void RunTry(std::vector<Branch> branches, internal::RunOptions options,
              internal::RunDone done) override;
  void Drain(Executor::Task done) override;
  std::string DescribeUnanswered() const override;

  // Handles a frame of the kind kTryAnswers. Returns false if the frame is
  // malformed.
  bool Receive(const Frame& frame);

 private:
  struct Try {
    const std::string& owner() const { return branches.front().participant; }

    std::vector<Branch> branches;
    internal::RunOptions options;
    internal::RunDone done;
    MonotonicTime began;
    MonotonicTime deadline;
    MonotonicTime resend_at = {};
    // The encoded ForwardedTry. A resend uses these same bytes, so it has the
    // original Ticket and deadline.
    std::string message = {};
  };
  using Tries = std::map<uint64_t, Try>;

  bool IsForOneOtherNode(const std::vector<Branch>& branches,
                         const internal::RunOptions& options) const;
  // Forwards `attempt`, or lets it wait for a ticket. If it must run in two
  // phases instead, returns it, and the caller must call RunInTwoPhases.
  std::optional<Try> Route(Try attempt, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RouteWaiting();
  void Forward(Try attempt, const OwnerLink& link)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RunInTwoPhases(Try attempt, MonotonicTime now);
  void OnAnswer(TryAnswer answer, MonotonicTime now);
  static void TimeOut(Try attempt);
  void WakeAt(MonotonicTime time) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ResendOrTimeOut(MonotonicTime planned_for);
  void EndDrains();

  HostNode* const node_;
  const std::string self_;
  const absl::Duration resend_min_;
  const absl::Duration resend_max_;
  Outbox outbox_;

  mutable internal::Mutex mu_;
  std::map<std::string, OwnerLink> links_ ABSL_GUARDED_BY(mu_);
  Tries unanswered_ ABSL_GUARDED_BY(mu_);
  // These attempts wait for a ticket.
  std::vector<Try> waiting_ ABSL_GUARDED_BY(mu_);
  uint64_t last_serial_ ABSL_GUARDED_BY(mu_);
  MonotonicTime wake_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfiniteFuture();
  bool is_draining_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Executor::Task> drains_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_FORWARD_FORWARDER_H_
