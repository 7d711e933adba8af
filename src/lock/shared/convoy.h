// SPDX-License-Identifier: Apache-2.0
//
// Convoy: the waiting readers of one client and one lock, which pass the gate
// together. Otherwise each reader would need the gate for two round trips.
//
// One reader, the *leader*, takes the gate while the others wait without a
// request. The leader then reads the slots and *opens* the convoy, which gives
// itself and each waiting reader a *pass* for a different free slot. It keeps
// the gate until those readers have tried their slots. A reader that arrives
// meanwhile waits for the next leader, so a writer waits for one convoy only.
//
// The methods that take `woken` add the members that must be stepped now.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_LOCK_SHARED_CONVOY_H_
#define TRIVET_SRC_LOCK_SHARED_CONVOY_H_

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/lock/assumptions.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Convoy {
 public:
  using Member = uint64_t;  // Members that have arrived earlier are smaller.
  using Woken = std::vector<Member>;

  struct Pass {
    int slot;
    FencingToken token;         // The gate's.
    MonotonicTime valid_until;  // The gate's.
  };

  void Join(Member member);
  // Makes a member wait, and takes its pass away if it has one.
  // REQUIRES: it is not the leader.
  void Rejoin(Member member, Woken* woken);
  void Leave(Member member, MonotonicTime now, Woken* woken);

  // Returns when the waiting `member` may call Lead, as far as that is known.
  MonotonicTime LeadsAt(Member member) const;
  void Lead(Member member);
  bool IsLeader(Member member) const { return member == leader_; }
  bool has_waiters() const { return !waiting_.empty(); }
  bool empty() const { return members_ == 0; }

  // Hands out passes like `first` for the `free` slots, from `first.slot` on.
  // They are void once the leader has left.
  void Open(Pass first, const std::bitset<kSlots>& free, MonotonicTime now,
            Woken* woken);
  std::optional<Pass> PassOf(Member member, MonotonicTime now) const;
  bool HasOnlyLeaderPass() const { return passes_.size() == 1; }

  // Why the leader's latest attempt has failed. The waiting members report it.
  absl::Status status;

 private:
  static constexpr Member kNobody = 0;

  void TakePass(Member member, Woken* woken);

  size_t members_ = 0;
  Member leader_ = kNobody;
  std::set<Member> waiting_;
  std::map<Member, Pass> passes_;
  MonotonicTime opened_at_ = MonotonicTime::InfiniteFuture();
  MonotonicTime next_leader_at_ = MonotonicTime::InfinitePast();
};

// The convoys of one client, by lock. The last member to leave erases one.
using Convoys = std::map<std::string, Convoy>;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_SHARED_CONVOY_H_
