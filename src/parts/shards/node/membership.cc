// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/membership.h"

#include <cstdint>

#include "src/internal/invariant.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void Membership::On(Event event) {
  struct Transition {
    State from;
    Event event;
    State to;
  };
  // If a pair of state and event is not listed here, the state stays as it is.
  static constexpr Transition kTransitions[] = {
      {State::kNew, Event::kProposed, State::kFirstEntry},
      {State::kNew, Event::kShown, State::kOutside},
      {State::kNew, Event::kShownEarlier, State::kOutside},
      {State::kFirstEntry, Event::kShown, State::kMember},
      {State::kFirstEntry, Event::kShownEarlier, State::kReentry},
      {State::kFirstEntry, Event::kLeaseEnded, State::kNew},
      {State::kFirstEntry, Event::kTableForgotten, State::kNew},
      {State::kMember, Event::kShownEarlier, State::kOutside},
      {State::kMember, Event::kNotShown, State::kOutside},
      {State::kMember, Event::kLeaseEnded, State::kOutside},
      {State::kMember, Event::kFellSick, State::kGivingWay},
      {State::kMember, Event::kTableForgotten, State::kNew},
      {State::kOutside, Event::kProposed, State::kReentry},
      {State::kOutside, Event::kTableForgotten, State::kNew},
      {State::kReentry, Event::kShown, State::kMember},
      {State::kReentry, Event::kLeaseEnded, State::kOutside},
      {State::kReentry, Event::kTableForgotten, State::kNew},
      {State::kGivingWay, Event::kProposed, State::kReentry},
      {State::kGivingWay, Event::kResumed, State::kOutside},
      {State::kGivingWay, Event::kTableForgotten, State::kNew},
  };
  for (const Transition& transition : kTransitions) {
    if (transition.from != state_ || transition.event != event) continue;
    state_ = transition.to;
    return;
  }
}

uint64_t Membership::Propose(uint64_t grant) {
  TRIVET_INVARIANT(!Is(State::kMember), "a member has its session");
  On(Event::kProposed);
  grant_ = grant;
  return process_ + sessions_++;
}

bool Membership::Observe(uint64_t session) {
  if (session - process_ >= sessions_) {
    On(Event::kNotShown);
    return session == 0 || !has_entered();
  }
  On(IsLatest(session, grant_) ? Event::kShown : Event::kShownEarlier);
  return true;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
