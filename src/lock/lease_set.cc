// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lease_set.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/wait.h"
#include "src/lock/lock_client_impl.h"  // IWYU pragma: keep
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
inline namespace v0_1 {

// Takes one lock after another. What it has is given back with it.
class LockAllCall : public std::enable_shared_from_this<LockAllCall> {
 public:
  static LockAllWaiting Start(LockClient* client,
                              std::vector<std::string> locks,
                              absl::Duration timeout, LockAllDone done);

  // One like it, that waits.
  static absl::StatusOr<LeaseSet> Run(LockClient* client,
                                      std::vector<std::string> locks,
                                      absl::Duration timeout);

  LockAllCall(LockClient* client, std::vector<std::string> locks,
              MonotonicTime deadline, LockAllDone done)
      : client_(*client),
        locks_(std::move(locks)),
        deadline_(deadline),
        done_(std::move(done)) {}

  // Ends the wait, with `why`.
  void Stop(absl::Status why);

 private:
  static absl::Status Check(const LockClient& client,
                            const std::vector<std::string>& locks,
                            absl::Duration timeout);
  void AskForNext();
  void On(absl::StatusOr<Lease> lease);
  absl::Status CheckSoFar() const;
  static absl::Status Lost(const absl::Status& why);

  LockClient& client_;
  const std::vector<std::string> locks_;
  const MonotonicTime deadline_;

  // Only the callback has these, one at a time.
  LockAllDone done_;
  std::vector<Lease> leases_;

  absl::Mutex mu_;
  size_t asked_ ABSL_GUARDED_BY(mu_) = 0;  // Which lock is asked for.
  LockClient::Waiting waiting_ ABSL_GUARDED_BY(mu_);
  absl::Status stopped_ ABSL_GUARDED_BY(mu_);  // Why; OK: it goes on.
};

absl::Status LockAllCall::Check(const LockClient& client,
                                const std::vector<std::string>& locks,
                                absl::Duration timeout) {
  absl::Status valid;
  if (locks.empty()) {
    valid.Update(absl::InvalidArgumentError("LockAll names no lock"));
  }
  for (const std::string& lock : locks) {
    valid.Update(client.impl_->CheckName(lock));
  }
  if (timeout < absl::ZeroDuration()) {
    valid.Update(absl::InvalidArgumentError("timeout is " +
                                            absl::FormatDuration(timeout) +
                                            ", must not be negative"));
  }
  return valid;
}

LockAllWaiting LockAllCall::Start(LockClient* client,
                                  std::vector<std::string> locks,
                                  absl::Duration timeout, LockAllDone done) {
  absl::Status valid = Check(*client, locks, timeout);
  if (!valid.ok()) {
    client->impl_->Refuse(
        std::move(valid),
        [done = std::move(done)](const absl::StatusOr<Lease>& why) mutable {
          std::move(done)(why.status());
        });
    return {};
  }
  std::sort(locks.begin(), locks.end());
  locks.erase(std::unique(locks.begin(), locks.end()), locks.end());
  const MonotonicTime deadline = client->impl_->executor()->Now() + timeout;
  // Not from make_shared: its leases hold weak pointers, which would pin it.
  const std::shared_ptr<LockAllCall> call(
      new LockAllCall(client, std::move(locks), deadline, std::move(done)));
  call->AskForNext();
  return LockAllWaiting(call);
}

absl::StatusOr<LeaseSet> LockAllCall::Run(LockClient* client,
                                          std::vector<std::string> locks,
                                          absl::Duration timeout) {
  return internal::BlockOn<absl::StatusOr<LeaseSet>>(
      client->impl_->executor(), [&](LockAllDone done) {
        Start(client, std::move(locks), timeout, std::move(done));
      });
}

void LockAllCall::AskForNext() {
  const size_t next = leases_.size();
  {
    const internal::MutexLock lock(&mu_);
    asked_ = next;
  }
  const absl::Duration left = std::max(
      deadline_ - client_.impl_->executor()->Now(), absl::ZeroDuration());
  LockClient::Waiting waiting = client_.LockAsync(
      locks_[next], left,
      [self = shared_from_this()](absl::StatusOr<Lease> lease) {
        self->On(std::move(lease));
      });
  {
    const internal::MutexLock lock(&mu_);
    if (asked_ != next) return;  // It has been answered already.
    waiting_ = waiting;
    if (stopped_.ok()) return;
  }
  waiting.Cancel();
}

void LockAllCall::On(absl::StatusOr<Lease> lease) {
  absl::Status status = lease.status();
  if (status.ok()) {
    leases_.push_back(*std::move(lease));
    leases_.back().OnLost([weak = weak_from_this()](const absl::Status& why) {
      if (const auto self = weak.lock()) self->Stop(Lost(why));
    });
    status = CheckSoFar();
  }
  {
    const internal::MutexLock lock(&mu_);
    if (!stopped_.ok()) status = stopped_;
  }
  if (!status.ok()) {
    leases_.clear();
    return std::exchange(done_, nullptr)(std::move(status));
  }
  if (leases_.size() < locks_.size()) return AskForNext();
  std::exchange(done_, nullptr)(LeaseSet(std::move(leases_)));
}

// After a pause a loss may not have been told yet.
absl::Status LockAllCall::CheckSoFar() const {
  for (const Lease& lease : leases_) {
    const absl::Status held = lease.CheckHeld();
    if (!held.ok()) return Lost(held);
  }
  return absl::OkStatus();
}

absl::Status LockAllCall::Lost(const absl::Status& why) {
  return absl::UnavailableError("lost while others were waited for: " +
                                std::string(why.message()));
}

void LockAllCall::Stop(absl::Status why) {
  LockClient::Waiting waiting;
  {
    const internal::MutexLock lock(&mu_);
    stopped_.Update(std::move(why));
    waiting = waiting_;
  }
  waiting.Cancel();
}

void LockAllWaiting::Cancel() {
  if (const auto call = call_.lock()) {
    call->Stop(absl::CancelledError("LockAll was cancelled"));
  }
}

LockAllWaiting LockAllAsync(LockClient* client, std::vector<std::string> locks,
                            absl::Duration timeout, LockAllDone done) {
  return LockAllCall::Start(client, std::move(locks), timeout, std::move(done));
}

absl::StatusOr<LeaseSet> LockAll(LockClient* client,
                                 std::vector<std::string> locks,
                                 absl::Duration timeout) {
  return LockAllCall::Run(client, std::move(locks), timeout);
}

// --- LeaseSet ----------------------------------------------------------------

FencingToken LeaseSet::fencing_token(std::string_view lock) const {
  const auto found = std::find_if(
      leases_.begin(), leases_.end(),
      [lock](const Lease& lease) { return lease.lock_name() == lock; });
  return found == leases_.end() ? FencingToken() : found->fencing_token();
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

// A callback that several may call, and only the last is heard, or the first.
struct Shared {
  absl::Mutex mu;
  size_t left ABSL_GUARDED_BY(mu) = 1;  // Of those that are not heard.
  absl::Status first_error ABSL_GUARDED_BY(mu);
  absl::AnyInvocable<void(absl::Status) &&> done ABSL_GUARDED_BY(mu);

  void Call(const absl::Status& status) {
    absl::AnyInvocable<void(absl::Status) &&> call;
    absl::Status told;
    {
      const internal::MutexLock lock(&mu);
      first_error.Update(status);
      if (left == 0) return;
      --left;
      if (left > 0) return;
      call = std::exchange(done, nullptr);
      told = first_error;
    }
    std::move(call)(std::move(told));
  }
};

}  // namespace

void LeaseSet::OnLost(absl::AnyInvocable<void(absl::Status) &&> on_lost) {
  const auto shared = std::make_shared<Shared>();
  {
    const internal::MutexLock lock(&shared->mu);
    shared->done = std::move(on_lost);
  }
  for (Lease& lease : leases_) {
    lease.OnLost([shared](const absl::Status& why) { shared->Call(why); });
  }
}

void LeaseSet::ReleaseAsync(absl::AnyInvocable<void(absl::Status) &&> done) {
  if (leases_.empty()) return std::move(done)(absl::OkStatus());
  const auto shared = std::make_shared<Shared>();
  {
    const internal::MutexLock lock(&shared->mu);
    shared->left = leases_.size();
    shared->done = std::move(done);
  }
  for (Lease& lease : leases_) {
    lease.ReleaseAsync(
        [shared](const absl::Status& status) { shared->Call(status); });
  }
}

// All at once; who asks again is answered after who asked before.
absl::Status LeaseSet::Release() {
  const auto first_error = std::make_shared<absl::Status>();
  ReleaseAsync(
      [first_error](absl::Status status) { *first_error = std::move(status); });
  for (Lease& lease : leases_) (void)lease.Release();
  return *first_error;
}

}  // namespace v0_1
}  // namespace trivet
