// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/lock/blocking_call.h"
#include "src/lock/lease_group.h"
#include "src/lock/lease_table.h"
#include "src/lock/lock_client_impl.h"
#include "src/lock/lock_queues.h"
#include "src/lock/recipient.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::LeaseGroup;
using internal::LeaseTable;
using internal::LockQueues;
using internal::Recipient;

namespace {

absl::Status MovedFrom() {
  return absl::FailedPreconditionError("a moved-from Lease holds nothing");
}

}  // namespace

// --- Session -----------------------------------------------------------------

template <typename Done>
Lease::Session::Callback Lease::Session::BindStatus(Done done,
                                                    absl::Status status,
                                                    Recipient recipient) {
  auto run = [done = std::move(done), status = std::move(status)]() mutable {
    std::move(done)(std::move(status));
  };
  return {std::move(run), recipient};
}

Lease::Session::Session(std::weak_ptr<LockClient::Impl> client,
                        const Executor* executor, Id session_id,
                        LeaseKey lease_key, LockClient::LockDone done,
                        Recipient recipient)
    : id(session_id),
      key(std::move(lease_key)),
      client_(std::move(client)),
      executor_(executor),
      acquired_(std::move(done)),
      recipient_(recipient) {}

// L8: a forked child holds nothing. Check this before locking a mutex, which
// another thread of the parent may have held during fork().
std::shared_ptr<LockClient::Impl> Lease::Session::OpenClient() const {
  auto client = client_.lock();
  if (client != nullptr && !client->IsOpen()) client.reset();
  return client;
}

absl::Status Lease::Session::WithLockName(const absl::Status& status) const {
  if (status.ok()) return status;
  return internal::WithContext("lock " + internal::Quoted(key.lock),
                               internal::Unmarked(status));
}

FencingToken Lease::Session::token() const {
  if (IsForked()) return FencingToken();  // Every gate refuses token 0.
  const internal::MutexLock lock(&mu_);
  return token_;
}

int Lease::Session::slot() const {
  if (IsForked()) return internal::kNoSlot;
  const internal::MutexLock lock(&mu_);
  return slot_;
}

// Reads the clock, because after a pause the machine may not have ticked yet.
absl::Status Lease::Session::CheckHeld() const {
  if (IsForked()) {
    return WithLockName(absl::FailedPreconditionError(
        "the lease belongs to the process that forked this one"));
  }
  MonotonicTime valid_until;
  {
    const internal::MutexLock lock(&mu_);
    if (!end_reason_.ok()) return WithLockName(end_reason_);
    valid_until = valid_until_;
  }
  if (executor_->Now() < valid_until) return absl::OkStatus();
  return WithLockName(absl::FailedPreconditionError("the lease ran out"));
}

absl::Duration Lease::Session::ValidFor() const {
  if (IsForked()) return absl::ZeroDuration();
  MonotonicTime valid_until;
  {
    const internal::MutexLock lock(&mu_);
    valid_until = valid_until_;
  }
  // After the lease has ended, the executor may no longer exist.
  if (valid_until == MonotonicTime::InfinitePast()) return absl::ZeroDuration();
  return std::max(valid_until - executor_->Now(), absl::ZeroDuration());
}

absl::Status Lease::Session::RenewalStatus() const {
  const auto client = OpenClient();
  if (client == nullptr) return absl::OkStatus();
  return internal::Unmarked(client->Inspect([this](const LockQueues& queues) {
    return queues.table().RenewalStatus(id);
  }));
}

void Lease::Session::OnLost(LostDone on_lost) {
  if (IsForked()) return;
  const auto client = client_.lock();
  absl::Status why;
  {
    const internal::MutexLock lock(&mu_);
    if (!lost_) {
      // The swap destroys the previous callback outside the mutex.
      if (end_reason_.ok()) std::swap(on_lost_, on_lost);
      return;
    }
    why = WithLockName(end_reason_);
  }
  if (client == nullptr) return;
  client->Dispatch(BindStatus(std::move(on_lost), std::move(why)));
}

void Lease::Session::Release(ReleaseDone done, Recipient recipient) {
  const bool has_callback = done != nullptr;
  if (IsForked()) {
    if (has_callback) std::move(done)(CheckHeld());
    return;
  }
  const auto client = OpenClient();
  bool finished;
  MonotonicTime kept_until;
  {
    const internal::MutexLock lock(&mu_);
    finished = finished_;
    kept_until = kept_until_;
    if (!finished) {
      released_ = true;
      valid_until_ = MonotonicTime::InfinitePast();
      end_reason_ = absl::FailedPreconditionError("the lease was released");
      if (has_callback && client != nullptr) {
        releases_.push_back({std::exchange(done, nullptr), recipient});
      }
    }
  }
  if (client == nullptr) {  // The client's Shutdown sends the release.
    if (has_callback) std::move(done)(ClosedError());
  } else if (!finished) {
    SendReleaseAt(kept_until, client->executor());
  } else if (has_callback) {
    client->Dispatch(BindStatus(std::move(done), absl::OkStatus(), recipient));
  }
}

void Lease::Session::SendReleaseAt(MonotonicTime time,
                                   Executor* executor) const {
  const auto send = [weak = client_, session = id] {
    if (const auto client = weak.lock()) {
      client->Enqueue(
          LeaseTable::SessionEvent{session, LeaseMachine::ReleaseRequested{}});
    }
  };
  if (time == MonotonicTime::InfinitePast()) return send();
  executor->PostAt(time, send);  // A user's slow callback must not delay it.
}

void Lease::Session::KeepForTimeLeft() {
  const internal::MutexLock lock(&mu_);
  kept_until_ = valid_until_;
}

absl::Status Lease::Session::BlockingRelease() {
  // Once the client is closed, its executor may have been destroyed too.
  if (!IsForked() && OpenClient() == nullptr) return ClosedError();
  return internal::BlockingCall<absl::Status>(
      executor_, [this](ReleaseDone done) {
        Release(std::move(done), Recipient::kBlockedThread);
      });
}

void Lease::Session::MarkDone(std::string failure, ReleaseDone done,
                              Recipient recipient) {
  const auto client = OpenClient();
  if (client == nullptr)
    return std::move(done)(IsForked() ? CheckHeld() : ClosedError());
  absl::Status ended;
  {
    const internal::MutexLock lock(&mu_);
    ended = end_reason_;
    if (ended.ok())
      markings_.push_back({std::exchange(done, nullptr), recipient});
  }
  if (!ended.ok())
    return client->Dispatch(
        BindStatus(std::move(done), WithLockName(ended), recipient));
  client->Enqueue(LeaseTable::GroupEvent{
      id, LeaseGroup::kWhole,
      LeaseGroup::MarkDoneRequested{std::move(failure)}});
}

absl::Status Lease::Session::BlockingMarkDone(const std::string& failure) {
  if (!IsForked() && OpenClient() == nullptr) return ClosedError();
  return internal::BlockingCall<absl::Status>(executor_, [&](ReleaseDone done) {
    MarkDone(failure, std::move(done), Recipient::kBlockedThread);
  });
}

void Lease::Session::CountAsLost(absl::Status why) {
  if (const auto client = OpenClient())
    client->Enqueue(LeaseTable::CountedAsLost{id, std::move(why)});
}

absl::Status Lease::Session::WaitStatus() const {
  const auto client = OpenClient();
  if (client == nullptr) return absl::OkStatus();
  return WithLockName(client->Inspect(
      [this](const LockQueues& queues) { return queues.WaitStatus(id); }));
}

void Lease::Session::Cancel() {
  if (IsForked()) return;
  if (const auto client = client_.lock()) {
    client->Enqueue(LeaseTable::SessionEvent{id, LeaseMachine::Cancelled{}});
  }
}

std::pair<LockClient::LockDone, Recipient> Lease::Session::TakeCaller() {
  const internal::MutexLock lock(&mu_);
  return {std::exchange(acquired_, nullptr), recipient_};
}

Lease::Session::Callback Lease::Session::Refuse(const absl::Status& error) {
  auto [done, recipient] = TakeCaller();
  if (done == nullptr) return {[] {}};
  return BindStatus(std::move(done), WithLockName(error), recipient);
}

void Lease::Session::PassCallerTo(Session* contender) {
  auto [done, recipient] = TakeCaller();
  const internal::MutexLock lock(&contender->mu_);
  TRIVET_INVARIANT(contender->acquired_ == nullptr, "Q1");
  contender->acquired_ = std::move(done);
  contender->recipient_ = recipient;
}

std::vector<Lease::Session::Callback> Lease::Session::Apply(
    const LeaseTable::Change& change) {
  std::vector<Callback> callbacks;
  LostDone unneeded;  // Destroyed after the mutex is unlocked.
  const internal::MutexLock lock(&mu_);
  switch (change.state) {
    case LeaseState::kAcquiring:
    case LeaseState::kWaiting:
      return callbacks;
    case LeaseState::kHeld:
      token_ = change.token;
      slot_ = change.slot;
      if (!released_) {
        valid_until_ = change.valid_until;
        end_reason_ = absl::OkStatus();
      }
      if (acquired_ != nullptr) {
        auto deliver = [self = shared_from_this(),
                        done = std::exchange(acquired_, nullptr)]() mutable {
          self->Deliver(std::move(done));
        };
        callbacks.push_back({std::move(deliver), recipient_});
      }
      break;
    case LeaseState::kReleasing:
      valid_until_ = MonotonicTime::InfinitePast();
      break;
    case LeaseState::kLost:
    case LeaseState::kReleased:
      finished_ = true;
      lost_ = change.state == LeaseState::kLost;
      valid_until_ = MonotonicTime::InfinitePast();
      if (lost_) end_reason_ = change.why;
      if (lost_ && on_lost_ != nullptr) {
        callbacks.push_back(
            BindStatus(std::move(on_lost_), WithLockName(change.why)));
      }
      for (auto& [done, recipient] : releases_) {
        // Releasing a lost lease succeeds.
        callbacks.push_back(BindStatus(
            std::move(done),
            lost_ ? absl::OkStatus() : WithLockName(change.why), recipient));
      }
      releases_.clear();
      for (auto& [done, recipient] : std::exchange(markings_, {})) {
        callbacks.push_back(
            BindStatus(std::move(done), WithLockName(end_reason_), recipient));
      }
      unneeded = std::exchange(on_lost_, nullptr);
      break;
  }
  if (acquired_ != nullptr) {
    callbacks.push_back(BindStatus(std::exchange(acquired_, nullptr),
                                   WithLockName(change.why), recipient_));
  }
  return callbacks;
}

std::vector<Lease::Session::Callback> Lease::Session::OnMarkedDone(
    const absl::Status& status) {
  std::vector<Callback> callbacks;
  const internal::MutexLock lock(&mu_);
  for (auto& [done, recipient] : std::exchange(markings_, {}))
    callbacks.push_back(
        BindStatus(std::move(done), WithLockName(status), recipient));
  return callbacks;
}

void Lease::Session::Deliver(LockClient::LockDone done) {
  if (OpenClient() == nullptr) return std::move(done)(ClosedError());
  std::move(done)(Lease(shared_from_this()));
}

void Lease::Session::Orphan() {
  LockClient::LockDone acquired;
  LostDone unneeded;
  std::vector<Pending> releases;
  {
    const internal::MutexLock lock(&mu_);
    finished_ = true;
    valid_until_ = MonotonicTime::InfinitePast();
    if (end_reason_.ok()) {
      end_reason_ =
          absl::FailedPreconditionError("the LockClient was destroyed");
    }
    std::swap(acquired, acquired_);
    std::swap(unneeded, on_lost_);
    releases.swap(markings_);
    for (Pending& release : std::exchange(releases_, {}))
      releases.push_back(std::move(release));
  }
  if (acquired != nullptr) std::move(acquired)(ClosedError());
  for (Pending& release : releases) std::move(release.done)(ClosedError());
}

absl::Status Lease::Session::ClosedError() const {
  return WithLockName(absl::CancelledError("the LockClient was destroyed"));
}

// --- Lease -------------------------------------------------------------------

Lease::Lease(std::shared_ptr<Session> session) : session_(std::move(session)) {}

Lease::Lease(Lease&&) noexcept = default;

Lease& Lease::operator=(Lease&& other) noexcept {
  std::swap(session_, other.session_);
  if (this != &other) Lease(std::move(other));  // Releases the previous lease.
  return *this;
}

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc ends the process.
Lease::~Lease() {
  if (session_ != nullptr) session_->Release(nullptr, Recipient::kCallback);
}

std::string_view Lease::lock_name() const {
  return session_ == nullptr ? std::string_view() : session_->key.lock;
}

FencingToken Lease::fencing_token() const {
  return session_ == nullptr ? FencingToken() : session_->token();
}

int Lease::slot() const {
  return session_ == nullptr ? internal::kNoSlot : session_->slot();
}

absl::Status Lease::CheckHeld() const {
  return session_ == nullptr ? MovedFrom() : session_->CheckHeld();
}

absl::Duration Lease::ValidFor() const {
  return session_ == nullptr ? absl::ZeroDuration() : session_->ValidFor();
}

absl::Status Lease::renewal_status() const {
  return session_ == nullptr ? absl::OkStatus() : session_->RenewalStatus();
}

void Lease::OnLost(absl::AnyInvocable<void(absl::Status) &&> on_lost) {
  if (session_ != nullptr) session_->OnLost(std::move(on_lost));
}

void Lease::CountAsLost(absl::Status why) {
  TRIVET_INVARIANT(!why.ok(), "REQUIRES: an error");
  if (session_ != nullptr) session_->CountAsLost(std::move(why));
}

void Lease::MarkDoneAsync(absl::AnyInvocable<void(absl::Status) &&> done) {
  if (session_ == nullptr) return std::move(done)(MovedFrom());
  session_->MarkDone("", std::move(done), Recipient::kCallback);
}

absl::Status Lease::MarkDone() {
  return session_ == nullptr ? MovedFrom() : session_->BlockingMarkDone("");
}

void Lease::MarkFailedAsync(std::string_view cause,
                            absl::AnyInvocable<void(absl::Status) &&> done) {
  if (session_ == nullptr) return std::move(done)(MovedFrom());
  session_->MarkDone(std::string(cause.empty() ? "error" : cause),
                     std::move(done), Recipient::kCallback);
}

absl::Status Lease::MarkFailed(std::string_view cause) {
  if (session_ == nullptr) return MovedFrom();
  return session_->BlockingMarkDone(
      std::string(cause.empty() ? "error" : cause));
}

void Lease::ReleaseAsync(absl::AnyInvocable<void(absl::Status) &&> done) {
  internal::LeaseAccess::Release(*this, std::move(done), Recipient::kCallback);
}

absl::Status Lease::Release() {
  return session_ == nullptr ? absl::OkStatus() : session_->BlockingRelease();
}

void internal::LeaseAccess::Release(
    const Lease& lease, absl::AnyInvocable<void(absl::Status) &&> done,
    Recipient recipient) {
  if (lease.session_ == nullptr) return std::move(done)(absl::OkStatus());
  lease.session_->Release(std::move(done), recipient);
}

void internal::LeaseAccess::KeepForTimeLeft(const Lease& lease) {
  lease.session_->KeepForTimeLeft();
}

TRIVET_NAMESPACE_END
}  // namespace trivet
