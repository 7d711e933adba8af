// SPDX-License-Identifier: Apache-2.0
//
// LockTrial: shared helpers for the promises of LockBackendSuite.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_LOCK_TRIAL_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_LOCK_TRIAL_H_

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/conformance/trial.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/lock_backend_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Offers blocking versions of a backend's calls. The Trial fails if a call
// never completes.
//
// In real time, the machine may stall long enough for a lease to expire. The
// trial therefore times each step, so that the suite can excuse a returned
// finding that a stall may have caused. A failed Expect is never excused.
class LockTrial : public Trial {
 public:
  using Grant = absl::StatusOr<std::optional<LeaseGrant>>;
  static constexpr char kOwner[] = "owner";

  template <typename T>
  struct Request : TrialCall<absl::StatusOr<T>> {
    LeaseKey key;  // It must stay valid until the callback runs.
  };

  explicit LockTrial(testing::LockBackendSubject* subject)
      : Trial(subject->pace()),
        subject_(subject),
        ttl_(ClampTtl(subject->ttl())),
        checked_at_(subject->Now()),
        began_at_(checked_at_) {}

  // Clamps `ttl` to the backend's limits.
  absl::Duration ClampTtl(absl::Duration ttl) const {
    const LockBackendTraits traits = subject_->backend()->Traits();
    return std::clamp(ttl, traits.ttl_min,
                      std::max(traits.ttl_min, traits.ttl_max));
  }

  template <typename T>
  using Pending = std::shared_ptr<Request<T>>;

  Pending<std::optional<LeaseGrant>> StartAcquire(
      const std::string& lock, const std::string& id, absl::Duration ttl,
      LockBackend* through = nullptr) {
    auto request = New<std::optional<LeaseGrant>>(lock, id);
    RecordStall(absl::ZeroDuration());
    sent_at_ = subject_->Now();
    if (through == nullptr) through = &backend();
    through->Acquire(request->key, ClampTtl(ttl), Deadline(),
                     CallbackOf(request, "Acquire"));
    return request;
  }
  Pending<std::optional<LeaseGrant>> StartRenew(const std::string& lock,
                                                const std::string& id,
                                                absl::Duration ttl) {
    auto request = New<std::optional<LeaseGrant>>(lock, id);
    RecordStall(absl::ZeroDuration());
    sent_at_ = subject_->Now();
    backend().Renew(request->key, ClampTtl(ttl), Deadline(),
                    CallbackOf(request, "Renew"));
    return request;
  }
  Pending<bool> StartRelease(const std::string& lock, const std::string& id,
                             LockBackend* through = nullptr) {
    auto request = New<bool>(lock, id);
    if (through == nullptr) through = &backend();
    through->Release(request->key, Deadline(), CallbackOf(request, "Release"));
    return request;
  }
  template <typename T>
  absl::StatusOr<T> Wait(const Pending<T>& request) {
    absl::StatusOr<T> result =
        ResultOf(*request, {absl::DeadlineExceededError("no answer")});
    RecordStall(absl::ZeroDuration());
    return result;
  }

  void Pass(absl::Duration span) {
    pace().Pass(span);
    RecordStall(span);
  }

  // Returns false if the subject cannot restart. The time that the restart
  // takes does not count as a stall.
  bool Restart() {
    const bool restarted = subject_->Restart();
    checked_at_ = subject_->Now();
    return restarted;
  }
  bool CutPower() {
    const bool restarted = subject_->RestartWithoutUnsyncedWrites();
    checked_at_ = subject_->Now();
    return restarted;
  }

  Grant Acquire(const std::string& lock, const std::string& id) {
    return Wait(StartAcquire(lock, id, ttl_));
  }
  Grant Acquire(const std::string& lock, const std::string& id,
                absl::Duration ttl) {
    return Wait(StartAcquire(lock, id, ttl));
  }
  Grant Renew(const std::string& lock, const std::string& id) {
    return Wait(StartRenew(lock, id, ttl_));
  }
  Grant Renew(const std::string& lock, const std::string& id,
              absl::Duration ttl) {
    return Wait(StartRenew(lock, id, ttl));
  }
  absl::StatusOr<bool> Release(const std::string& lock, const std::string& id) {
    return Wait(StartRelease(lock, id));
  }

  absl::StatusOr<std::optional<LeaseHolder>> Inspect(const std::string& lock) {
    auto request = New<std::optional<LeaseHolder>>(lock, "");
    backend().Inspect(request->key, Deadline(), CallbackOf(request, "Inspect"));
    return Wait(request);
  }

  absl::StatusOr<std::vector<HeldLease>> ListHeld(const std::string& prefix) {
    auto request = New<std::vector<HeldLease>>(prefix, "");
    backend().ListHeld(prefix, Deadline(), CallbackOf(request, "ListHeld"));
    return Wait(request);
  }

  absl::StatusOr<std::vector<int>> FindHeld(const std::string& prefix,
                                            int count) {
    auto request = New<std::vector<int>>(prefix, "");
    backend().FindHeld(request->key.lock, count, Deadline(),
                       CallbackOf(request, "FindHeld"));
    return Wait(request);
  }

  absl::StatusOr<absl::Time> ReadClock(const std::string& lock) {
    auto request = New<absl::Time>(lock, "");
    backend().ReadClock(request->key, Deadline(),
                        CallbackOf(request, "ReadClock"));
    return Wait(request);
  }

  absl::StatusOr<bool> Break(const std::string& lock, FencingToken token) {
    auto request = New<bool>(lock, "");
    backend().BreakLease(request->key, token, Deadline(),
                         CallbackOf(request, "BreakLease"));
    return Wait(request);
  }

  // Makes one attempt and returns whether the lock was granted.
  bool TryAcquire(const std::string& lock, const std::string& id) {
    const Grant grant = Acquire(lock, id);
    return grant.ok() && grant->has_value();
  }

  // Retries until `end` and returns whether the lock was granted before then.
  bool AcquiresBefore(const std::string& lock, const std::string& id,
                      MonotonicTime end) {
    while (ok() && subject_->Now() < end) {
      const Grant grant = Acquire(lock, id);
      if (grant.ok() && grant->has_value()) return subject_->Now() < end;
      Pass(ttl_ / 100);
    }
    return false;
  }

  // Retries for up to `limit`.
  std::optional<LeaseGrant> AcquireWithin(
      const std::string& lock, const std::string& id, absl::Duration limit,
      std::optional<absl::Duration> ttl = std::nullopt) {
    const MonotonicTime end = subject_->Now() + limit;
    while (ok()) {
      const Grant grant = Acquire(lock, id, ttl.value_or(ttl_));
      if (grant.ok() && grant->has_value()) return *grant;
      if (subject_->Now() >= end) break;
      Pass(ttl_ / 100);
    }
    return std::nullopt;
  }

  // Calls AwaitRelease and returns a counter of its notifications.
  std::shared_ptr<int> WatchRelease(const std::string& lock,
                                    const std::string& id) {
    const auto count = std::make_shared<int>(0);
    const auto request = New<bool>(lock, id);
    backend().AwaitRelease(request->key, [count, request, pace = pace()] {
      pace.Update([&] { ++*count; });
    });
    Pass(ttl_ / 20);
    return count;
  }

  int NotificationCount(const std::shared_ptr<int>& notifications) const {
    int count = 0;
    pace().Update([&] { count = *notifications; });
    return count;
  }

  LockBackend& backend() { return *subject_->backend(); }
  testing::LockBackendSubject& subject() { return *subject_; }
  absl::Duration ttl() const { return ttl_; }

  // Long enough for any backend to notice that a silent holder is gone.
  absl::Duration ExpiryTimeout() const { return 5 * ttl_; }
  // The earliest time at which the most recently requested lease may expire.
  // Allows for a backend clock that runs 2% fast.
  MonotonicTime EarliestExpiry() const { return sent_at_ + ttl_ - ttl_ / 50; }

  // Returns the longest stall, if it was long enough to make a result
  // unreliable.
  std::optional<absl::Duration> ExcessiveStall() const {
    if (pace().is_virtual() || max_stall_ <= ttl_ / 10 ||
        subject_->Now() - began_at_ < ttl_ / 2)
      return std::nullopt;
    return max_stall_;
  }

  // Forgets the stalls so far, because they cannot explain a later finding.
  void BeginAnew() {
    began_at_ = checked_at_ = subject_->Now();
    max_stall_ = absl::ZeroDuration();
  }

  // These two change all later requests.
  void UseOwner(std::string owner) { owner_ = std::move(owner); }
  void UseNoDeadline() { timeout_ = absl::InfiniteDuration(); }

  template <typename T>
  Pending<T> New(const std::string& lock, const std::string& id) const {
    constexpr size_t kUsualIdSize = 32;
    auto request = std::make_shared<Request<T>>();
    request->key = {lock, id, owner_};
    // Pad the id, so that it is as long as a real id and differs from the other
    // ids only at its end.
    if (!id.empty() && id.size() < kUsualIdSize)
      request->key.lease_id.insert(0, kUsualIdSize - id.size(), '0');
    return request;
  }

 private:
  // Call after a step that should have taken `span`.
  void RecordStall(absl::Duration span) {
    const MonotonicTime now = subject_->Now();
    max_stall_ = std::max(max_stall_, now - checked_at_ - span);
    checked_at_ = now;
  }
  MonotonicTime Deadline() const { return subject_->Now() + timeout_; }

  testing::LockBackendSubject* const subject_;
  const absl::Duration ttl_;
  std::string owner_ = kOwner;
  absl::Duration timeout_ = absl::Minutes(1);
  MonotonicTime sent_at_;     // Time of the latest Acquire or Renew.
  MonotonicTime checked_at_;  // Time of the latest RecordStall.
  MonotonicTime began_at_;
  absl::Duration max_stall_;  // The longest stall so far.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_LOCK_TRIAL_H_
