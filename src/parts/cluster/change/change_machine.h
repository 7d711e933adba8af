// SPDX-License-Identifier: Apache-2.0
//
// ChangeMachine: one node's state machine for membership changes. It exchanges
// status reports and *pages* (batches of rows) with other nodes, schedules the
// *chores* (background jobs on the store), and proposes each new NodeTable. The
// table goes through these stages, where "switch" is the cutover:
//
//              begin              switch               end
//   kSteady ----------> kCopying ---------> kSwitched ------> kSteady
//                        |    ^   or cancel
//                        +----+ replace
//
// The machine stores nothing. After a crash, its first chore reads the state
// from the store.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_CHANGE_CHANGE_MACHINE_H_
#define TRIVET_SRC_PARTS_CLUSTER_CHANGE_CHANGE_MACHINE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/cluster/change/page_machine.h"
#include "src/parts/cluster/change/reminder.h"
#include "src/parts/cluster/change/reports.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class TRIVET_EXPORT ChangeMachine {
 public:
  struct Options {
    std::string self;
    std::optional<HashRingOptions> ring;
    // The machine waits this long between two rounds of status reports, and
    // before it retries a failed chore or proposal.
    absl::Duration interval;
    uint64_t seed = 0;
  };

  // The user has called SetNodesAsync (if `damaged` is empty) or ReadmitAsync.
  struct Called {
    uint64_t call = 0;
    NodeList list;
    Names damaged;
    MonotonicTime deadline;
  };
  struct Reported {
    std::string from;
    Report report;
  };
  struct Replied {
    std::string from;
    PieceReply reply;
  };
  struct ChoreEnded {
    absl::StatusOr<ChoreResult> result;
  };
  // This node's proposal has committed or failed.
  struct Decided {
    absl::Status status;
  };
  struct TableChanged {};
  struct Stopped {};
  struct Ticked {};
  using Event = std::variant<Ticked, Called, Reported, Replied, ChoreEnded,
                             Decided, TableChanged, Stopped>;

  struct Effects {
    void Clear() { *this = {}; }

    // The result of each user call that has completed, keyed by the call's id.
    std::map<uint64_t, absl::Status> finished;
    std::vector<Letter> letters;
    // Every call of Step sets this field, even if its value has not changed.
    Flow flow = Flow::kFree;
    std::optional<NodeTable> follow;
    // At most one chore and one proposal are running at a time.
    std::optional<Chore> chore;
    std::vector<Branch> proposal;
  };

  explicit ChangeMachine(Options options) : options_(std::move(options)) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  const std::optional<Wait>& wait() const { return wait_; }
  const Reports& reports() const { return reports_; }

 private:
  enum class ChoreState {
    // The next chore starts at `chore_at_`.
    kWaiting,
    // The store is running a chore, and ChoreEnded will follow.
    kRunning,
  };
  enum class ProposalState {
    // This node may propose a table at or after `may_propose_at_`.
    kIdle,
    // The nodes are voting on this node's proposal, and Decided will follow.
    kVoting,
  };
  // Writes to the moving groups are paused before the cutover. The node that
  // proposes the cutover decides when the pause begins. That node then sets
  // Report::pauses in its reports, which asks the other nodes to pause too.
  enum class PauseState {
    // The moving groups accept writes, at least until `may_pause_at_`.
    kServing,
    // Writes to the moving groups have been blocked since `paused_at_`, so that
    // the last pages can arrive before the cutover.
    kPaused,
  };

  void On(Ticked /*event*/) {}
  void On(Called event);
  void On(Reported event);
  void On(const Replied& event);
  void On(ChoreEnded event);
  void On(const Decided& event);
  void On(TableChanged /*event*/) { chore_at_ = now_; }
  void On(Stopped /*event*/) { is_stopped_ = true; }

  const NodeTable& table() const { return reports_.table(); }
  bool is_active() const {
    return !calls_.empty() || table().stage != NodeTable::Stage::kSteady ||
           wanted_.number > 0;
  }
  bool is_paused() const { return pause_ == PauseState::kPaused; }
  bool may_propose() const {
    return proposal_ == ProposalState::kIdle && now_ >= may_propose_at_;
  }

  void Decide();
  NodeList ChooseList() const;
  std::optional<Wait> Begin();
  std::optional<Wait> Continue();
  void BeginPause();
  void EndPause();
  bool Propose(const NodeTable& next);
  void EndCalls();
  absl::Status TimedOut(const Called& call) const;
  void Announce();
  void SendReport(const std::string& to, bool asks);
  void SendReports();
  Flow CurrentFlow() const;

  Options options_;
  Reports reports_{options_.self};
  PageMachine pages_{options_.seed};
  std::map<uint64_t, Called> calls_;
  // The membership list to apply next. Its number is 0 if no list is waiting.
  NodeList wanted_;
  std::optional<Wait> wait_;
  bool has_loaded_ = false;
  bool is_stopped_ = false;
  MonotonicTime report_at_ = MonotonicTime::InfinitePast();
  // These nodes have not yet answered a report.
  std::map<std::string, Reminder> unanswered_;

  ChoreState chore_ = ChoreState::kWaiting;
  MonotonicTime chore_at_ = MonotonicTime::InfinitePast();
  // True if all receivers have stored the most recent page. The next Chore
  // passes this flag to the Keeper, which records the delivery in the store.
  bool has_delivered_ = false;
  MonotonicTime copy_advanced_at_ = MonotonicTime::InfinitePast();

  ProposalState proposal_ = ProposalState::kIdle;
  MonotonicTime may_propose_at_ = MonotonicTime::InfinitePast();
  // The version of the NodeTable that this node had when it made its last
  // proposal.
  uint64_t proposed_after_ = 0;
  // The reason why the last proposal failed, or "".
  std::string refusal_;
  // If the running proposal was made for a call of ReadmitAsync, this is the id
  // of that call. Otherwise it is 0.
  uint64_t readmitting_call_ = 0;
  bool may_found_anew_ = false;

  PauseState pause_ = PauseState::kServing;
  MonotonicTime paused_at_;
  MonotonicTime may_pause_at_ = MonotonicTime::InfinitePast();
  absl::Duration pause_limit_ = kSilence;

  // Step keeps its arguments here while it runs.
  MonotonicTime now_;
  Effects* effects_ = nullptr;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_CHANGE_CHANGE_MACHINE_H_
