// SPDX-License-Identifier: Apache-2.0
//
// Membership: where one process stands towards the table.
//
//   kNew -> kFirstEntry -> kMember -> kGivingWay
//                           ^   |        |
//                           |   v        v
//                     kReentry <- kOutside
//
// membership.cc has all transitions. A member serves only while its lease
// lasts.

#ifndef TRIVET_SRC_SHARDS_NODE_MEMBERSHIP_H_
#define TRIVET_SRC_SHARDS_NODE_MEMBERSHIP_H_

#include <cstdint>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Membership {
 public:
  enum class State {
    kNew,         // No table has shown a session of this process.
    kFirstEntry,  // The same, and it has proposed one under its present lease.
    kMember,      // The table shows that session.
    kOutside,     // It has been a member, and needs a new session.
    kReentry,     // It has proposed that session.
    kGivingWay,   // It cannot serve, and leaves its shards to other nodes.
  };
  enum class Event {
    kProposed,      // The process writes a new session.
    kShown,         // A table shows the latest session that it has proposed.
    kShownEarlier,  // A table shows an earlier one.
    kNotShown,      // A table shows none of them.
    kLeaseEnded,
    kFellSick,
    kResumed,  // It no longer gives way.
    kTableForgotten,
  };

  // The sessions count up from `process`, which is not 0.
  explicit Membership(uint64_t process) : process_(process) {}

  void On(Event event);
  // Returns a new session, for the lease with the number `grant`.
  uint64_t Propose(uint64_t grant);
  // Call it with the session that each new table has for this node, or 0.
  // Returns false if another process has replaced this one.
  bool Observe(uint64_t session);

  bool Is(State state) const { return state_ == state; }
  bool has_entered() const {
    return !Is(State::kNew) && !Is(State::kFirstEntry);
  }
  uint64_t process() const { return process_; }
  // Whether the latest proposal was this session, under this lease.
  bool IsLatest(uint64_t session, uint64_t grant) const {
    return session == process_ + sessions_ - 1 && grant == grant_;
  }

 private:
  const uint64_t process_;
  State state_ = State::kNew;
  uint64_t sessions_ = 0;
  uint64_t grant_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_MEMBERSHIP_H_
