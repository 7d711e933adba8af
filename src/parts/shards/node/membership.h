// SPDX-License-Identifier: Apache-2.0
//
// Membership: tracks whether this process is a member of the cluster.
//
// The process is a member while the table shows the session that it wrote under
// its current lease.
//
//   kNew -> kFirstEntry -> kMember -> kGivingWay
//                           ^   |        |
//                           |   v        v
//                     kReentry <- kOutside
//
// membership.cc lists all transitions. A member serves only while it holds its
// lease.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_MEMBERSHIP_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_MEMBERSHIP_H_

#include <cstdint>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Membership {
 public:
  enum class State {
    kNew,  // No table has listed a session of this process yet.
    // Like kNew, but the process has tried to write a session to the table
    // under its current lease.
    kFirstEntry,
    kMember,     // The table lists the session that the process has proposed.
    kOutside,    // The process was a member, and needs a new session.
    kReentry,    // The process was a member, and has proposed a new session.
    kGivingWay,  // The process cannot serve, and leaves its shards to others.
  };
  enum class Event {
    kProposed,  // The process starts to write a new session to the table.
    kShown,     // A table shows the latest session that the process proposed.
    kShownEarlier,  // A table shows an earlier session of this process.
    kNotShown,      // A table shows no session of this process.
    kLeaseEnded,
    // The process finds that it cannot serve; see Sickness.
    kFellSick,
    kResumed,  // The process stops leaving its shards to other nodes.
    // The process stops trusting the table, which may have been lost or
    // restored.
    kTableForgotten,
  };

  // `process` is the first session of this process, and must not be 0. Later
  // sessions count up from it.
  explicit Membership(uint64_t process) : process_(process) {}

  void On(Event event);
  // Returns a new session for the process to write to the table. `grant` is the
  // number of the lease that the process holds.
  uint64_t Propose(uint64_t grant);
  // Call it for each new table, with this node's session in that table, or with
  // 0 if there is none. Returns false if another process has replaced this
  // process in the table.
  bool Observe(uint64_t session);

  bool Is(State state) const { return state_ == state; }
  bool has_entered() const {
    return !Is(State::kNew) && !Is(State::kFirstEntry);
  }
  uint64_t process() const { return process_; }
  // Whether `session` is the latest result of Propose, and was proposed under
  // the lease `grant`.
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

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_MEMBERSHIP_H_
