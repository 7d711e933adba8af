// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/quorum/quorum_lock_backend.h"

#include <algorithm>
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
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/random.h"
#include "src/lock/backend_checks.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {
namespace {

constexpr size_t kMembersMin = 3;

// Rounds are looked through for old ones when there are twice as many as were
// left the last time, and at least so many.
constexpr size_t kRoundsMin = 64;

using Grant = std::optional<LeaseGrant>;
using Reply = absl::StatusOr<Grant>;

enum class Method { kAcquire, kRenew, kRelease };

absl::Status Gone() {
  return absl::UnavailableError("the backend is being destroyed");
}

}  // namespace

// Every call is asked of all members, and decided by what they say:
//
//   Start -> Ask, member by member -> OnAnswer -> Judge -> Decide -> Finish
//                                     OnTimer -----------'
class QuorumLockBackend::Impl
    : public internal::ForkGuard,
      public std::enable_shared_from_this<QuorumLockBackend::Impl> {
 public:
  Impl(Executor* executor, std::vector<LockBackend*> members,
       const LockBackendTraits& traits)
      : executor_(executor),
        members_(std::move(members)),
        majority_(members_.size() / 2 + 1),
        traits_(traits) {}

  const LockBackendTraits& traits() const { return traits_; }
  const std::vector<LockBackend*>& members() const { return members_; }
  void Start(Method method, const LeaseKey& key, absl::Duration ttl,
             MonotonicTime deadline, Done<Grant> done);
  void Close();

 private:
  using Name = std::pair<std::string, std::string>;  // Lock and lease id.

  // One attempt at a lease, until it is released. Once it has ended nobody is
  // asked to grant it, and nothing that is answered counts as granted.
  struct Round {
    Name name;
    LeaseKey key;                    // As the members know it.
    absl::Duration ttl;              // The longest that was asked for.
    std::vector<size_t> unanswered;  // How many Acquires, by member.
    size_t undecided = 0;            // Calls,
    size_t acquires = 0;             // and how many of them are Acquires.
    // A majority's word stands until then.
    MonotonicTime until = MonotonicTime::InfinitePast();
    MonotonicTime forget_at = MonotonicTime::InfinitePast();
    bool ended = false;
  };
  using RoundPtr = std::shared_ptr<Round>;

  struct Call {
    Method method;
    RoundPtr round;
    absl::Duration ttl;
    MonotonicTime sent_at;
    MonotonicTime deadline;
    uint64_t number = 0;
    Done<Grant> done;  // Of whoever takes the call out of `waiting_`.
    bool decided = false;
    size_t agreed = 0;
    size_t refused = 0;
    size_t failed = 0;
    absl::Duration shortest = absl::InfiniteDuration();
    absl::Status error;  // The first.
  };
  using CallPtr = std::shared_ptr<Call>;

  // What a decision leaves to be done without the mutex.
  struct Decision {
    CallPtr call;
    Reply reply;
    std::vector<size_t> releases;  // Members.
  };

  bool Enter() { return !IsForked() && gate_.Enter(); }
  RoundPtr RoundOf(Method method, const LeaseKey& key, absl::Duration ttl,
                   MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ForgetOldRounds(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  CallPtr Admit(Method method, const LeaseKey& key, absl::Duration ttl,
                MonotonicTime deadline, Done<Grant>* done);
  void AskAll(const CallPtr& call);
  void Ask(const CallPtr& call, size_t member);
  void OnAnswer(const CallPtr& call, size_t member, const Reply& reply);
  std::optional<Reply> Judge(const Call& call, MonotonicTime now) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Decision Decide(const CallPtr& call, Reply reply, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Finish(Decision decision, MonotonicTime now);
  void ReleaseOn(const RoundPtr& round, size_t member, MonotonicTime now);
  void Arm(MonotonicTime when);
  void OnTimer(MonotonicTime when);
  absl::Status Unknown(const Call& call, const char* why) const;

  Executor* const executor_;
  const std::vector<LockBackend*> members_;
  const size_t majority_;
  const LockBackendTraits traits_;
  internal::CallGate gate_;

  absl::Mutex mu_;  // Also of what is in rounds and calls.
  std::map<Name, RoundPtr> rounds_ ABSL_GUARDED_BY(mu_);
  size_t rounds_max_ ABSL_GUARDED_BY(mu_) = kRoundsMin;
  std::map<std::pair<MonotonicTime, uint64_t>, CallPtr> waiting_
      ABSL_GUARDED_BY(mu_);  // By deadline and number.
  uint64_t last_call_ ABSL_GUARDED_BY(mu_) = 0;
  MonotonicTime armed_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
};

void QuorumLockBackend::Impl::Start(Method method, const LeaseKey& key,
                                    absl::Duration ttl, MonotonicTime deadline,
                                    Done<Grant> done) {
  if (IsForked()) return std::move(done)(CheckNotForked());
  absl::Status sound = internal::CheckLease(traits_, key, ttl);
  if (!sound.ok()) return std::move(done)(std::move(sound));
  const auto self = shared_from_this();  // `done` may destroy the backend.
  if (!gate_.Enter()) return std::move(done)(Gone());
  const CallPtr call = Admit(method, key, ttl, deadline, &done);
  if (call == nullptr) {
    std::move(done)(std::nullopt);
  } else {
    AskAll(call);
    bool decided;
    {
      const internal::MutexLock lock(&mu_);
      decided = call->decided;
    }
    if (!decided) Arm(deadline);
  }
  gate_.Leave();
}

// The call, with `done` in it. nullptr: there is nothing to ask for; there is
// no such lease.
QuorumLockBackend::Impl::CallPtr QuorumLockBackend::Impl::Admit(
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
  if (method == Method::kAcquire) ++round->acquires;
  if (method == Method::kRelease) {
    round->ended = true;
  } else {
    round->ttl = std::max(round->ttl, ttl);
    // Longer than members have it, so that a late release finds it.
    round->forget_at = std::max(round->forget_at, now + 2 * ttl);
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
  ForgetOldRounds(now);
  const auto round = std::make_shared<Round>();
  round->name = name;
  round->key = {key.lock, internal::UniqueId(), key.owner};
  round->ttl = ttl;
  round->unanswered.resize(members_.size());
  rounds_[name] = round;
  return round;
}

// Those of whoever never released them. Takes no longer, on average, than to
// add them took.
void QuorumLockBackend::Impl::ForgetOldRounds(MonotonicTime now) {
  if (rounds_.size() < rounds_max_) return;
  for (auto it = rounds_.begin(); it != rounds_.end();) {
    Round& round = *it->second;
    if (round.undecided > 0 || now < round.forget_at) {
      ++it;
      continue;
    }
    round.ended = true;
    it = rounds_.erase(it);
  }
  rounds_max_ = std::max(kRoundsMin, 2 * rounds_.size());
}

void QuorumLockBackend::Impl::AskAll(const CallPtr& call) {
  for (size_t member = 0; member < members_.size(); ++member) {
    if (!gate_.IsOpen()) return;
    if (call->method == Method::kAcquire) {
      const internal::MutexLock lock(&mu_);
      if (call->round->ended) return;  // Members answer inside the call.
      ++call->round->unanswered[member];
    }
    Ask(call, member);
  }
}

void QuorumLockBackend::Impl::Ask(const CallPtr& call, size_t member) {
  const LeaseKey& key = call->round->key;  // As long as anybody has the call.
  const auto answer = [weak = weak_from_this(), call,
                       member](const Reply& reply) {
    const auto self = weak.lock();
    if (self == nullptr || !self->Enter()) return;
    self->OnAnswer(call, member, reply);
    self->gate_.Leave();
  };
  switch (call->method) {
    case Method::kAcquire:
      return members_[member]->Acquire(key, call->ttl, call->deadline, answer);
    case Method::kRenew:
      return members_[member]->Renew(key, call->ttl, call->deadline, answer);
    case Method::kRelease:
      // Refused or not: it is not held there.
      return members_[member]->Release(
          key, call->deadline, [answer](const absl::StatusOr<bool>& released) {
            if (!released.ok()) return answer(released.status());
            answer(LeaseGrant{{}, absl::InfiniteDuration()});
          });
  }
}

void QuorumLockBackend::Impl::OnAnswer(const CallPtr& call, size_t member,
                                       const Reply& reply) {
  const MonotonicTime now = executor_->Now();
  bool too_late = false;
  std::optional<Decision> decision;
  {
    const internal::MutexLock lock(&mu_);
    if (!reply.ok()) {
      if (call->failed++ == 0) call->error = reply.status();
    } else if (const Grant& grant = *reply; !grant.has_value()) {
      ++call->refused;
    } else {
      ++call->agreed;
      call->shortest = std::min(call->shortest, grant->granted_ttl);
    }
    Round& round = *call->round;
    if (call->method == Method::kAcquire) {
      // A release that was sent before may have overtaken what is answered now.
      too_late = --round.unanswered[member] == 0 && round.ended;
    }
    if (!call->decided) {
      std::optional<Reply> verdict = Judge(*call, now);
      if (verdict.has_value()) {
        decision = Decide(call, *std::move(verdict), now);
      }
    }
  }
  if (too_late) ReleaseOn(call->round, member, now);
  if (decision.has_value()) Finish(*std::move(decision), now);
}

// What the members' answers come to; nullopt: that is open.
std::optional<Reply> QuorumLockBackend::Impl::Judge(const Call& call,
                                                    MonotonicTime now) const {
  const size_t refusals_max = members_.size() - majority_;
  if (call.method != Method::kRelease && call.round->ended) {
    return Reply(std::nullopt);  // It was released.
  }
  if (call.agreed >= majority_) {
    if (now >= call.sent_at + call.shortest) {
      return Unknown(call, "a majority granted too late");
    }
    return Reply(LeaseGrant{{}, call.shortest});
  }
  if (call.refused > refusals_max) return Reply(std::nullopt);
  if (call.refused + call.failed > refusals_max) {
    return Unknown(call, "no majority can agree any more");
  }
  return std::nullopt;
}

QuorumLockBackend::Impl::Decision QuorumLockBackend::Impl::Decide(
    const CallPtr& call, Reply reply, MonotonicTime now) {
  Decision decision{call, std::move(reply), {}};
  const Grant grant = decision.reply.value_or(std::nullopt);
  Round& round = *call->round;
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
  }
  if (call->method == Method::kRenew) return decision;
  --round.acquires;
  // Another Acquire may still be granted; and what was granted stands, whatever
  // came of a repeat.
  if (grant.has_value() || round.ended || round.acquires > 0 ||
      now < round.until) {
    return decision;
  }
  round.ended = true;
  for (size_t member = 0; member < members_.size(); ++member) {
    // The others once they have answered.
    if (round.unanswered[member] == 0) decision.releases.push_back(member);
  }
  return decision;
}

// Releases come first: whoever is told may ask again at once.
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
  }
  std::move(done)(std::move(decision.reply));
}

// Where it fails, the lease runs out by itself.
void QuorumLockBackend::Impl::ReleaseOn(const RoundPtr& round, size_t member,
                                        MonotonicTime now) {
  if (!gate_.IsOpen()) return;
  members_[member]->Release(round->key, now + round->ttl,
                            [round](const absl::StatusOr<bool>&) {});
}

// One chain of timers: a call that was decided in time leaves none behind.
void QuorumLockBackend::Impl::Arm(MonotonicTime when) {
  if (!gate_.IsOpen()) return;
  {
    const internal::MutexLock lock(&mu_);
    if (when >= armed_at_) return;
    armed_at_ = when;
  }
  executor_->PostAt(when, [weak = weak_from_this(), when] {
    const auto self = weak.lock();
    if (self == nullptr || !self->Enter()) return;
    self->OnTimer(when);
    self->gate_.Leave();
  });
}

void QuorumLockBackend::Impl::OnTimer(MonotonicTime when) {
  const MonotonicTime now = executor_->Now();
  std::vector<Decision> decisions;
  MonotonicTime next = MonotonicTime::InfiniteFuture();
  {
    const internal::MutexLock lock(&mu_);
    if (when == armed_at_) armed_at_ = MonotonicTime::InfiniteFuture();
    for (const auto& [turn, call] : waiting_) {
      if (turn.first > now) {
        next = turn.first;
        break;
      }
      if (call->decided) continue;  // Another thread is about to tell.
      Reply reply = Unknown(*call, "no majority agreed in time");
      if (call->method != Method::kRelease && call->round->ended) {
        reply = std::nullopt;
      }
      decisions.push_back(Decide(call, std::move(reply), now));
    }
  }
  for (Decision& decision : decisions) Finish(std::move(decision), now);
  Arm(next);
}

// The error of a call whose outcome is unknown.
absl::Status QuorumLockBackend::Impl::Unknown(const Call& call,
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
  for (const auto& [turn, call] : waiting) std::move(call->done)(Gone());
}

// --- QuorumLockBackend -------------------------------------------------------

namespace {

absl::Status CheckMembers(const std::vector<LockBackend*>& members) {
  if (members.size() < kMembersMin) {
    return absl::InvalidArgumentError(absl::StrCat(
        "members has ", members.size(), ", must have at least ", kMembersMin));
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
                     "]; each must be another"));
  }
  return absl::OkStatus();
}

// The strictest of the members'.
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
  return strictest;
}

}  // namespace

absl::StatusOr<std::unique_ptr<QuorumLockBackend>> QuorumLockBackend::Create(
    Executor* executor, std::vector<LockBackend*> members) {
  if (executor == nullptr) {
    return absl::InvalidArgumentError("executor is nullptr");
  }
  absl::Status sound = CheckMembers(members);
  if (!sound.ok()) return sound;
  const LockBackendTraits traits = TraitsOf(members);
  if (traits.ttl_max < traits.ttl_min ||
      traits.ttl_max <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no ttl that all members take: one takes at "
                     "least ",
                     absl::FormatDuration(traits.ttl_min), ", one at most ",
                     absl::FormatDuration(traits.ttl_max)));
  }
  if (traits.lock_name_max == 0) {
    return absl::InvalidArgumentError("a member takes no lock names at all");
  }
  // Not from make_shared: timers and members hold weak pointers.
  return std::unique_ptr<QuorumLockBackend>(new QuorumLockBackend(
      std::shared_ptr<Impl>(new Impl(executor, std::move(members), traits))));
}

QuorumLockBackend::QuorumLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

QuorumLockBackend::~QuorumLockBackend() {
  if (impl_->IsForked()) {
    internal::LeaveToParent(std::move(impl_));
  } else {
    impl_->Close();
  }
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

// Whether it was held or had ended already: it is not held.
void QuorumLockBackend::Release(const LeaseKey& key, MonotonicTime deadline,
                                Done<bool> done) {
  impl_->Start(Method::kRelease, key, impl_->traits().ttl_max, deadline,
               [done = std::move(done)](const Reply& released) mutable {
                 if (!released.ok()) return std::move(done)(released.status());
                 std::move(done)(true);
               });
}

}  // namespace v0_1
}  // namespace trivet
