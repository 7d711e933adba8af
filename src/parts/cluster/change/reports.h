// SPDX-License-Identifier: Apache-2.0
//
// Reports: keeps the latest status report of each node, and derives from the
// reports whether a membership change may proceed.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_CHANGE_REPORTS_H_
#define TRIVET_SRC_PARTS_CLUSTER_CHANGE_REPORTS_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// After this time without a message, a node counts as down.
inline constexpr absl::Duration kSilence = absl::Seconds(2);

// A Wait tells the operator why a change cannot take its next step yet.
struct Wait {
  std::string text;
  // True if the wait is logged as a warning. False if the change only waits for
  // ordinary work, such as copying.
  bool is_stall = true;
};

class Reports {
 public:
  explicit Reports(std::string self) : self_(std::move(self)) {}

  Report& own() { return reports_[self_]; }
  const NodeTable& table() const { return reports_.at(self_).table; }
  const std::map<std::string, Report>& all() const { return reports_; }

  void Add(const std::string& node, Report report, MonotonicTime now);
  void DropSilent(MonotonicTime now);

  // Forgets the reports of the nodes outside the cluster. Such a report may
  // describe a problem that an operator has since fixed, and would then wrongly
  // keep its node from joining.
  void DropOutsiders();

  // Returns the result that a call of SetNodesAsync with `list` gets now, or
  // nullopt if such a call must keep waiting.
  std::optional<absl::Status> Judge(const NodeList& list) const;

  // Returns why this node may not propose `list` yet, or nullopt if it may.
  std::optional<Wait> AwaitBegin(const NodeList& list) const;

  // Returns nullopt if all nodes in the NodeTable have reached `phase`.
  // Otherwise returns what the membership change is waiting for.
  std::optional<Wait> AwaitPhase(Report::Phase phase) const;

  // Returns the NodeTable that bootstraps a cluster with `list`. The caller
  // must fill in the cluster's id. REQUIRES: AwaitBegin has returned nullopt.
  NodeTable Founding(const NodeList& list,
                     const std::optional<HashRingOptions>& ring) const;

 private:
  const NodeTable& Newest() const;
  absl::Status CheckMayJoin(const std::string& node,
                            const NodeList& list) const;
  std::optional<Wait> AwaitAnswers(const Names& nodes) const;
  std::optional<Wait> AwaitTable(const Names& nodes) const;

  std::string self_;
  std::map<std::string, Report> reports_ = {{self_, {}}};
  std::map<std::string, MonotonicTime> heard_at_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_CHANGE_REPORTS_H_
