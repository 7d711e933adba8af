// SPDX-License-Identifier: Apache-2.0
//
// HostProblems: logs the problems of a Host's coordinator, participant and
// locks. A cause that affects several of these parts is logged only once.
//
// The parts describe their problems in terms of logs, resources, leaders and
// the command-line tool. This class rewords them, because the user of a Host
// knows only nodes and a store.
//
// Thread safety: call Update on one thread at a time.

#ifndef TRIVET_SRC_PARTS_EMBED_HOST_PROBLEMS_H_
#define TRIVET_SRC_PARTS_EMBED_HOST_PROBLEMS_H_

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/internal/problem_log.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/txn/role_status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Returns the status in `report`, with its messages reworded for the user of a
// Host, who knows only nodes and a store.
RoleStatus StatusForHost(internal::RoleReport report);

class HostProblems {
 public:
  struct Observation {
    // The error of the store's writes or reads. The journal logs this error,
    // so HostProblems does not.
    absl::Status store;
    absl::Status progress;
    absl::Status lock_lists;
    absl::Status counter = {};
  };

  // `options` has event logs for the coordinator, the participant and the
  // locks. The constructor wraps each of these logs in a filter, which drops
  // events about problems that are already reported elsewhere. The filters may
  // call `observe` on any thread.
  // REQUIRES: no event_log in `options` is null.
  HostProblems(HostOptions* options, std::function<Observation()> observe);

  void Update(MonotonicTime now, internal::RoleReport coordinator,
              internal::RoleReport participant);

  void WarnOfOneWayChange(const std::string& message) const;

 private:
  // The name of an event, and the log to which the event was reported.
  using Event = std::pair<std::string, internal::ProblemLog*>;

  void Filter(const EventLog** log, std::function<bool(LogEvent&)> passes);

  const std::string node_;
  const std::function<Observation()> observe_;
  internal::ProblemLog own_log_;
  internal::ProblemLog coordinator_log_;
  internal::ProblemLog participant_log_;
  std::deque<EventLog> filters_;
  std::atomic<bool> has_logged_lock_store_{false};
  // Maps each node whose answer is overdue to the event under which that
  // problem is logged.
  std::map<std::string, Event> reported_;
  // While the store is failing, the problems that are only its symptoms are not
  // logged. This set holds the names of those problems. A name stays in the set
  // until the problem ends, even if the store recovers first.
  std::set<std::string> explained_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_HOST_PROBLEMS_H_
