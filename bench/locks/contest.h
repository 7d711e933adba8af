// SPDX-License-Identifier: Apache-2.0
//
// Contest: what a lock costs through trivet, beside the same through the
// store's own client library. Rounds of the two take turns, so that a machine
// that slows down slows both down.

#ifndef TRIVET_BENCH_LOCKS_CONTEST_H_
#define TRIVET_BENCH_LOCKS_CONTEST_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace bench {

struct Contest {
  // Does `times` of it, `in_flight` at a time. Returns how long that took, of
  // what counts.
  using Side = std::function<absl::Duration(int in_flight, int times)>;

  std::string store;
  std::string rival;  // What `theirs` is.
  Side ours;
  Side theirs;
  int in_flight = 1;
  int times = 0;  // Per round and side; 0: as many as take 100 ms.
};

// The name of the i-th lock.
std::string LockName(int i);

// Acquires and releases through `backend`, which must outlive it: each of those
// in flight another lock, and the next when the last has been answered.
Contest::Side AcquireAndRelease(LockBackend* backend);

// From a release until somebody else who has waited for it has the lock. Both
// must outlive it.
Contest::Side HandOver(LockBackend* holder, LockBackend* waiter);

// Waits for a while, as who waits for a lock usually has.
void Settle();

// How long `act` takes.
absl::Duration TimeOf(absl::FunctionRef<void()> act);

// Of one, one at a time: the median of several rounds.
double MicrosecondsOf(const Contest::Side& side);

// Says why nothing can be measured, and ends the program.
[[noreturn]] void Fail(const absl::Status& why);

// Measures all of them and prints a table of Markdown.
void Hold(const std::vector<Contest>& contests);

}  // namespace bench
}  // namespace trivet

#endif  // TRIVET_BENCH_LOCKS_CONTEST_H_
