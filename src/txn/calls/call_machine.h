// SPDX-License-Identifier: Apache-2.0
//
// CallMachine: one call of a CoordinatorClient. The *candidates* are the
// processes that may be the elected coordinator. The machine sends a copy of
// the call to each in turn, until the leader has answered or the call times
// out.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_CALLS_CALL_MACHINE_H_
#define TRIVET_SRC_TXN_CALLS_CALL_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What a client keeps from one call to the next.
struct KnownCandidates {
  struct Candidate {
    std::string address;
    Stamp stamp = {};     // The stamp of the candidate's latest reply.
    uint64_t served = 0;  // How many replies it has given as the leader.
  };
  std::vector<Candidate> all;
  size_t first = 0;  // The index of the candidate to ask first.
};

class TRIVET_EXPORT CallMachine {
 public:
  struct Copy {
    size_t candidate = 0;
    std::string bytes;
    absl::Duration timeout;
  };

  // `known` must list at least one candidate. The machine updates it, but does
  // not own it.
  CallMachine(RemoteCall call, KnownCandidates* known, MonotonicTime now,
              uint64_t seed);

  // Returns a copy to send now, if there is one. Call it after construction,
  // after each OnReply and at NextWakeup, each time until it returns nullopt.
  std::optional<Copy> Advance(MonotonicTime now);
  void OnReply(size_t candidate, const absl::StatusOr<std::string>& bytes);
  MonotonicTime NextWakeup() const;

  // Set once the call has ended.
  std::optional<absl::StatusOr<Outcome>>& result() { return result_; }

 private:
  struct Peer {
    bool is_awaited = false;
    bool was_asked = false;  // Whether it was asked in the current round.
    absl::Status error;      // Why its latest reply did not end the call.
    bool is_error_lasting = false;
    uint64_t served = 0;  // Candidate::served, when this call last read it.
  };

  bool AwaitsBusyLeader();
  Copy CopyFor(size_t candidate, MonotonicTime now);
  void Accept(size_t candidate, RemoteReply reply);
  void Fail(size_t candidate, absl::Status error, bool is_lasting = false);
  absl::Status ErrorOfAll(absl::StatusCode code, const std::string& what) const;

  RemoteCall call_;
  KnownCandidates& known_;
  const absl::Duration timeout_;
  const MonotonicTime deadline_;
  SplitMix64 random_;
  std::vector<Peer> peers_;
  size_t next_;  // Where the search for a candidate to ask begins.
  MonotonicTime ask_at_;
  uint32_t round_ = 0;
  Stamp latest_sent_ = {};
  std::optional<absl::StatusOr<Outcome>> result_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_CALLS_CALL_MACHINE_H_
