// SPDX-License-Identifier: Apache-2.0
//
// RequestMachine: repeats each request that has a key until it commits, is
// refused or runs out of time. Each attempt is called a *try*, and is one
// transaction of a coordinator. A request passes through these stages:
//
// kAwaitingTerm -> kAwaitingLinks -> kProbing -> kInLine -> kQueued -> kTrying
//       ^                                                                |
//       +-------------------------- kPausing <---------------------------+
//
// Before a try, a request waits for a coordinator to serve (a *term*), for the
// transport's report on its links, and for each participant that may be down to
// answer a look-up (a *probe*). It then waits for a place in its RequestLine,
// and for Admission to let it run. It skips each stage in which it has nothing
// to wait for. DESIGN.md has the rules RQ-1 to RQ-9, under "Repeats of a
// request".
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REQUESTS_REQUEST_MACHINE_H_
#define TRIVET_SRC_TXN_REQUESTS_REQUEST_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/admission.h"
#include "src/txn/requests/request_line.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT RequestMachine {
 public:
  // The machine waits this much longer than a try's timeout, so that the
  // coordinator's answer can arrive. That answer names the participants that
  // have not voted.
  static constexpr absl::Duration kGrace = absl::Milliseconds(100);

  struct Submitted {
    uint64_t call = 0;
    std::vector<std::string> participants;
    MonotonicTime deadline;
    absl::Duration per_try;
    std::string line = {};
  };
  // Rerouted sends a request's later tries to other participants. If it carries
  // an error instead, the request ends with that error, unless a try that is
  // already running brings a final answer.
  using Participants = absl::StatusOr<std::vector<std::string>>;
  struct Rerouted {
    uint64_t call = 0;
    Participants participants;
  };
  // The result of a Try.
  struct Answered {
    uint64_t call = 0;
    uint64_t serial = 0;
    absl::StatusOr<Outcome> outcome;
  };
  // The answer to `check_links`: the peers that the transport cannot reach.
  struct LinksChecked {
    std::set<std::string> cut_off;
  };
  // The answer to `check_standby`. If it is an error, the requests that are
  // waiting for a coordinator end with that error.
  struct StandbyChecked {
    absl::Status refusal;
  };
  // `health` is OK while a coordinator serves. The machine starts out assuming
  // that one does.
  struct HealthChanged {
    absl::Status health;
  };
  // No coordinator will serve again.
  struct Closed {
    absl::Status why;
  };
  struct Ticked {};
  using Event =
      std::variant<Ticked, Submitted, Rerouted, Answered, LinksChecked,
                   StandbyChecked, HealthChanged, Closed>;

  struct Try {
    uint64_t call = 0;
    uint64_t serial = 0;
    absl::Duration timeout;
    // If set, this Try is a probe: the driver must look up an arbitrary key at
    // this participant. `call` is then 0.
    std::optional<std::string> probe;
  };
  struct Finished {
    enum Kind {
      kAnswer,  // `result` is the coordinator's final answer.
      // `result` is the error from Closed, Rerouted or StandbyChecked.
      kNotServed,
      // For kOverloaded, kExpired and kDoubted, the message of `result` has
      // only the cause, and the driver completes it.
      kOverloaded,
      kExpired,
      // The request was refused, but possibly only because an earlier commit
      // keeps failing to apply (RQ-6).
      kDoubted,
    };
    uint64_t call = 0;
    Kind kind = kAnswer;
    absl::StatusOr<Outcome> result;
  };
  struct Effects {
    void Clear();
    std::vector<Finished> finished;
    std::vector<Try> tries;
    bool check_links = false;
    bool check_standby = false;
  };

  // While requests wait for a coordinator, the machine sets `check_standby`
  // once every `standby_poll`. An infinite duration turns that off.
  RequestMachine(uint64_t seed, absl::Duration standby_poll)
      : random_(seed), standby_poll_(standby_poll) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

 private:
  enum class Stage {
    kAwaitingTerm,
    kAwaitingLinks,
    kProbing,
    kInLine,
    kQueued,
    kTrying,
    kPausing
  };

  // The requests that have the same set of participants. They share one
  // Admission and one queue.
  struct Lane {
    size_t requests = 0;
    Admission admission;
    std::list<uint64_t> queue;
    // The queued requests that have used half of their time. They run after
    // those in `queue`.
    std::list<uint64_t> late;
    // For each request in kTrying, the number of its tries that have timed out.
    std::multiset<uint32_t> time_outs;
  };
  using Lanes = std::map<std::vector<std::string>, Lane>;

  // The requests that wait for one participant's answer to a look-up.
  struct Probe {
    std::set<uint64_t> waiting;
    // Identifies the running look-up. It is 0 during the pause between two.
    uint64_t serial = 0;
    // When the running look-up times out, or the pause ends.
    MonotonicTime due = MonotonicTime::InfinitePast();
    uint32_t failures = 0;
    std::string cause;
  };

  struct Request {
    RequestLine::Rank rank() const { return {failed_tries, call}; }

    uint64_t call = 0;
    Lanes::iterator lane;
    std::optional<Participants> next_lane;
    std::string line;
    MonotonicTime deadline;
    MonotonicTime half_time;
    absl::Duration per_try;
    Stage stage = Stage::kPausing;
    MonotonicTime due;  // When the stage times out.
    uint32_t round = 0;
    uint64_t serial = 0;  // Identifies the request's latest Try.
    // In kProbing: the participants that have yet to answer a probe. The
    // request is waiting for the last one in the list.
    std::vector<std::string> to_probe;
    // In kQueued: the request's position in Lane::queue, or in Lane::late if
    // `is_late` is set.
    std::list<uint64_t>::iterator place;
    bool is_late = false;
    // The lane's count of answered tries when the request entered kQueued.
    uint64_t answers_before = 0;
    Admission::Ticket ticket;  // Valid in kTrying.
    uint32_t failed_tries = 0;
    uint32_t time_outs = 0;
    uint32_t doubted_refusals = 0;
    // The participant whose no vote failed the latest try, if it must be probed
    // before the next try.
    std::string failing;
    std::string cause;
    // Why a try last timed out. It is kept apart from `cause`, because later
    // tries may fail merely on the branches that this try has left running,
    // which would hide the real cause.
    std::string cause_of_time_out;
  };

  void On(Ticked /*event*/) {}
  void On(Submitted event);
  void On(Rerouted event);
  void On(Answered event);
  void On(const LinksChecked& event);
  void On(const StandbyChecked& event);
  void On(HealthChanged event);
  void On(const Closed& event);
  void OnDue(Request* request);

  Lanes::iterator JoinLane(std::vector<std::string> participants);
  void BeginRound(Request* request);
  void ProbeOrQueue(Request* request);
  std::vector<Request*> Release(std::set<uint64_t>* waiting, bool ends_outage);
  void AdvanceProbes();
  void EndProbe(const std::string& participant,
                const absl::StatusOr<Outcome>& outcome);
  void AdvanceLine(const std::string& name);
  void FreePlaceInLine(const Request& request);
  void Queue(Request* request);
  void KeepQueued(Request* request);
  Request* NextToAdmit(const Lane& lane);
  void Admit(Lane* lane);
  void LeaveLane(Request* request, Admission::Ending ending,
                 const std::string& cause);
  void EndTry(Request* request, absl::StatusOr<Outcome> outcome);
  void NoteWhoFailed(Request* request, const Outcome& outcome);
  void Pause(Request* request, absl::Duration pause);
  void Expire(Request* request);
  void Finish(Request* request, Finished::Kind kind,
              absl::StatusOr<Outcome> result);
  void Enter(Request* request, Stage stage, MonotonicTime due);
  void LeaveStage(Request* request);

  SplitMix64 random_;
  absl::Duration standby_poll_;
  absl::Status health_;
  absl::Status closed_;
  std::map<uint64_t, Request> requests_;
  Lanes lanes_;
  std::map<std::string, Probe> probes_;
  uint64_t last_probe_ = 0;
  std::map<std::string, RequestLine> lines_;
  // The duration of the latest answered try of any request. A new line starts
  // with this estimate.
  absl::Duration usual_try_;
  // The lines that the current step must advance, because their places or their
  // waiting requests have changed.
  std::set<std::string> moved_lines_;
  std::set<std::pair<MonotonicTime, uint64_t>> timers_;
  std::set<uint64_t> awaiting_term_;
  std::set<uint64_t> awaiting_links_;
  // The participants that may be down. Each stays here until it answers a probe
  // or a try.
  std::set<std::string> silent_;
  // When to set `check_standby` next. It is infinite while a check is running.
  MonotonicTime next_standby_check_ = standby_poll_ == absl::InfiniteDuration()
                                          ? MonotonicTime::InfiniteFuture()
                                          : MonotonicTime::InfinitePast();

  // The arguments of the running Step.
  MonotonicTime now_;
  Effects* effects_ = nullptr;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_REQUEST_MACHINE_H_
