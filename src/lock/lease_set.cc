// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lease_set.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/mutex.h"
#include "src/lock/lock_client_impl.h"  // IWYU pragma: keep
#include "src/lock/recipient.h"
#include "src/lock/running_work.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::Recipient;

// Acquires the locks in the order of their names. Destroying it releases those
// acquired.
//
// Each *round* either waits for one lock, or probes several at once. If a probe
// is refused, the call releases the locks behind it, and waits for that lock.
// So it never waits while it holds a later lock.
class LockAllCall : public std::enable_shared_from_this<LockAllCall> {
 public:
  static LockAllWaiting Start(LockClient* client,
                              std::vector<std::string> locks,
                              absl::Duration timeout, LockAllDone done,
                              Recipient recipient);

  // The blocking form of Start.
  static absl::StatusOr<LeaseSet> Run(LockClient* client,
                                      std::vector<std::string> locks,
                                      absl::Duration timeout);

  LockAllCall(LockClient* client, std::vector<std::string> locks,
              MonotonicTime deadline, LockAllDone done, Recipient recipient)
      : client_(*client),
        locks_(std::move(locks)),
        deadline_(deadline),
        recipient_(recipient),
        done_(std::move(done)) {}

  // Ends the wait with the error `why`.
  void Stop(absl::Status why);

 private:
  static constexpr size_t kRoundMax = 64;
  // A refused probe wastes a round trip. So for a while after one, a call
  // probes again only once it has taken several locks one by one.
  static constexpr absl::Duration kContentionLasts = absl::Seconds(5);
  static constexpr size_t kStreakBeforeProbes = 8;

  static absl::Status Check(const LockClient& client,
                            const std::vector<std::string>& locks,
                            absl::Duration timeout);
  size_t SizeOfNextRound() const;
  void StartRound();
  void EndRound();
  absl::Status KeepAnswers();
  absl::Status CheckAcquired() const;
  static absl::Status Lost(const absl::Status& why);

  LockClient& client_;
  const std::vector<std::string> locks_;
  const MonotonicTime deadline_;
  const Recipient recipient_;

  // These need no mutex: only the client's serialized callbacks modify them.
  LockAllDone done_;
  std::vector<Lease> leases_;
  std::vector<absl::StatusOr<Lease>> answers_;  // Of the current round.
  std::atomic<size_t> unanswered_{0};
  size_t streak_ = 0;  // The locks taken since the last refused probe.

  internal::Mutex mu_;
  uint64_t round_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<LockClient::Waiting> waitings_ ABSL_GUARDED_BY(mu_);
  absl::Status stopped_ ABSL_GUARDED_BY(mu_);  // OK until Stop is called.
};

absl::Status LockAllCall::Check(const LockClient& client,
                                const std::vector<std::string>& locks,
                                absl::Duration timeout) {
  absl::Status valid;
  if (locks.empty()) {
    valid.Update(absl::InvalidArgumentError("LockAll needs at least one lock"));
  }
  for (const std::string& lock : locks) {
    valid.Update(client.impl_->CheckName(lock));
  }
  if (timeout < absl::ZeroDuration()) {
    valid.Update(internal::InvalidValue(
        "timeout", absl::FormatDuration(timeout), "0 or more"));
  }
  return valid;
}

LockAllWaiting LockAllCall::Start(LockClient* client,
                                  std::vector<std::string> locks,
                                  absl::Duration timeout, LockAllDone done,
                                  Recipient recipient) {
  absl::Status valid = Check(*client, locks, timeout);
  if (!valid.ok()) {
    client->impl_->Refuse(
        std::move(valid),
        [done = std::move(done)](const absl::StatusOr<Lease>& why) mutable {
          std::move(done)(why.status());
        },
        recipient);
    return {};
  }
  std::sort(locks.begin(), locks.end());
  locks.erase(std::unique(locks.begin(), locks.end()), locks.end());
  const MonotonicTime now = client->impl_->executor()->Now();
  // Avoids make_shared: weak pointers in the leases would pin the memory.
  const std::shared_ptr<LockAllCall> call(new LockAllCall(
      client, std::move(locks), now + timeout, std::move(done), recipient));
  if (now >= client->impl_->probe_refused_at() + kContentionLasts)
    call->streak_ = kRoundMax;
  call->StartRound();
  return LockAllWaiting(call);
}

absl::StatusOr<LeaseSet> LockAllCall::Run(LockClient* client,
                                          std::vector<std::string> locks,
                                          absl::Duration timeout) {
  for (const std::string& lock : locks) {
    absl::Status may_wait = internal::RunningWork::CheckMayWait(
        client, lock, timeout, internal::RunningWork::Mode::kExclusive);
    if (!may_wait.ok()) return may_wait;
  }
  return internal::RunningWork::Await<absl::StatusOr<LeaseSet>>(
      client->impl_->executor(), [&](LockAllDone done) {
        return Start(client, std::move(locks), timeout, std::move(done),
                     Recipient::kBlockedThread);
      });
}

// A lock that can be shared is not probed, because its writer holds up others.
size_t LockAllCall::SizeOfNextRound() const {
  if (streak_ < kStreakBeforeProbes) return 1;
  const size_t first = leases_.size();
  const size_t most = std::min({streak_, kRoundMax, locks_.size() - first});
  size_t size = 0;
  while (size < most && !internal::IsSharedName(locks_[first + size])) ++size;
  return std::max<size_t>(size, 1);
}

void LockAllCall::StartRound() {
  LockClient::Impl& client = *client_.impl_;
  const size_t first = leases_.size();
  const size_t size = SizeOfNextRound();
  const absl::Duration left =
      std::max(deadline_ - client.executor()->Now(), absl::ZeroDuration());
  answers_.resize(size);
  unanswered_ = size;
  uint64_t round = 0;
  {
    const internal::MutexLock lock(&mu_);
    round = ++round_;
    waitings_.clear();
  }
  const std::shared_ptr<LockAllCall> self = shared_from_this();
  for (size_t i = 0; i < size; ++i) {
    auto done = [self, i](absl::StatusOr<Lease> lease) {
      self->answers_[i] = std::move(lease);
      if (--self->unanswered_ == 0) self->EndRound();
    };
    const std::string& name = locks_[first + i];
    LockClient::Waiting waiting =
        size == 1 ? client.StartLock(name, left, std::move(done), recipient_)
                  : client.StartProbe(name, std::move(done), recipient_);
    {
      const internal::MutexLock lock(&mu_);
      if (round_ != round) return;  // The round has already ended.
      waitings_.push_back(waiting);
      if (stopped_.ok()) continue;
    }
    waiting.Cancel();
  }
}

// Keeps the leases up to the first failure, which it returns, and releases the
// leases behind that failure.
absl::Status LockAllCall::KeepAnswers() {
  for (absl::StatusOr<Lease>& lease : std::exchange(answers_, {})) {
    if (!lease.ok()) return lease.status();
    leases_.push_back(*std::move(lease));
    leases_.back().OnLost([weak = weak_from_this()](const absl::Status& why) {
      if (const auto self = weak.lock()) self->Stop(Lost(why));
    });
    ++streak_;
  }
  return absl::OkStatus();
}

void LockAllCall::EndRound() {
  const bool has_probed = answers_.size() > 1;
  absl::Status status = KeepAnswers();
  if (has_probed && !status.ok()) {
    // The next round asks for that lock alone, and reports any error.
    status = absl::OkStatus();
    streak_ = 0;
    client_.impl_->NoteRefusedProbe();
  }
  const bool has_all = leases_.size() == locks_.size();
  if (has_all) status = CheckAcquired();
  {
    const internal::MutexLock lock(&mu_);
    if (!stopped_.ok()) status = stopped_;
  }
  if (!status.ok()) {
    leases_.clear();
    return std::exchange(done_, nullptr)(std::move(status));
  }
  if (!has_all) return StartRound();
  std::exchange(done_, nullptr)(LeaseSet(std::move(leases_)));
}

// After a pause, a lease may have expired before its OnLost callback runs.
absl::Status LockAllCall::CheckAcquired() const {
  for (const Lease& lease : leases_) {
    const absl::Status held = lease.CheckHeld();
    if (!held.ok()) return Lost(held);
  }
  return absl::OkStatus();
}

absl::Status LockAllCall::Lost(const absl::Status& why) {
  return absl::UnavailableError("lost a lease while waiting for another: " +
                                std::string(why.message()));
}

void LockAllCall::Stop(absl::Status why) {
  std::vector<LockClient::Waiting> waitings;
  {
    const internal::MutexLock lock(&mu_);
    stopped_.Update(std::move(why));
    waitings = waitings_;
  }
  for (LockClient::Waiting& waiting : waitings) waiting.Cancel();
}

void LockAllWaiting::Cancel() {
  if (const auto call = call_.lock()) {
    call->Stop(absl::CancelledError("LockAll was cancelled"));
  }
}

LockAllWaiting LockAllAsync(LockClient* client, std::vector<std::string> locks,
                            absl::Duration timeout, LockAllDone done) {
  return LockAllCall::Start(client, std::move(locks), timeout, std::move(done),
                            Recipient::kCallback);
}

absl::StatusOr<LeaseSet> LockAll(LockClient* client,
                                 std::vector<std::string> locks,
                                 absl::Duration timeout) {
  return LockAllCall::Run(client, std::move(locks), timeout);
}

// --- LeaseSet ----------------------------------------------------------------

FencingToken LeaseSet::fencing_token(std::string_view lock) const {
  const auto found = std::partition_point(
      leases_.begin(), leases_.end(),
      [lock](const Lease& lease) { return lease.lock_name() < lock; });
  if (found == leases_.end() || found->lock_name() != lock) return {};
  return found->fencing_token();
}

absl::Status LeaseSet::CheckHeld() const {
  if (leases_.empty()) {
    return absl::FailedPreconditionError("a moved-from LeaseSet holds nothing");
  }
  for (const Lease& lease : leases_) {
    absl::Status held = lease.CheckHeld();
    if (!held.ok()) return held;
  }
  return absl::OkStatus();
}

absl::Duration LeaseSet::ValidFor() const {
  if (leases_.empty()) return absl::ZeroDuration();
  absl::Duration shortest = absl::InfiniteDuration();
  for (const Lease& lease : leases_) {
    shortest = std::min(shortest, lease.ValidFor());
  }
  return shortest;
}

namespace {

// Calls `done` once Call has run `left` times, and passes it the first error,
// if any. Further calls are ignored.
struct CountdownCallback {
  internal::Mutex mu;
  size_t left ABSL_GUARDED_BY(mu) = 1;
  absl::Status first_error ABSL_GUARDED_BY(mu);
  absl::AnyInvocable<void(absl::Status) &&> done ABSL_GUARDED_BY(mu);

  void Call(const absl::Status& status) {
    absl::AnyInvocable<void(absl::Status) &&> call;
    absl::Status result;
    {
      const internal::MutexLock lock(&mu);
      first_error.Update(status);
      if (left == 0) return;
      --left;
      if (left > 0) return;
      call = std::exchange(done, nullptr);
      result = first_error;
    }
    std::move(call)(std::move(result));
  }
};

void ReleaseAll(const std::vector<Lease>& leases,
                absl::AnyInvocable<void(absl::Status) &&> done,
                Recipient recipient) {
  if (leases.empty()) return std::move(done)(absl::OkStatus());
  const auto countdown = std::make_shared<CountdownCallback>();
  {
    const internal::MutexLock lock(&countdown->mu);
    countdown->left = leases.size();
    countdown->done = std::move(done);
  }
  for (const Lease& lease : leases) {
    internal::LeaseAccess::Release(
        lease,
        [countdown](const absl::Status& status) { countdown->Call(status); },
        recipient);
  }
}

}  // namespace

void LeaseSet::OnLost(absl::AnyInvocable<void(absl::Status) &&> on_lost) {
  const auto countdown = std::make_shared<CountdownCallback>();
  {
    const internal::MutexLock lock(&countdown->mu);
    countdown->done = std::move(on_lost);
  }
  for (Lease& lease : leases_) {
    lease.OnLost(
        [countdown](const absl::Status& why) { countdown->Call(why); });
  }
}

void LeaseSet::ReleaseAsync(absl::AnyInvocable<void(absl::Status) &&> done) {
  ReleaseAll(leases_, std::move(done), Recipient::kCallback);
}

// Releases in parallel. A lease's release callbacks run in order, so the
// callback of ReleaseAll has run when the last blocking Release returns.
absl::Status LeaseSet::Release() {
  const auto first_error = std::make_shared<absl::Status>();
  ReleaseAll(
      leases_,
      [first_error](absl::Status status) { *first_error = std::move(status); },
      Recipient::kBlockedThread);
  for (Lease& lease : leases_) (void)lease.Release();
  return *first_error;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
