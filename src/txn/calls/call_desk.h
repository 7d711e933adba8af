// SPDX-License-Identifier: Apache-2.0
//
// CallDesk: runs the calls of front ends in one term of a coordinator.
//
// A client sends another *copy* of its call after a lost reply, and any copy
// can arrive late. The request key prevents a second commit. But refusals are
// not stored, so a late copy could commit after its caller was told of a
// refusal. Each reply therefore has a new *stamp* (the coordinator's epoch and
// time). Each copy carries the stamp of an earlier reply, so that the desk can
// reject a copy that predates a refusal. DESIGN.md has the rules FE-1 to FE-4,
// under "Calls of front ends".
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_CALLS_CALL_DESK_H_
#define TRIVET_SRC_TXN_CALLS_CALL_DESK_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/outcome.h"
#include "src/txn/request_checks.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A CallDesk must be owned by a shared_ptr.
class TRIVET_EXPORT CallDesk : public std::enable_shared_from_this<CallDesk> {
 public:
  // A function that calls its argument with the open coordinator, if there is
  // one. It must not block.
  using With = std::function<void(absl::FunctionRef<void(Coordinator&)>)>;
  using Done = absl::AnyInvocable<void(const RemoteReply&) &&>;

  // The desk serves only the current term of `role`. Until that term ends,
  // `with` must pass `role` to its argument.
  CallDesk(const Coordinator& role, const Executor* clock, With with);

  // Calls `done` once, on any thread or inside the call.
  void Serve(RemoteCall call, Done done);

 private:
  struct Copy {
    RemoteCall call;
    MonotonicTime deadline;
    Done done;
    // Whether the copy must wait for the other copies with its key (FE-1).
    bool takes_turns = false;
  };

  // Runs `copy`, and then the waiting copies with the same key, one at a time.
  void RunInTurn(Copy copy);
  // Passes the copy to the coordinator. Returns false if the copy was rejected
  // instead, in which case its `done` has been called.
  bool Start(Copy* copy);
  void Answer(Copy* copy, absl::StatusOr<Outcome> result);
  bool TakeNext(const std::string& key, Copy* next);
  bool IsStale(const RemoteCall& call);
  Stamp NewStamp() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Epoch epoch_;
  const RequestLimits limits_;
  const Executor* const clock_;
  const With with_;
  const MonotonicTime began_;

  Mutex mu_;
  uint64_t last_stamp_ ABSL_GUARDED_BY(mu_) = 0;  // Microseconds since began_.
  // The copies that wait for their turn, by key. A key has an entry as long as
  // one of its copies runs.
  std::map<std::string, std::deque<Copy>> waiting_ ABSL_GUARDED_BY(mu_);
  // `refused_at_` has the stamp of each key's latest refusal. `refusals_` has
  // the same entries ordered by stamp, so that the oldest can be expired.
  std::map<std::string, uint64_t> refused_at_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, std::string> refusals_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_CALLS_CALL_DESK_H_
