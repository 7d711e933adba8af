// SPDX-License-Identifier: Apache-2.0
//
// TokenCounter: a lock node's part in the fencing tokens of a quorum. DESIGN.md
// has the rules T1 to T8.
//
// It has no I/O and no clock. Its driver passes the stored state to each
// method, and makes a change durable before it sends any reply.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_QUORUM_TOKEN_COUNTER_H_
#define TRIVET_SRC_ADAPTERS_QUORUM_TOKEN_COUNTER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/backoff.h"
#include "src/lock/cas/cas_register.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using LockNodes = std::set<std::string>;

// A stored format.
struct CounterState {
  uint64_t version = 1;
  // T1: the counter starts above every token of a single lock node, whose
  // tokens count its writes.
  uint64_t value = uint64_t{1} << 48;
  LockNodes caught_up_with;
  // T8: the lists of lock nodes under which a higher token may have been
  // granted. The key is the list as text.
  std::map<std::string, LockNodes> lists;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.version, self.value, self.caught_up_with, self.lists);
  }
};

// CounterRequest and CounterReply are wire formats.
struct CounterRequest {
  enum class Verb : uint8_t {
    kRead = 1,     // After the grant of `lock` to `lease_id`.
    kRaise = 2,    // To `value`.
    kCatchUp = 3,  // From the lock node with the id `process`.
    kCompare = 4,  // In place of kCatchUp, after a plain restart.
  };

  Verb verb = Verb::kRead;
  LockNodes list;
  std::string lock;
  std::string lease_id;
  uint64_t process = 0;
  uint64_t value = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.verb, self.list, self.lock, self.lease_id, self.process,
          self.value);
  }
};

struct CounterReply {
  uint64_t value = 0;
  // T4: changes with each grant of the lock, and at a restart.
  uint64_t ticket = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.value, self.ticket);
  }
};

class TRIVET_EXPORT TokenCounter {
 public:
  // `seed` must be random for each process.
  TokenCounter(const std::string& self, LockNodes list, uint64_t seed);

  // Fails with kFailedPrecondition if this list of lock nodes could make tokens
  // go backwards.
  absl::Status Open(CounterState* state) const;

  // Returns a warning if the list is a change that has not finished, and that
  // Open would not let this node undo. Otherwise returns "".
  std::string WarnOfOneWayChange(const CounterState& state) const;

  // Makes the node catch up at its next start, under any list.
  static void ForgetLists(CounterState* state);

  // `lease` is this node's register of `request.lock`.
  absl::StatusOr<CounterReply> Serve(const CounterRequest& request,
                                     const CasRegister& lease,
                                     CounterState* state);

  // To catch up (T6), the driver repeats Question to each awaited node.
  const LockNodes& awaited() const { return awaited_; }
  CounterRequest Question(const CounterState& state) const;
  void OnAnswer(const std::string& node, const CounterReply& reply,
                CounterState* state);

  // Fails while the node has not caught up.
  absl::Status CheckCaughtUp(const CounterState& state) const;

 private:
  absl::Status CheckKeepsMajority(const LockNodes& former,
                                  const CounterState& state) const;
  std::string WayOut(const CounterState& state) const;
  void HelpToCatchUp(uint64_t process, CounterState* state);

  LockNodes list_;
  bool is_member_;
  LockNodes awaited_;
  SplitMix64 random_;
  uint64_t process_ = random_.Next();
  uint64_t era_ = random_.Next();  // A new one voids all tickets.
  std::set<uint64_t> helped_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_QUORUM_TOKEN_COUNTER_H_
