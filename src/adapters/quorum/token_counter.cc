// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/quorum/token_counter.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/lock/cas/cas_register.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

std::string TextOf(const LockNodes& nodes) {
  return "[" + absl::StrJoin(nodes, ", ") + "]";
}

size_t MajorityOf(const LockNodes& list) { return list.size() / 2 + 1; }

// Whether `next` contains a majority of the nodes of `former` (T8).
bool KeepsMajority(const LockNodes& next, const LockNodes& former) {
  size_t kept = 0;
  for (const std::string& node : former) kept += next.count(node);
  return kept >= MajorityOf(former);
}

}  // namespace

TokenCounter::TokenCounter(const std::string& self, LockNodes list,
                           uint64_t seed)
    : list_(std::move(list)),
      is_member_(list_.count(self) > 0 && list_.size() > 1),
      random_(seed) {
  if (is_member_) awaited_ = list_;
  awaited_.erase(self);
}

absl::Status TokenCounter::Open(CounterState* state) const {
  absl::Status status = CheckKeepsMajority(state->caught_up_with, *state);
  // A single lock node's tokens are below those of each quorum.
  if (is_member_ || list_.size() == 1) {
    for (const auto& [text, list] : state->lists)
      status.Update(CheckKeepsMajority(list, *state));
  }
  // A node outside the quorum does not take part in later changes of the list,
  // so its stored lists would become outdated.
  if (!is_member_ && status.ok()) ForgetLists(state);
  return status;
}

absl::Status TokenCounter::CheckKeepsMajority(const LockNodes& former,
                                              const CounterState& state) const {
  if (former.empty() || KeepsMajority(list_, former)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("lock_nodes is ", TextOf(list_),
                   ", but this store has been a lock node of ", TextOf(former),
                   "; keep at least ", MajorityOf(former),
                   " of those, or fencing tokens could fall. ", WayOut(state)));
}

std::string TokenCounter::WayOut(const CounterState& state) const {
  if (list_.size() == 1) {
    return "To use a single lock node, call StoppedHost::ForgetLockNodes on "
           "each store, and reset your fences";
  }
  const std::string in_steps =
      "Change the list in steps, and after each step wait for Health() on all "
      "lock nodes. ";
  // The node has not caught up since it had this list, so this is a rollback.
  if (state.lists.count(TextOf(list_)) > 0) {
    return in_steps +
           "If no lock has been granted since the change began, you can "
           "instead undo it at once: call StoppedHost::ForgetLockNodes on each "
           "store that refuses this list";
  }
  return in_steps +
         "If this node has only missed such changes, or if you reset your "
         "fences, call StoppedHost::ForgetLockNodes";
}

std::string TokenCounter::WarnOfOneWayChange(const CounterState& state) const {
  for (const auto& [text, former] : state.lists) {
    if (KeepsMajority(former, list_)) continue;
    return absl::StrCat(
        "lock_nodes changes from ", text, " to ", TextOf(list_),
        ", and Open will refuse a rollback, because the former list has fewer "
        "than ",
        MajorityOf(list_),
        " of these nodes. To keep a way back, add fewer lock nodes at a time");
  }
  return "";
}

void TokenCounter::ForgetLists(CounterState* state) {
  state->caught_up_with.clear();
  state->lists.clear();
}

absl::StatusOr<CounterReply> TokenCounter::Serve(const CounterRequest& request,
                                                 const CasRegister& lease,
                                                 CounterState* state) {
  using Verb = CounterRequest::Verb;
  if (request.list != list_) {  // T8
    return absl::UnavailableError(absl::StrCat("its lock_nodes is ",
                                               TextOf(list_), ", and not ",
                                               TextOf(request.list)));
  }
  const uint64_t ticket = era_ + lease.token;  // T4
  switch (request.verb) {
    case Verb::kRead:
      if (absl::Status status = CheckCaughtUp(*state); !status.ok())
        return status;  // T6
      if (lease.lease_id != request.lease_id)
        return absl::UnavailableError("the lease ended before it had a token");
      return CounterReply{state->value, ticket};
    case Verb::kRaise:
      state->value = std::max(state->value, request.value);  // T1
      return CounterReply{state->value, ticket};
    case Verb::kCatchUp:
      HelpToCatchUp(request.process, state);
      return CounterReply{state->value};
    case Verb::kCompare:
      return CounterReply{state->value};
  }
  return absl::UnavailableError("it does not know this kind of request");
}

void TokenCounter::HelpToCatchUp(uint64_t process, CounterState* state) {
  if (helped_.insert(process).second) era_ = random_.Next();  // T7
  if (state->caught_up_with == list_) return;
  // After this answer, the other nodes may grant tokens under the new list.
  state->caught_up_with.clear();
  state->lists[TextOf(list_)] = list_;
}

CounterRequest TokenCounter::Question(const CounterState& state) const {
  using Verb = CounterRequest::Verb;
  return {state.caught_up_with == list_ ? Verb::kCompare : Verb::kCatchUp,
          list_, "", "", process_};
}

void TokenCounter::OnAnswer(const std::string& node, const CounterReply& reply,
                            CounterState* state) {
  state->value = std::max(state->value, reply.value);
  awaited_.erase(node);
  if (!awaited_.empty()) return;  // T6
  state->caught_up_with = list_;
  state->lists = {{TextOf(list_), list_}};
}

absl::Status TokenCounter::CheckCaughtUp(const CounterState& state) const {
  if (!is_member_ || state.caught_up_with == list_) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("this lock node is new, emptied or has a new list, so it "
                   "gives no fencing tokens until ",
                   TextOf(awaited_),
                   " have answered once; start them with the same lock_nodes"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
