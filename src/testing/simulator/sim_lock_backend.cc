// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/sim_lock_backend.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/faults/pending_calls.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

SimLockBackend::SimLockBackend(SimHost* host, std::string service,
                               LockBackend* backend)
    : host_(host),
      service_(std::move(service)),
      backend_(backend),
      pending_(std::make_shared<internal::PendingCalls>()) {}

SimLockBackend::~SimLockBackend() {
  pending_->AnswerAll(absl::UnavailableError("the lock backend is gone"));
}

LockBackendTraits SimLockBackend::Traits() const { return backend_->Traits(); }

// `invoke` calls the real backend with a key and a result callback. `request`
// keeps the key alive while that backend uses it.
template <typename T, typename Invoke>
void SimLockBackend::Call(const LeaseKey& key, Done<T> done, Invoke invoke) {
  const auto request = std::make_shared<internal::LockRequest<T>>(
      internal::LockRequest<T>{key, std::nullopt});
  const uint64_t call = pending_->Add(request, std::move(done));
  host_->Call(
      service_,
      [request, invoke](SimHost::Reply reply) mutable {
        invoke(request->key, [request, reply = std::move(reply)](
                                 absl::StatusOr<T> result) mutable {
          request->result = std::move(result);
          std::move(reply)();
        });
      },
      [weak = std::weak_ptr<internal::PendingCalls>(pending_),
       call](absl::Status status) {
        if (const auto pending = weak.lock()) {
          pending->Answer(call, std::move(status));
        }
      });
}

// Deadlines are not forwarded, because the server has a different clock.
constexpr MonotonicTime kNoDeadline = MonotonicTime::InfiniteFuture();

void SimLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                             MonotonicTime,
                             Done<std::optional<LeaseGrant>> done) {
  Call<std::optional<LeaseGrant>>(
      key, std::move(done),
      [backend = backend_, ttl](const LeaseKey& k, auto answer) {
        backend->Acquire(k, ttl, kNoDeadline, std::move(answer));
      });
}

void SimLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                           MonotonicTime,
                           Done<std::optional<LeaseGrant>> done) {
  Call<std::optional<LeaseGrant>>(
      key, std::move(done),
      [backend = backend_, ttl](const LeaseKey& k, auto answer) {
        backend->Renew(k, ttl, kNoDeadline, std::move(answer));
      });
}

void SimLockBackend::Release(const LeaseKey& key, MonotonicTime,
                             Done<bool> done) {
  Call<bool>(key, std::move(done),
             [backend = backend_](const LeaseKey& k, auto answer) {
               backend->Release(k, kNoDeadline, std::move(answer));
             });
}

void SimLockBackend::ListHeld(const std::string& prefix, MonotonicTime,
                              Done<std::vector<HeldLease>> done) {
  Call<std::vector<HeldLease>>(
      {prefix, "", ""}, std::move(done),
      [backend = backend_](const LeaseKey& k,
                           Done<std::vector<HeldLease>> reply) {
        backend->ListHeld(k.lock, kNoDeadline, std::move(reply));
      });
}

void SimLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                MonotonicTime, Done<bool> done) {
  Call<bool>(key, std::move(done),
             [backend = backend_, token](const LeaseKey& k, Done<bool> reply) {
               backend->BreakLease(k, token, kNoDeadline, std::move(reply));
             });
}

void SimLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                             Done<std::optional<LeaseHolder>> done) {
  Call<std::optional<LeaseHolder>>(
      key, std::move(done),
      [backend = backend_](const LeaseKey& k, auto answer) {
        backend->Inspect(k, kNoDeadline, std::move(answer));
      });
}

// No timeout: a long wait is normal, and a release hint may be lost.
void SimLockBackend::AwaitRelease(const LeaseKey& key,
                                  absl::AnyInvocable<void() &&> done) {
  const uint64_t call = pending_->Add(
      [done = std::move(done)](const absl::Status& status) mutable {
        if (status.ok()) std::move(done)();
      });
  host_->Call(
      service_,
      [backend = backend_,
       kept = std::make_shared<LeaseKey>(key)](SimHost::Reply reply) {
        backend->AwaitRelease(
            *kept,
            [kept, reply = std::move(reply)]() mutable { std::move(reply)(); });
      },
      [weak = std::weak_ptr<internal::PendingCalls>(pending_),
       call](absl::Status status) {
        if (const auto pending = weak.lock()) {
          pending->Answer(call, std::move(status));
        }
      },
      absl::InfiniteDuration());
}

void SimLockBackend::FindHeld(const std::string& prefix, int count,
                              MonotonicTime, Done<std::vector<int>> done) {
  Call<std::vector<int>>({prefix, "", ""}, std::move(done),
                         [backend = backend_, count](
                             const LeaseKey& k, Done<std::vector<int>> reply) {
                           backend->FindHeld(k.lock, count, kNoDeadline,
                                             std::move(reply));
                         });
}

void SimLockBackend::ReadClock(const LeaseKey& key, MonotonicTime,
                               Done<absl::Time> done) {
  Call<absl::Time>(
      key, std::move(done),
      [backend = backend_](const LeaseKey& k, Done<absl::Time> reply) {
        backend->ReadClock(k, kNoDeadline, std::move(reply));
      });
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
