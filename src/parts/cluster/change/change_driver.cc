// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/change/change_driver.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/internal/default_log.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/parts/cluster/change/change_machine.h"
#include "src/parts/cluster/change/page_machine.h"
#include "src/parts/cluster/change/reports.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/keeper.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/results.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

constexpr absl::Duration kReportIntervalMin = absl::Milliseconds(100);
constexpr absl::Duration kProgressLogInterval = absl::Seconds(10);

// Short waits are normal during a membership change, so a wait is logged as a
// problem only after it has lasted this long.
constexpr absl::Duration kStallLogDelay = absl::Seconds(5);

absl::Status ClusterDestroyed() {
  return absl::CancelledError("the Cluster was destroyed");
}

// During a membership change, every node asks every other node for a status
// report at this interval, or less often if that node does not answer. A
// shorter interval could swamp a slow node.
absl::Duration ReportInterval(const ClusterOptions& options) {
  return std::clamp(2 * options.host.coordinator.resend_min, kReportIntervalMin,
                    kSilence / 4);
}

std::string DescribeChange(const ClusterStatus& status) {
  const std::string list = absl::StrCat(
      "list ", status.list.number, " (",
      absl::StrJoin(status.list.nodes, " ", absl::PairFormatter("=")), ")");
  if (status.stage == ClusterStatus::Stage::kSteady)
    return "the cluster has " + list;
  return absl::StrCat(
      "the change to ", list,
      status.stage == ClusterStatus::Stage::kSwitched ? " has switched"
                                                      : " has begun",
      "; ", status.entries_scanned, " entries are scanned, and ",
      status.entries_copied, " copied", status.waits_for.empty() ? "" : "; ",
      status.waits_for);
}

}  // namespace

ChangeDriver::ChangeDriver(HostNode* node, Keeper* keeper,
                           const ClusterOptions& options)
    : Pump(&node->executor(),
           ChangeMachine({options.host.name, options.ring,
                          ReportInterval(options), internal::RandomSeed()})),
      node_(node),
      keeper_(keeper),
      self_(options.host.name),
      log_(internal::WithDefaultLog(options.host.storage).event_log, "embed",
           "node " + internal::Quoted(self_)) {}

void ChangeDriver::OnTable() {
  const auto view = keeper_->view();
  node_->Reroute();
  Enqueue(ChangeMachine::TableChanged{});
  if (!view->is_founded()) return;
  node_->router().retired_nodes().RetireAllBut(view->AllNodes());
  if (view->stage == NodeTable::Stage::kSteady || !view->HasMember(self_))
    return;
  // A member runs an *audit* (a check for lost commits) when this node first
  // sends it a transaction. Trigger that audit now with a *look-up* (a
  // transaction that changes nothing), for two reasons. First, a real request
  // then need not wait for the audit. Second, this audit stores the baseline
  // for later audits, and no audit can detect a restore from a backup that is
  // older than the baseline.
  internal::RunOptions look_up;
  look_up.key = "audit";
  look_up.is_look_up = true;
  for (const auto& [node, weight] : view->members)
    node_->TryOnce({{node, ""}}, look_up, [](const auto&) {});
}

void ChangeDriver::Watch() {
  const MonotonicTime now = executor()->Now();
  executor()->PostAt(now + internal::kProblemPoll, [this] { Watch(); });
  const ClusterStatus status = Status();
  const bool is_steady = status.stage == ClusterStatus::Stage::kSteady;
  if (status.list.number != logged_.list.number ||
      status.stage != logged_.stage ||
      (!is_steady && status.list.number > 0 &&
       now >= logged_at_ + kProgressLogInterval)) {
    log_.Write(LogEvent::Level::kInfo,
               is_steady ? "nodes_set" : "nodes_changing",
               DescribeChange(status));
    logged_ = status;
    logged_at_ = now;
  }
  const std::optional<Wait> wait =
      Inspect([](const ChangeMachine& machine) { return machine.wait(); });
  std::vector<internal::Problem> problems;
  if (wait.has_value() && wait->is_stall)
    problems.push_back({"change_waiting",
                        "the change of nodes waits: " + wait->text, "",
                        kStallLogDelay});
  log_.Update(now, problems);
}

ClusterStatus ChangeDriver::Status() const {
  using Stage = ClusterStatus::Stage;
  const auto view = keeper_->view();
  ClusterStatus status;
  status.list = view->list;
  status.members = view->members;
  if (view->is_founded())
    status.stage = view->is_copying() ? Stage::kCopying : Stage::kSteady;
  if (view->stage == NodeTable::Stage::kSwitched)
    status.stage = Stage::kSwitched;
  Inspect([&](const ChangeMachine& machine) {
    status.waits_for = machine.wait().value_or(Wait()).text;
    for (const auto& [node, report] : machine.reports().all()) {
      if (!report.table.IsSame(*view)) continue;
      status.entries_scanned += report.scanned;
      status.entries_copied += report.copied;
    }
  });
  return status;
}

void ChangeDriver::Call(NodeList list, Names damaged, absl::Duration timeout,
                        Done done) {
  uint64_t call = 0;
  {
    const internal::MutexLock lock(&calls_mu_);
    call = ++last_call_;
    calls_[call] = std::move(done);
  }
  if (!IsOpen()) return Finish(call, ClusterDestroyed());
  Enqueue(ChangeMachine::Called{call, std::move(list), std::move(damaged),
                                executor()->Now() + timeout});
}

void ChangeDriver::Finish(uint64_t call, absl::Status result) {
  Done done;
  {
    const internal::MutexLock lock(&calls_mu_);
    if (auto entry = calls_.extract(call)) done = std::move(entry.mapped());
  }
  if (done != nullptr) std::move(done)(std::move(result));
}

void ChangeDriver::Shutdown() {
  Close();
  std::map<uint64_t, Done> calls;
  {
    const internal::MutexLock lock(&calls_mu_);
    calls.swap(calls_);
  }
  for (auto& [call, done] : calls) std::move(done)(ClusterDestroyed());
}

bool ChangeDriver::Receive(const Frame& frame) {
  if (frame.kind == Frame::kReport) {
    const auto report = Unseal<Report>(frame.payload);
    if (report.has_value())
      Enqueue(ChangeMachine::Reported{frame.from, *report});
    return report.has_value();
  }
  if (frame.kind == Frame::kPieceReply) {
    const auto reply = Unseal<PieceReply>(frame.payload);
    if (reply.has_value()) Enqueue(ChangeMachine::Replied{frame.from, *reply});
    return reply.has_value();
  }
  std::optional<Piece> piece = Unseal<Piece>(frame.payload);
  if (frame.kind != Frame::kPiece || !piece.has_value()) return false;
  StorePiece(frame.from, *std::move(piece));
  return true;
}

void ChangeDriver::StorePiece(const std::string& from, Piece piece) {
  const uint64_t serial = piece.serial;
  node_->journal().Run(
      [this, from, taken = std::move(piece)](Edit& edit) {
        return keeper_->mover().Receive(from, taken, &edit);
      },
      [this, from, serial](const absl::StatusOr<uint64_t>& offset) {
        if (offset.ok())
          node_->router().SendFrame(Frame::kPieceReply, from,
                                    Seal(PieceReply{serial, *offset}));
      });
}

// None of the calls below runs the user's code, so none of them can destroy the
// driver.
void ChangeDriver::Perform(Effects& effects) {
  keeper_->set_flow(effects.flow);
  for (auto& [call, result] : effects.finished) Finish(call, std::move(result));
  for (Letter& letter : effects.letters)
    node_->router().SendFrame(letter.kind, std::move(letter.to),
                              std::move(letter.payload));
  // If storing the new NodeTable fails, the error is ignored, because the
  // ChangeMachine asks for the same write again when the next report arrives.
  if (effects.follow.has_value()) {
    node_->journal().Run(
        [this, table = *effects.follow](Edit& edit) {
          keeper_->Follow(table, &edit);
          return absl::OkStatus();
        },
        [](const absl::Status& /*ignored*/) {});
  }
  if (effects.chore.has_value()) RunChore(*effects.chore);
  if (effects.proposal.empty()) return;
  node_->TryOnce(
      std::move(effects.proposal), {},
      [this](const absl::StatusOr<internal::Outcome>& outcome) {
        const bool has_committed = outcome.ok() && outcome->ToStatus().ok();
        Enqueue(ChangeMachine::Decided{
            has_committed ? absl::OkStatus()
                          : absl::AbortedError(internal::CauseOf(outcome))});
      });
}

void ChangeDriver::RunChore(Chore chore) {
  node_->journal().Run(
      [this, chore](Edit& edit) -> absl::StatusOr<ChoreResult> {
        // A node that has detected data loss must neither delete nor send rows.
        if (absl::Status health = node_->HealthOfRoles(); !health.ok())
          return health;
        return keeper_->RunChore(
            chore, [this] { return node_->UnacknowledgedCommits(); }, &edit);
      },
      [this](absl::StatusOr<ChoreResult> result) {
        Enqueue(ChangeMachine::ChoreEnded{std::move(result)});
      });
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
