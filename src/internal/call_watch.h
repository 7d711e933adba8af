// SPDX-License-Identifier: Apache-2.0
//
// CallWatch: notices a call to a host interface that took long to return,
// although its contract forbids waiting. Such a call holds up its driver, and
// with the driver every timer, so it can be reported only afterwards.
//
//   const CallWatch::Scope timed(&watch, "Transport::Send");
//   transport->Send(envelope);
//
// An adapter may call `done` inside the call, and `done` may run a whole
// driver. A Scope therefore does not count the time of the Scopes inside it.
//
// The watch reads only the executor's clock, and sets no timer, so it does not
// change a simulation.
//
// Thread safety: thread-safe, except for Start.

#ifndef TRIVET_SRC_INTERNAL_CALL_WATCH_H_
#define TRIVET_SRC_INTERNAL_CALL_WATCH_H_

#include <functional>
#include <string>

#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A call that takes this long is reported. The limit is far above a delay by
// the scheduler or an ordinary sync of a local disk, and far below the default
// ttl of a lease.
inline constexpr absl::Duration kSlowCall = absl::Seconds(1);

class TRIVET_EXPORT CallWatch {
 public:
  using Report = std::function<void(MonotonicTime now, std::string message)>;

  // Times one call. The watch must be null or outlive the Scope.
  class TRIVET_EXPORT Scope {
   public:
    // `method` is a literal such as "LogStore::Append". If it is null, the
    // Scope covers trivet's own work, which is never reported.
    Scope(const CallWatch* watch, const char* method);
    ~Scope() {
      if (watch_ != nullptr) End();
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    void End();

    // Null if this Scope measures no time.
    const CallWatch* watch_ = nullptr;
    const char* method_;
    MonotonicTime begin_;
    // The time that the enclosing Scope had already excluded from its own time
    // when this Scope began.
    absl::Duration excused_before_;
  };

  // Owns neither argument. The watch stops reading `clock` when `gate` closes,
  // because the timed call may have destroyed the driver and its executor.
  CallWatch(const Executor* clock, const CallGate* gate)
      : clock_(clock), gate_(gate) {}

  // Turns the watch on. `stalls` is a literal that says what a slow call
  // delays; the message has it after the words "which can hold up". `report`
  // runs on the thread that made the slow call.
  // REQUIRES: no other thread uses the watch yet.
  void Start(const char* stalls, Report report);

  // Prevents reports about all timed calls that are in progress on this thread.
  // Call it after work of trivet's own that could not be timed, so that those
  // calls are not blamed for that work.
  static void ExcuseEnclosingCalls();

 private:
  const Executor* const clock_;
  const CallGate* const gate_;
  const char* stalls_ = nullptr;
  Report report_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_CALL_WATCH_H_
