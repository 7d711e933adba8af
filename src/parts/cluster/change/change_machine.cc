// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/change/change_machine.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/change/reports.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/cluster/node_list.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// The delays before the next *chore* (background job) if no work is pending.
// The delay is shortest during the write pause before a cutover, because
// requests are then waiting.
constexpr absl::Duration kChoreDelayWhenSteady = absl::Seconds(1);
constexpr absl::Duration kChoreDelayInChange = absl::Milliseconds(25);
constexpr absl::Duration kChoreDelayInPause = absl::Milliseconds(2);

// The write pause before a cutover has a timeout. Each time a pause times out,
// the next pause gets twice as long, up to this limit.
constexpr absl::Duration kPauseLimitMax = absl::Minutes(1);

// Writes to the moving groups are throttled only if the copying of rows has
// made progress within this time.
constexpr absl::Duration kThrottleTime = absl::Seconds(1);

}  // namespace

void ChangeMachine::Step(MonotonicTime now, Event&& event, Effects* effects) {
  now_ = now;
  effects_ = effects;
  reports_.DropSilent(now);
  std::visit([this](auto& one) { this->On(std::move(one)); }, event);
  if (has_loaded_ && !is_stopped_) Decide();
  EndCalls();
  effects->flow = CurrentFlow();
  if (is_stopped_) return;
  if (now >= report_at_) SendReports();
  if (chore_ == ChoreState::kWaiting && now >= chore_at_) {
    chore_ = ChoreState::kRunning;
    effects->chore =
        Chore{pages_.is_idle(), std::exchange(has_delivered_, false)};
    chore_at_ = MonotonicTime::InfiniteFuture();
  }
}

MonotonicTime ChangeMachine::NextWakeup() const {
  MonotonicTime next = MonotonicTime::InfiniteFuture();
  if (is_stopped_) return next;
  if (chore_ == ChoreState::kWaiting) next = chore_at_;
  if (is_active()) next = std::min(next, report_at_);
  for (const auto& [number, call] : calls_)
    next = std::min(next, call.deadline);
  return next;
}

// --- Events -----------------------------------------------------------------

void ChangeMachine::On(Called event) {
  reports_.DropOutsiders();
  may_found_anew_ = true;
  chore_at_ = now_;
  Announce();
  const uint64_t call = event.call;
  calls_[call] = std::move(event);
}

void ChangeMachine::On(Reported event) {
  if (is_stopped_) return;
  const NodeTable& theirs = event.report.table;
  if (!table().HasMember(options_.self) && theirs.is_founded() &&
      table().IsBehind(theirs))
    effects_->follow = theirs;
  if (event.report.asks) {
    SendReport(event.from, /*asks=*/false);
  } else {
    unanswered_.erase(event.from);
  }
  if (event.report.pauses) chore_at_ = now_;
  reports_.Add(event.from, std::move(event.report), now_);
}

void ChangeMachine::On(const Replied& event) {
  if (!pages_.OnReply(event.from, event.reply, now_, &effects_->letters))
    return;
  copy_advanced_at_ = now_;
  has_delivered_ = pages_.is_idle();
  if (has_delivered_) chore_at_ = now_;
}

void ChangeMachine::On(ChoreEnded event) {
  TRIVET_INVARIANT(chore_ == ChoreState::kRunning, "each chore ends once");
  chore_ = ChoreState::kWaiting;
  Report& own = reports_.own();
  if (!event.result.ok()) {
    own.obstacle = std::string(event.result.status().message());
    if (!has_loaded_) wait_ = Wait{own.obstacle};
    chore_at_ = now_ + options_.interval;
    return;
  }
  ChoreResult& result = *event.result;
  TRIVET_INVARIANT(result.page.empty() || pages_.is_idle(),
                   "N6: one page is on its way at a time");
  const bool is_new = !std::exchange(has_loaded_, true) ||
                      !own.table.IsSame(result.report.table);
  if (is_new) {
    has_delivered_ = false;
    pause_ = PauseState::kServing;
    pause_limit_ = kSilence;
    refusal_.clear();
  }
  if (is_new || !result.page.empty())
    pages_.Start(std::move(result.page), now_, &effects_->letters);
  if (is_new || own.phase != result.report.phase) Announce();
  own = std::move(result.report);
  const std::string stalled = pages_.FindStalled(now_ - kSilence);
  if (own.obstacle.empty() && !stalled.empty())
    own.obstacle = "node " + internal::Quoted(stalled) +
                   " does not confirm its copies; check that node's store, and "
                   "that the network carries messages of 257 KiB";

  absl::Duration delay =
      is_active() ? kChoreDelayInChange : kChoreDelayWhenSteady;
  if (CurrentFlow() == Flow::kPaused) delay = kChoreDelayInPause;
  if (result.has_more) delay = absl::ZeroDuration();
  chore_at_ = std::min(chore_at_, now_ + delay);
}

// The next proposal is delayed even if this one has committed, so that this
// node has time to apply the new NodeTable.
void ChangeMachine::On(const Decided& event) {
  TRIVET_INVARIANT(proposal_ == ProposalState::kVoting,
                   "each proposal is decided once");
  proposal_ = ProposalState::kIdle;
  // Record the proposal's error only if this node's table has not changed since
  // the proposal was made. Otherwise the error is out of date.
  if (proposed_after_ == table().number)
    refusal_ = std::string(event.status.message());
  may_propose_at_ = now_ + options_.interval;
  const uint64_t call = std::exchange(readmitting_call_, 0);
  if (!event.status.ok()) return EndPause();
  may_found_anew_ = false;
  if (calls_.erase(call) > 0) effects_->finished[call] = absl::OkStatus();
}

// --- Decisions --------------------------------------------------------------

void ChangeMachine::Decide() {
  wanted_ = ChooseList();
  for (const auto& [number, call] : calls_) {
    if (!call.damaged.empty() && Propose(table().Restarted(call.damaged)))
      readmitting_call_ = number;
  }
  // A membership change that has passed its cutover must finish before the next
  // change begins. The reason is that the removed nodes stay in the NodeTable
  // until the final step of the change that removes them.
  const bool may_begin =
      wanted_.number > 0 && table().stage != NodeTable::Stage::kSwitched;
  wait_ = may_begin ? Begin() : std::nullopt;
  if (table().stage != NodeTable::Stage::kSteady) {
    std::optional<Wait> wait = Continue();
    if (!wait_.has_value()) wait_ = std::move(wait);
  }
  if (!wait_.has_value() && is_active())
    wait_ = Wait{refusal_.empty() ? "the nodes are voting" : refusal_};
}

NodeList ChangeMachine::ChooseList() const {
  NodeList chosen;
  const auto consider = [&](const NodeList& list) {
    const uint64_t begun = table().is_founded() ? table().list.number : 0;
    if (list.number <= begun || list.number < chosen.number) return;
    // An operator who has mistyped a node's name may correct the list without
    // raising its version. The mistyped list waits for ever for that node. So
    // of two lists with the same version, the first is kept only if it is ready
    // to begin.
    if (list.number == chosen.number &&
        !reports_.AwaitBegin(chosen).has_value())
      return;
    if (!reports_.Judge(list).has_value()) chosen = list;
  };
  for (const auto& [number, call] : calls_) consider(call.list);
  if (table().HasMember(options_.self)) {
    for (const auto& [node, report] : reports_.all()) consider(report.wanted);
  }
  return chosen;
}

std::optional<Wait> ChangeMachine::Begin() {
  if (auto wait = reports_.AwaitBegin(wanted_)) return wait;
  if (table().is_founded()) {
    Propose(table().WithList(wanted_));
    return std::nullopt;
  }
  // A bootstrap cannot finish if the ring assigns a node's existing rows to
  // another node. The user must then correct the options and call SetNodesAsync
  // again, so a new call may replace an unfinished bootstrap. Each call does
  // that at most once, or two nodes with different options would keep replacing
  // each other's bootstrap.
  NodeTable first = reports_.Founding(wanted_, options_.ring);
  first.cluster = table().cluster;
  const bool is_shared = std::all_of(
      wanted_.nodes.begin(), wanted_.nodes.end(), [this](const auto& node) {
        return reports_.all().at(node.first).table.cluster == table().cluster;
      });
  if (is_shared && Seal(first) == Seal(table())) may_found_anew_ = false;
  first.cluster = ++options_.seed;
  if (may_found_anew_) Propose(first);
  return std::nullopt;
}

std::optional<Wait> ChangeMachine::Continue() {
  const bool needs_pause =
      table().is_copying() && CurrentFlow() != Flow::kPaused;
  std::optional<Wait> wait = reports_.AwaitPhase(
      needs_pause ? Report::Phase::kCaughtUp : Report::Phase::kReady);
  if (table().Proposer() != options_.self || !may_propose()) return wait;
  for (const auto& [node, report] : reports_.all()) {
    if (report.phase == Report::Phase::kLostPages &&
        report.table.IsSame(table()))
      Propose(table().Restarted({}));
  }
  if (wait.has_value()) {
    if (is_paused() && now_ > paused_at_ + pause_limit_) {
      EndPause();
      // Allow the next pause more time, because the last rows may be large or
      // the link may be slow.
      pause_limit_ = std::min(2 * pause_limit_, kPauseLimitMax);
    }
  } else if (!needs_pause) {
    Propose(table().WithNextStage());
  } else if (now_ >= may_pause_at_) {
    BeginPause();
  }
  return wait;
}

void ChangeMachine::BeginPause() {
  TRIVET_INVARIANT(!is_paused(), "a pause is never extended");
  pause_ = PauseState::kPaused;
  paused_at_ = chore_at_ = now_;
  Announce();
}

// Ends a write pause that has not led to a cutover. The moving groups then
// accept writes for at least as long as the pause lasted, before the next pause
// may begin.
void ChangeMachine::EndPause() {
  if (!is_paused()) return;
  pause_ = PauseState::kServing;
  may_pause_at_ = now_ + (now_ - paused_at_);
  Announce();
}

// Starts the two-phase commit of the table `next` (N3). Returns false if this
// node may not make a proposal yet.
bool ChangeMachine::Propose(const NodeTable& next) {
  if (!may_propose()) return false;
  proposal_ = ProposalState::kVoting;
  proposed_after_ = table().number;
  Names voters = NamesOf(next.is_founded() ? next.members : next.list.nodes);
  voters.merge(NamesOf(table().members));
  for (const std::string& voter : voters) {
    TableOrder order = {Verb::kSetTable, next, {}};
    for (const auto& [node, report] : reports_.all()) {
      if (report.table.IsSame(table()) && report.sent.count(voter) > 0)
        order.pages[node] = report.sent.at(voter);
    }
    effects_->proposal.push_back({voter, Seal(order)});
  }
  return true;
}

void ChangeMachine::EndCalls() {
  for (const auto& [number, call] : calls_) {
    const bool readmits = !call.damaged.empty();
    std::optional<absl::Status> result;
    if (has_loaded_ && !readmits) result = reports_.Judge(call.list);
    if (result.has_value()) {
      effects_->finished[number] = *result;
    } else if (is_stopped_) {
      effects_->finished[number] =
          absl::UnavailableError("the node is stopping");
    } else if (now_ >= call.deadline) {
      effects_->finished[number] = TimedOut(call);
    }
  }
  for (const auto& [number, result] : effects_->finished) calls_.erase(number);
  if (!is_active()) wait_.reset();
}

absl::Status ChangeMachine::TimedOut(const Called& call) const {
  const bool readmits = !call.damaged.empty();
  const bool has_begun = !readmits && table().list.number == call.list.number;
  std::string text = has_begun ? "the change goes on by itself"
                               : "the change has not begun, so call again";
  if (readmits && !refusal_.empty()) {
    absl::StrAppend(&text, ": ", refusal_);
  } else if (wait_.has_value()) {
    absl::StrAppend(&text, ": ", wait_->text);
  }
  return absl::DeadlineExceededError(text);
}

// --- Effects ----------------------------------------------------------------

// Sends the next report at once, even to the nodes that have not answered the
// previous report.
void ChangeMachine::Announce() {
  report_at_ = now_;
  unanswered_.clear();
}

void ChangeMachine::SendReport(const std::string& to, bool asks) {
  if (!has_loaded_ || to == options_.self) return;
  Report report = reports_.own();
  if (!table().HasMember(options_.self)) report.wanted = wanted_;
  report.pauses = is_paused();
  report.asks = asks;
  effects_->letters.push_back({Frame::kReport, to, Seal(report)});
}

void ChangeMachine::SendReports() {
  if (!is_active()) return;
  report_at_ = now_ + options_.interval;
  Names nodes = table().AllNodes();
  nodes.merge(NamesOf(wanted_.nodes));
  for (const std::string& node : nodes) {
    if (unanswered_.try_emplace(node, now_).first->second.TakeTurn(now_))
      SendReport(node, /*asks=*/true);
  }
  pages_.AskAgain(now_ - options_.interval / 2, now_, &effects_->letters);
}

// Returns whether writes to the moving groups are free, throttled or paused.
// Neither restriction may outlast the death of another node. A pause ends once
// DropSilent has deleted the report of the node that requested it. Throttling
// ends once the copy has made no progress for kThrottleTime.
Flow ChangeMachine::CurrentFlow() const {
  if (is_stopped_ || !table().is_copying()) return Flow::kFree;
  if (is_paused()) return Flow::kPaused;
  for (const auto& [node, report] : reports_.all()) {
    if (report.pauses && report.table.IsSame(table())) return Flow::kPaused;
  }
  return now_ < copy_advanced_at_ + kThrottleTime ? Flow::kLimited
                                                  : Flow::kFree;
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
