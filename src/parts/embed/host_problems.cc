// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/host_problems.h"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/embed/network/frame.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/txn/role_status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

using ::trivet::internal::Problem;
namespace event_name = ::trivet::internal::event_name;

// A lock node that has just started needs some time to fetch the counter of
// fencing tokens from the other lock nodes. So the problem lock_node_behind is
// logged only after this delay.
constexpr absl::Duration kCatchUpTime = absl::Seconds(5);

// A problem of the coordinator or participant could be a mere symptom of a
// failing store, so it is logged only once it has lasted this long. The journal
// needs one second to report a failed read, and this delay lets that report
// come first. After the store has recovered, the delay also gives the
// transactions that were waiting for the store time to finish.
constexpr absl::Duration kSymptomGrace = absl::Seconds(2);

// Returns whether `problem` is of a kind that, in a Host, can only be caused by
// a failing or hanging store.
bool IsOfStore(const Problem& problem) {
  return problem.name == event_name::kLogStalled ||
         problem.name == event_name::kScanFailing ||
         problem.name == event_name::kAuditFailing ||
         problem.name == event_name::kUnapplied;
}

// Returns the name of the node whose answer is overdue in `problem`, or "" if
// the problem is of another kind.
std::string AwaitedNode(const Problem& problem) {
  if (problem.name != event_name::kPeerSilent &&
      problem.name != event_name::kInDoubt &&
      problem.name != event_name::kUnacknowledged)
    return "";
  return std::string(absl::StripSuffix(problem.key, kCoordinatorSuffix));
}

std::string DescribeWaitFor(const std::string& node) {
  return "transactions wait for node " + internal::Quoted(node) +
         "; check that it runs, is reachable, and is healthy. Status() lists "
         "the unfinished ones";
}

}  // namespace

RoleStatus StatusForHost(internal::RoleReport report) {
  RoleStatus& status = report.status;
  const std::vector<std::string> texts = std::exchange(status.warnings, {});
  for (size_t i = 0; i < texts.size(); ++i) {
    const Problem& problem = report.problems[i];
    const std::string node = AwaitedNode(problem);
    if (problem.name == event_name::kLogStalled)
      status.obstacle =
          absl::UnavailableError("the store does not write; see Health()");
    if (!IsOfStore(problem))
      status.warnings.push_back(node.empty() ? texts[i]
                                             : DescribeWaitFor(node));
  }
  return std::move(status);
}

HostProblems::HostProblems(HostOptions* options,
                           std::function<Observation()> observe)
    : node_(options->name),
      observe_(std::move(observe)),
      own_log_(options->storage.event_log, "embed",
               "node " + internal::Quoted(node_)),
      coordinator_log_(options->coordinator.event_log, "txn",
                       "node " + internal::Quoted(node_)),
      participant_log_(options->participant.event_log, "txn",
                       "node " + internal::Quoted(node_)) {
  for (const EventLog** log :
       {&options->coordinator.event_log, &options->participant.event_log}) {
    // Drop the warnings and errors of the coordinator and the participant,
    // because HostProblems::Update reports the same problems itself. The
    // exception is kStopped, which reports that the coordinator or participant
    // has stopped for good.
    Filter(log, [](const LogEvent& event) {
      return event.level < LogEvent::Level::kWarning ||
             event.name == event_name::kStopped;
    });
  }
  Filter(&options->locks.event_log, [this](LogEvent& event) {
    // Remove the link to the runbook from the message, because that runbook
    // applies only to locks that are stored on a separate server.
    event.message = internal::WithoutRunbook(std::move(event.message));
    if (event.name ==
        absl::StrCat(event_name::kStoreFailing, event_name::kEnded))
      return has_logged_lock_store_.exchange(false);
    if (event.name != event_name::kStoreFailing) return true;
    const Observation seen = observe_();
    if (!seen.store.ok() || !seen.progress.ok() || !seen.lock_lists.ok())
      return false;
    has_logged_lock_store_ = true;
    return true;
  });
}

void HostProblems::Filter(const EventLog** log,
                          std::function<bool(LogEvent&)> passes) {
  const EventLog* const target = *log;
  *log = &filters_.emplace_back(
      [target, test = std::move(passes)](LogEvent event) {
        if (test(event)) target->Write(std::move(event));
      },
      target->Accepts(LogEvent::Level::kDebug) ? LogEvent::Level::kDebug
                                               : LogEvent::Level::kInfo);
}

void HostProblems::WarnOfOneWayChange(const std::string& message) const {
  own_log_.Write(LogEvent::Level::kWarning, "lock_nodes_one_way", message);
}

void HostProblems::Update(MonotonicTime now, internal::RoleReport coordinator,
                          internal::RoleReport participant) {
  const Observation seen = observe_();
  std::vector<Problem> own;
  if (!seen.progress.ok())
    own.push_back({"store_stalled", std::string(seen.progress.message())});
  if (!seen.lock_lists.ok())
    own.push_back(
        {"lock_nodes_differ", std::string(seen.lock_lists.message())});
  if (seen.lock_lists.ok() && !seen.counter.ok())
    own.push_back({"lock_node_behind", std::string(seen.counter.message()), "",
                   kCatchUpTime});
  own_log_.Update(now, own);
  if (!coordinator.status.health.ok() || !participant.status.health.ok())
    return;

  const bool is_store_ok = seen.store.ok() && seen.progress.ok();
  const std::set<std::string> was_explained = std::exchange(explained_, {});
  const std::map<std::string, Event> was_reported =
      std::exchange(reported_, {});
  std::map<internal::ProblemLog*, std::vector<Problem>> problems;
  const auto collect = [&](internal::RoleReport& report,
                           internal::ProblemLog* log) {
    for (Problem& problem : report.TakeProblems()) {
      const std::string node = AwaitedNode(problem);
      if (IsOfStore(problem) || node == node_) continue;
      const bool is_symptom = problem.name != event_name::kMixed &&
                              problem.name != event_name::kOtherLog;
      if (!node.empty()) {
        reported_[node] = was_reported.count(node) > 0
                              ? was_reported.at(node)
                              : Event(problem.name, log);
      } else if (is_symptom &&
                 (!is_store_ok || was_explained.count(problem.name) > 0)) {
        explained_.insert(problem.name);
      } else {
        problems[log].push_back({problem.name, problem.message, problem.key,
                                 kSymptomGrace, problem.code});
      }
    }
  };
  collect(coordinator, &coordinator_log_);
  collect(participant, &participant_log_);
  if (!is_store_ok) return;
  for (const auto& [node, event] : reported_)
    problems[event.second].push_back(
        {event.first, DescribeWaitFor(node), node, kSymptomGrace});
  for (internal::ProblemLog* log : {&coordinator_log_, &participant_log_})
    log->Update(now, problems[log]);
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
