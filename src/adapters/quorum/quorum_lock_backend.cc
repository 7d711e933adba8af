// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/quorum/quorum_lock_backend.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/quorum/quorum_access.h"
#include "src/adapters/quorum/tie_break.h"
#include "src/internal/call_gate.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/lock/backend_checks.h"
#include "src/lock/grace_period.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr size_t kMembersMin = 3;

// Expired rounds are pruned when the map has doubled since the last pruning and
// has at least this many entries.
constexpr size_t kRoundsMin = 64;

// How many times one renewal tries to regain a member that has lost the lease.
// One try is not enough, because a waiter holds such a member during each of
// its own attempts.
constexpr int kRegainTries = 16;

using internal::BackendDestroyedError;
using internal::TieBreak;
using Grant = std::optional<LeaseGrant>;
using Reply = absl::StatusOr<Grant>;

enum class Method { kAcquire, kRenew, kRelease };

}  // namespace

// Every call is sent to all members and decided by their replies:
//
//   Start -> Broadcast -> OnReply -> Review -> Decide -> Finish
//                         OnTimer -------------^
//
// With a TokenSource, Review calls Draw for an Acquire that has a majority.
class QuorumLockBackend::Impl
    : public internal::ForkGuard,
      public std::enable_shared_from_this<QuorumLockBackend::Impl> {
 public:
  Impl(Executor* executor, std::vector<LockBackend*> members,
       const LockBackendTraits& traits)
      : executor_(executor),
        members_(std::move(members)),
        majority_(members_.size() / 2 + 1),
        traits_(traits),
        is_late_(members_.size()) {}

  const LockBackendTraits& traits() const { return traits_; }
  const std::vector<LockBackend*>& members() const { return members_; }
  void Start(Method method, const LeaseKey& key, absl::Duration ttl,
             MonotonicTime deadline, Done<Grant> done);
  void Close();
  void SetTokenSource(internal::TokenSource source) {
    tokens_ = std::move(source);
    traits_.fence = FenceStrength::kMonotonic;
  }

  // Whether, at the latest release, a majority of the members had heard from a
  // server. Such members answer on their own threads. Other members may need
  // the executor, which does not run while a simulation, or the owner of a
  // stopped executor, is waiting.
  bool is_connected() const { return is_connected_; }

 private:
  using Name = std::pair<std::string, std::string>;  // Lock and lease id.

  // One attempt at a lease, until its release. After a round has ended, it
  // sends no more Acquires and late replies do not count as grants.
  struct Round {
    Name name;
    LeaseKey key;                    // The key sent to the members.
    absl::Duration ttl;              // The longest requested.
    std::vector<size_t> unanswered;  // Outstanding Acquires per member.
    size_t undecided = 0;            // Undecided calls.
    size_t acquires = 0;             // Undecided Acquire calls.
    // When the majority's grant expires.
    MonotonicTime until = MonotonicTime::InfinitePast();
    MonotonicTime prune_at = MonotonicTime::InfinitePast();
    // See TieBreak::HoldOff. The next round inherits it.
    MonotonicTime not_before = MonotonicTime::InfinitePast();
    bool ended = false;
    // T5: after `token_until`, a rival may have had the lock.
    FencingToken token;
    MonotonicTime token_until = MonotonicTime::InfinitePast();
  };
  using RoundPtr = std::shared_ptr<Round>;

  struct Call {
    Method method;
    RoundPtr round;
    absl::Duration ttl;
    MonotonicTime sent_at;
    MonotonicTime deadline;
    uint64_t number = 0;
    Done<Grant> done;  // Run by the thread that erases it from `waiting_`.
    bool decided = false;
    size_t agreed = 0;
    size_t refused = 0;
    size_t failed = 0;
    size_t failed_permanently = 0;
    absl::Duration shortest = absl::InfiniteDuration();
    absl::Status error;          // The first.
    absl::Status grace_refusal;  // The latest of a member.
    TieBreak tie;                // Of an Acquire.
    bool is_held_off = false;
    std::vector<size_t> to_regain;  // Members that have refused a Renew.
    internal::Witnesses granted;    // Only with a TokenSource.
    bool has_begun_draw = false;
    std::optional<absl::StatusOr<FencingToken>> drawn;
  };
  using CallPtr = std::shared_ptr<Call>;

  // The work that a decision leaves for after the mutex is unlocked.
  struct Decision {
    CallPtr call;
    Reply reply;
    std::vector<size_t> releases;  // Members.
  };

  // Returns a callback that runs `step` unless the backend has been destroyed.
  template <typename Step>
  auto WhileOpen(Step step) {
    return [weak = weak_from_this(),
            step = std::move(step)](const auto&... arguments) {
      const auto self = weak.lock();
      if (self == nullptr || self->IsForked()) return;
      if (const internal::CallGate::Scope open{&self->gate_})
        step(arguments...);
    };
  }
  RoundPtr RoundOf(Method method, const LeaseKey& key, absl::Duration ttl,
                   MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PruneRounds(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  CallPtr RegisterCall(Method method, const LeaseKey& key, absl::Duration ttl,
                       MonotonicTime deadline, Done<Grant>* done);
  void Broadcast(const CallPtr& call);
  void Send(const CallPtr& call, size_t member);
  void OnReply(const CallPtr& call, size_t member, const Reply& reply);
  void Review(const CallPtr& call);
  void Draw(const CallPtr& call, const internal::Witnesses& witnesses);
  void Regain(const CallPtr& call);
  void OnRegainReply(const CallPtr& call, size_t member, const Reply& reply);
  void RunAt(MonotonicTime when, void (Impl::*step)(const CallPtr&),
             const CallPtr& call);
  void EndHoldOff(const CallPtr& call);
  std::optional<Reply> Tally(const Call& call, MonotonicTime now) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Decision Decide(const CallPtr& call, Reply reply, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Finish(Decision decision, MonotonicTime now);
  void ReleaseOn(const RoundPtr& round, size_t member, MonotonicTime now);
  void Arm(MonotonicTime when);
  void OnTimer(MonotonicTime when);
  absl::Status UnknownOutcome(const Call& call, const char* why) const;

  Executor* const executor_;
  const std::vector<LockBackend*> members_;
  const size_t majority_;
  LockBackendTraits traits_;
  internal::TokenSource tokens_;
  internal::CallGate gate_;
  std::atomic<bool> is_connected_{false};

  internal::Mutex mu_;  // Also guards the fields of Round and Call.
  std::map<Name, RoundPtr> rounds_ ABSL_GUARDED_BY(mu_);
  size_t rounds_max_ ABSL_GUARDED_BY(mu_) = kRoundsMin;
  std::map<std::pair<MonotonicTime, uint64_t>, CallPtr> waiting_
      ABSL_GUARDED_BY(mu_);                         // By deadline and number.
  std::vector<bool> is_late_ ABSL_GUARDED_BY(mu_);  // See TieBreak::Next.
  uint64_t last_call_ ABSL_GUARDED_BY(mu_) = 0;
  MonotonicTime armed_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
};

void QuorumLockBackend::Impl::Start(Method method, const LeaseKey& key,
                                    absl::Duration ttl, MonotonicTime deadline,
                                    Done<Grant> done) {
  if (IsForked()) return std::move(done)(CheckNotForked());
  absl::Status valid = internal::CheckLease(traits_, key, ttl);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  const auto self = shared_from_this();  // `done` may destroy the backend.
  const internal::CallGate::Scope entered(&gate_);
  if (!entered) return std::move(done)(BackendDestroyedError());
  if (method == Method::kRelease) {
    const auto connected = std::count_if(
        members_.begin(), members_.end(),
        [](const LockBackend* member) { return member->Progress() > 0; });
    is_connected_ = static_cast<size_t>(connected) >= majority_;
  }
  const CallPtr call = RegisterCall(method, key, ttl, deadline, &done);
  if (call == nullptr) {
    std::move(done)(std::nullopt);
  } else {
    if (call->is_held_off) {
      RunAt(call->sent_at, &Impl::EndHoldOff, call);
    } else {
      Broadcast(call);
    }
    bool decided;
    {
      const internal::MutexLock lock(&mu_);
      decided = call->decided;
    }
    if (!decided) Arm(deadline);
  }
}

// Registers a call and moves `done` into it. Returns nullptr, leaving `done`
// intact, if there is no lease to renew or release.
QuorumLockBackend::Impl::CallPtr QuorumLockBackend::Impl::RegisterCall(
    Method method, const LeaseKey& key, absl::Duration ttl,
    MonotonicTime deadline, Done<Grant>* done) {
  const MonotonicTime now = executor_->Now();
  const internal::MutexLock lock(&mu_);
  const RoundPtr round = RoundOf(method, key, ttl, now);
  if (round == nullptr) return nullptr;
  const auto call = std::make_shared<Call>();
  call->method = method;
  call->round = round;
  call->ttl = ttl;
  call->sent_at = now;
  call->deadline = deadline;
  call->number = ++last_call_;
  call->done = std::move(*done);
  waiting_.emplace(std::pair(deadline, call->number), call);
  ++round->undecided;
  if (method == Method::kAcquire) {
    ++round->acquires;
    call->is_held_off = now < round->not_before &&
                        round->not_before - now < (deadline - now) / 2;
    if (call->is_held_off) call->sent_at = round->not_before;
    call->tie =
        TieBreak(members_.size(), call->sent_at, std::min(deadline, now + ttl));
  }
  if (method == Method::kRelease) {
    round->ended = true;
  } else {
    round->ttl = std::max(round->ttl, ttl);
    // Outlasts the members' leases, so a late Release still finds the round.
    round->prune_at = std::max(round->prune_at, now + 2 * ttl);
  }
  return call;
}

QuorumLockBackend::Impl::RoundPtr QuorumLockBackend::Impl::RoundOf(
    Method method, const LeaseKey& key, absl::Duration ttl, MonotonicTime now) {
  const Name name(key.lock, key.lease_id);
  const auto found = rounds_.find(name);
  const bool there = found != rounds_.end();
  if (method == Method::kRelease) return there ? found->second : nullptr;
  if (there && !found->second->ended) return found->second;
  if (method == Method::kRenew) return nullptr;
  const auto round = std::make_shared<Round>();
  if (there) round->not_before = found->second->not_before;
  PruneRounds(now);
  round->name = name;
  round->key = {key.lock, internal::UniqueId(), key.owner};
  round->ttl = ttl;
  round->unanswered.resize(members_.size());
  rounds_[name] = round;
  return round;
}

// Removes expired rounds that were never released, in amortized constant time.
void QuorumLockBackend::Impl::PruneRounds(MonotonicTime now) {
  if (rounds_.size() < rounds_max_) return;
  for (auto it = rounds_.begin(); it != rounds_.end();) {
    Round& round = *it->second;
    if (round.undecided > 0 || now < round.prune_at) {
      ++it;
      continue;
    }
    round.ended = true;
    it = rounds_.erase(it);
  }
  rounds_max_ = std::max(kRoundsMin, 2 * rounds_.size());
}

void QuorumLockBackend::Impl::Broadcast(const CallPtr& call) {
  for (size_t member = 0; member < members_.size(); ++member) {
    if (!gate_.IsOpen()) return;
    if (call->method == Method::kAcquire) {
      const internal::MutexLock lock(&mu_);
      if (call->round->ended) return;  // An inline reply may have ended it.
      ++call->round->unanswered[member];
    }
    Send(call, member);
  }
}

void QuorumLockBackend::Impl::Send(const CallPtr& call, size_t member) {
  const LeaseKey& key = call->round->key;  // Kept alive by `call`.
  const auto on_reply = WhileOpen([this, call, member](const Reply& reply) {
    OnReply(call, member, reply);
  });
  switch (call->method) {
    case Method::kAcquire:
      return members_[member]->Acquire(key, call->ttl, call->deadline,
                                       on_reply);
    case Method::kRenew:
      return members_[member]->Renew(key, call->ttl, call->deadline, on_reply);
    case Method::kRelease:
      // A refusal counts as agreement: the member does not hold the lease.
      return members_[member]->Release(
          key, call->deadline,
          [on_reply](const absl::StatusOr<bool>& released) {
            if (!released.ok()) return on_reply(released.status());
            on_reply(LeaseGrant{{}, absl::InfiniteDuration()});
          });
  }
}

void QuorumLockBackend::Impl::OnReply(const CallPtr& call, size_t member,
                                      const Reply& reply) {
  const MonotonicTime now = executor_->Now();
  bool too_late = false;
  {
    const internal::MutexLock lock(&mu_);
    TieBreak::Answer answer = TieBreak::kFailed;
    const bool is_in_grace = internal::IsGraceRefusal(reply.status());
    if (is_in_grace) call->grace_refusal = reply.status();
    if (reply.ok() || is_in_grace) is_late_[member] = false;
    if (!reply.ok() && !is_in_grace) {
      if (call->failed++ == 0) call->error = reply.status();
      if (internal::IsPermanent(reply.status())) ++call->failed_permanently;
    } else if (const Grant grant = reply.value_or(std::nullopt);
               !grant.has_value()) {
      ++call->refused;
      answer = TieBreak::kRefused;
      if (call->method == Method::kRenew) call->to_regain.push_back(member);
    } else {
      ++call->agreed;
      if (tokens_.draw != nullptr) call->granted[member] = grant->token;
      answer = TieBreak::kGranted;
      call->shortest = std::min(call->shortest, grant->granted_ttl);
    }
    Round& round = *call->round;
    if (call->method == Method::kAcquire) {
      // An earlier Release may have reached the member before this Acquire.
      too_late = --round.unanswered[member] == 0 && round.ended;
      if (call->tie.Note(member, answer, now)) --call->refused;
    }
  }
  if (too_late) ReleaseOn(call->round, member, now);
  Review(call);
  if (call->method == Method::kRenew) Regain(call);
}

// Once a majority has renewed the lease, acquires it on the members that have
// refused. Their grants count only from the next renewal on.
void QuorumLockBackend::Impl::Regain(const CallPtr& call) {
  if (!gate_.IsOpen()) return;
  const MonotonicTime now = executor_->Now();
  Round& round = *call->round;
  std::vector<size_t> members;
  {
    const internal::MutexLock lock(&mu_);
    if (call->agreed < majority_ || round.ended || now >= round.until) return;
    members.swap(call->to_regain);
    for (const size_t member : members) ++round.unanswered[member];
  }
  for (const size_t member : members) {
    if (!gate_.IsOpen()) return;
    members_[member]->Acquire(
        round.key, call->ttl, now + call->ttl,
        WhileOpen([this, call, member](const Reply& reply) {
          OnRegainReply(call, member, reply);
        }));
  }
}

void QuorumLockBackend::Impl::OnRegainReply(const CallPtr& call, size_t member,
                                            const Reply& reply) {
  const MonotonicTime now = executor_->Now();
  const MonotonicTime end = std::min(call->deadline, call->sent_at + call->ttl);
  const bool repeats = reply.ok() && !reply->has_value() && now < end;
  bool too_late = false;
  {
    const internal::MutexLock lock(&mu_);
    too_late = --call->round->unanswered[member] == 0 && call->round->ended;
    if (repeats) call->to_regain.push_back(member);
  }
  if (too_late) return ReleaseOn(call->round, member, now);
  if (repeats)
    RunAt(now + (end - call->sent_at) / kRegainTries, &Impl::Regain, call);
}

// Decides the call if it can, and otherwise takes the tie-break's next step.
void QuorumLockBackend::Impl::Review(const CallPtr& call) {
  if (!gate_.IsOpen()) return;
  const MonotonicTime now = executor_->Now();
  std::optional<Decision> decision;
  TieBreak::Step step;
  internal::Witnesses witnesses;
  {
    const internal::MutexLock lock(&mu_);
    if (call->decided) return;
    Round& round = *call->round;
    std::optional<Reply> verdict = Tally(*call, now);
    const bool may_be_tied = call->method == Method::kAcquire && !round.ended &&
                             now >= round.until && call->agreed < majority_ &&
                             call->failed + majority_ <= members_.size();
    if (may_be_tied) {
      step = call->tie.Next(now, verdict.has_value(), &is_late_);
      if (step.gives_up) {
        round.not_before = now + call->tie.HoldOff();
        // Contention alone is no failure of the store.
        if (!verdict.has_value() && call->failed == 0)
          verdict = Reply(std::nullopt);
        if (!verdict.has_value())
          verdict = UnknownOutcome(*call, "gave way to another contender");
      } else {
        verdict.reset();
      }
    }
    for (const size_t member : step.ask_again) ++round.unanswered[member];
    if (verdict.has_value()) decision = Decide(call, *std::move(verdict), now);
    if (call->agreed >= majority_ && !call->decided &&
        !std::exchange(call->has_begun_draw, true))
      witnesses = call->granted;
  }
  if (!witnesses.empty()) return Draw(call, witnesses);
  if (decision.has_value()) return Finish(*std::move(decision), now);
  if (step.wake_at < call->deadline) RunAt(step.wake_at, &Impl::Review, call);
  for (const size_t member : step.ask_again) {
    if (gate_.IsOpen()) Send(call, member);
  }
}

void QuorumLockBackend::Impl::Draw(const CallPtr& call,
                                   const internal::Witnesses& witnesses) {
  tokens_.draw(
      call->round->key.lock, witnesses,
      WhileOpen([this, call](const absl::StatusOr<FencingToken>& token) {
        {
          const internal::MutexLock lock(&mu_);
          call->drawn = token;
        }
        Review(call);
      }));
}

void QuorumLockBackend::Impl::RunAt(MonotonicTime when,
                                    void (Impl::*step)(const CallPtr&),
                                    const CallPtr& call) {
  executor_->PostAt(when,
                    WhileOpen([this, step, call] { (this->*step)(call); }));
}

void QuorumLockBackend::Impl::EndHoldOff(const CallPtr& call) {
  Broadcast(call);
  Review(call);  // No member was asked if the round has ended meanwhile.
}

// Returns the call's result, or nullopt if it needs more replies.
std::optional<Reply> QuorumLockBackend::Impl::Tally(const Call& call,
                                                    MonotonicTime now) const {
  const size_t refusals_max = members_.size() - majority_;
  if (call.method != Method::kRelease && call.round->ended) {
    return Reply(std::nullopt);  // It was released.
  }
  if (call.agreed >= majority_) {
    if (now >= call.sent_at + call.shortest) {
      return UnknownOutcome(call, "a majority granted too late");
    }
    if (tokens_.draw == nullptr || call.method == Method::kRelease ||
        now < call.round->token_until)
      return Reply(LeaseGrant{call.round->token, call.shortest});
    if (call.method == Method::kRenew) return Reply(std::nullopt);  // T5
    if (!call.drawn.has_value()) return std::nullopt;
    if (!call.drawn->ok()) return Reply(call.drawn->status());
    return Reply(LeaseGrant{**call.drawn, call.shortest});
  }
  if (call.refused > refusals_max) return Reply(std::nullopt);
  // Wait for the remaining replies, because a dead member fails first and must
  // not turn a refusal into an error.
  const bool may_be_refused =
      call.method != Method::kRelease && call.agreed + call.failed < majority_;
  if (may_be_refused) return std::nullopt;
  if (call.failed_permanently > refusals_max) {
    return internal::Permanent(
        UnknownOutcome(call, "no majority can agree any more"));
  }
  if (call.refused + call.failed > refusals_max) {
    return UnknownOutcome(call, "no majority can agree any more");
  }
  return std::nullopt;
}

QuorumLockBackend::Impl::Decision QuorumLockBackend::Impl::Decide(
    const CallPtr& call, Reply reply, MonotonicTime now) {
  Decision decision{call, std::move(reply), {}};
  const Grant grant = decision.reply.value_or(std::nullopt);
  Round& round = *call->round;
  TRIVET_INVARIANT(!call->decided, "each call is decided once");
  call->decided = true;
  --round.undecided;
  if (call->method == Method::kRelease) {
    const auto found = rounds_.find(round.name);
    const bool current = found != rounds_.end() && found->second == call->round;
    if (grant.has_value() && current) rounds_.erase(found);
    return decision;
  }
  if (grant.has_value()) {
    round.until = std::max(round.until, call->sent_at + grant->granted_ttl);
    round.token = grant->token;
    round.token_until =
        std::max(round.token_until,
                 call->sent_at + grant->granted_ttl / tokens_.clock_rate_bound);
  }
  if (call->method == Method::kRenew) return decision;
  --round.acquires;
  // Keep the round if another Acquire may still succeed or an earlier grant is
  // still valid.
  if (grant.has_value() || round.ended || round.acquires > 0 ||
      now < round.until) {
    return decision;
  }
  round.ended = true;
  for (size_t member = 0; member < members_.size(); ++member) {
    // OnReply releases the other members when they reply.
    if (round.unanswered[member] == 0) decision.releases.push_back(member);
  }
  return decision;
}

// Releases before calling `done`, which may retry at once.
void QuorumLockBackend::Impl::Finish(Decision decision, MonotonicTime now) {
  const CallPtr& call = decision.call;
  for (const size_t member : decision.releases) {
    ReleaseOn(call->round, member, now);
  }
  Done<Grant> done;
  {
    const internal::MutexLock lock(&mu_);
    if (waiting_.erase({call->deadline, call->number}) == 0) return;  // Closed.
    done = std::move(call->done);
    const bool is_refused = decision.reply.ok() && !decision.reply->has_value();
    if (is_refused && !call->grace_refusal.ok())
      decision.reply = call->grace_refusal;
  }
  std::move(done)(std::move(decision.reply));
}

// Best effort: if the release fails, the lease expires.
void QuorumLockBackend::Impl::ReleaseOn(const RoundPtr& round, size_t member,
                                        MonotonicTime now) {
  if (!gate_.IsOpen()) return;
  members_[member]->Release(round->key, now + round->ttl,
                            [round](const absl::StatusOr<bool>&) {});
}

// Sets a timer only if `when` is earlier than the pending one, so timers do not
// accumulate with calls.
void QuorumLockBackend::Impl::Arm(MonotonicTime when) {
  if (!gate_.IsOpen()) return;
  {
    const internal::MutexLock lock(&mu_);
    if (when >= armed_at_) return;
    armed_at_ = when;
  }
  executor_->PostAt(when, WhileOpen([this, when] { OnTimer(when); }));
}

void QuorumLockBackend::Impl::OnTimer(MonotonicTime when) {
  const MonotonicTime now = executor_->Now();
  std::vector<Decision> decisions;
  MonotonicTime next = MonotonicTime::InfiniteFuture();
  {
    const internal::MutexLock lock(&mu_);
    if (when == armed_at_) armed_at_ = MonotonicTime::InfiniteFuture();
    for (const auto& [order, call] : waiting_) {
      if (order.first > now) {
        next = order.first;
        break;
      }
      if (call->decided) continue;  // Another thread is completing it.
      const char* const why = call->has_begun_draw
                                  ? "the token was not stored in time"
                                  : "no majority agreed in time";
      Reply reply = Tally(*call, now).value_or(UnknownOutcome(*call, why));
      decisions.push_back(Decide(call, std::move(reply), now));
    }
  }
  for (Decision& decision : decisions) Finish(std::move(decision), now);
  Arm(next);
}

absl::Status QuorumLockBackend::Impl::UnknownOutcome(const Call& call,
                                                     const char* why) const {
  return absl::UnavailableError(absl::StrCat(
      why, ": of ", members_.size(), " members ", call.agreed, " agreed, ",
      call.refused, " refused and ", call.failed, " failed, a majority is ",
      majority_, call.failed > 0 ? "; first: " : "", call.error.message()));
}

void QuorumLockBackend::Impl::Close() {
  gate_.Close();
  decltype(waiting_) waiting;
  {
    const internal::MutexLock lock(&mu_);
    waiting.swap(waiting_);
  }
  for (const auto& [order, call] : waiting)
    std::move(call->done)(BackendDestroyedError());
}

// --- QuorumLockBackend -------------------------------------------------------

namespace {

absl::Status CheckMembers(const std::vector<LockBackend*>& members) {
  if (members.size() < kMembersMin) {
    return absl::InvalidArgumentError(
        absl::StrCat("members has ", members.size(), "; it must have at least ",
                     kMembersMin));
  }
  for (size_t i = 0; i < members.size(); ++i) {
    if (members[i] == nullptr) {
      return absl::InvalidArgumentError(
          absl::StrCat("members[", i, "] is nullptr"));
    }
    const auto first = std::find(members.begin(), members.end(), members[i]);
    const auto at = static_cast<size_t>(first - members.begin());
    if (at == i) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("members[", i, "] is the same backend as members[", at,
                     "]; members must be distinct"));
  }
  return absl::OkStatus();
}

// Returns the strictest limits of all members.
LockBackendTraits TraitsOf(const std::vector<LockBackend*>& members) {
  LockBackendTraits strictest = members.front()->Traits();
  for (const LockBackend* const member : members) {
    const LockBackendTraits traits = member->Traits();
    strictest.ttl_min = std::max(strictest.ttl_min, traits.ttl_min);
    strictest.ttl_max = std::min(strictest.ttl_max, traits.ttl_max);
    strictest.lock_name_max =
        std::min(strictest.lock_name_max, traits.lock_name_max);
  }
  strictest.fence = FenceStrength::kNone;
  strictest.fair = false;
  strictest.notifies = false;
  strictest.keeps_job_records = false;
  strictest.has_cheap_find_held = false;
  return strictest;
}

}  // namespace

absl::StatusOr<std::unique_ptr<QuorumLockBackend>> QuorumLockBackend::Create(
    Executor* executor, std::vector<LockBackend*> members) {
  if (executor == nullptr) {
    return absl::InvalidArgumentError("executor is nullptr");
  }
  absl::Status valid = CheckMembers(members);
  if (!valid.ok()) return valid;
  const LockBackendTraits traits = TraitsOf(members);
  if (traits.ttl_max < traits.ttl_min ||
      traits.ttl_max <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError(
        absl::StrCat("no ttl is valid for all members: one requires at "
                     "least ",
                     absl::FormatDuration(traits.ttl_min), ", one at most ",
                     absl::FormatDuration(traits.ttl_max)));
  }
  if (traits.lock_name_max == 0) {
    return absl::InvalidArgumentError(
        "a member accepts no lock names: its lock_name_max is 0");
  }
  // Avoids make_shared: weak pointers in callbacks would pin the memory.
  return std::unique_ptr<QuorumLockBackend>(new QuorumLockBackend(
      internal::MakeForkSafe<Impl>(executor, std::move(members), traits)));
}

QuorumLockBackend::QuorumLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

void internal::QuorumAccess::SetTokenSource(QuorumLockBackend& quorum,
                                            TokenSource source) {
  quorum.impl_->SetTokenSource(std::move(source));
}

QuorumLockBackend::~QuorumLockBackend() {
  ShutDownClients();
  if (impl_->IsForked()) return;
  if (impl_->is_connected()) AwaitLastReleases();
  impl_->Close();
}

LockBackendTraits QuorumLockBackend::Traits() const { return impl_->traits(); }

std::vector<std::string> QuorumLockBackend::SafetyWarnings() const {
  std::vector<std::string> all;
  for (const LockBackend* const member : impl_->members()) {
    const std::vector<std::string> warnings = member->SafetyWarnings();
    all.insert(all.end(), warnings.begin(), warnings.end());
  }
  return all;
}

void QuorumLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                MonotonicTime deadline, Done<Grant> done) {
  impl_->Start(Method::kAcquire, key, ttl, deadline, std::move(done));
}

void QuorumLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                              MonotonicTime deadline, Done<Grant> done) {
  impl_->Start(Method::kRenew, key, ttl, deadline, std::move(done));
}

// Reports true also if the lease had already ended.
void QuorumLockBackend::Release(const LeaseKey& key, MonotonicTime deadline,
                                Done<bool> done) {
  impl_->Start(Method::kRelease, key, impl_->traits().ttl_max, deadline,
               [done = std::move(done)](const Reply& released) mutable {
                 if (!released.ok()) return std::move(done)(released.status());
                 std::move(done)(true);
               });
}

TRIVET_NAMESPACE_END
}  // namespace trivet
