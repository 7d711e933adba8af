// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/faulty_lock_backend.h"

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
#include "src/testing/faults/own_faults.h"
#include "src/testing/faults/pending_calls.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

FaultyLockBackend::FaultyLockBackend(SimHost* host, std::string name,
                                     LockBackend* backend)
    : LockBackendWrapper(backend),
      host_(host),
      executor_(host->executor()),
      name_(std::move(name)),
      pending_(std::make_shared<internal::PendingCalls>()) {}

FaultyLockBackend::~FaultyLockBackend() {
  pending_->AnswerAll(absl::UnavailableError("the lock backend is gone"));
}

LockBackendTraits FaultyLockBackend::Traits() const {
  return target()->Traits();
}

std::vector<std::string> FaultyLockBackend::SafetyWarnings() const {
  return target()->SafetyWarnings();
}

// Simulates one round trip. `send` calls the wrapped backend. It receives a
// copy of the key that outlives the request, and a callback for the result.
template <typename T, typename Send>
void FaultyLockBackend::Call(const LeaseKey& key, Done<T> done, Send send) {
  const auto request = std::make_shared<internal::LockRequest<T>>(
      internal::LockRequest<T>{key, std::nullopt});
  const uint64_t call = pending_->Add(request, std::move(done));
  if (!host_->PassCrashPoint()) return;  // The destructor completes the call.
  const FaultOptions& faults = host_->faults();
  const auto complete_after = [executor = executor_, pending = pending_, call](
                                  absl::Duration span,
                                  const absl::Status& status) {
    executor->PostAt(executor->Now() + span, [pending, call, status] {
      pending->Answer(call, status);
    });
  };
  complete_after(faults.call_timeout,
                 absl::UnavailableError("no answer from the lock backend"));
  // Draw all random numbers for every call, so that muting one fault does not
  // change the other faults.
  const bool request_lost =
      host_->Strikes("backend request loss", faults.request_loss, name_);
  const absl::Duration request_delay =
      internal::DrawDelay(host_, "backend request delay", name_);
  const absl::Duration reply_delay =
      internal::DrawDelay(host_, "backend reply delay", name_);
  const bool reply_lost =
      host_->Strikes("backend reply loss", faults.reply_loss, name_);
  if (request_lost) return;
  executor_->PostAt(
      executor_->Now() + request_delay,
      [request, send, complete_after, reply_delay, reply_lost]() mutable {
        send(request->key, [request, complete_after, reply_delay,
                            reply_lost](absl::StatusOr<T> result) {
          if (reply_lost) return;
          request->result = std::move(result);
          complete_after(reply_delay, absl::OkStatus());
        });
      });
}

// AcquireWithIntent arrives here too.
void FaultyLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                MonotonicTime deadline,
                                Done<std::optional<LeaseGrant>> done) {
  Call<std::optional<LeaseGrant>>(
      key, std::move(done),
      [backend = target(), ttl, deadline, intent = TakeIntent()](
          const LeaseKey& k, Done<std::optional<LeaseGrant>> reply) {
        if (intent.has_value()) {
          backend->AcquireWithIntent(k, ttl, *intent, deadline,
                                     std::move(reply));
        } else {
          backend->Acquire(k, ttl, deadline, std::move(reply));
        }
      });
}

// Simulates a lost lease by releasing it just before the renewal.
void FaultyLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                              MonotonicTime deadline,
                              Done<std::optional<LeaseGrant>> done) {
  const bool is_lost =
      host_->Strikes("backend lease lost", host_->faults().lease_lost, name_);
  Call<std::optional<LeaseGrant>>(
      key, std::move(done),
      [backend = target(), ttl, deadline, is_lost](
          const LeaseKey& k, Done<std::optional<LeaseGrant>> reply) {
        if (is_lost) {
          const auto key_copy = std::make_shared<LeaseKey>(k);
          backend->Release(*key_copy, MonotonicTime::InfiniteFuture(),
                           [key_copy](const absl::StatusOr<bool>&) {});
        }
        backend->Renew(k, ttl, deadline, std::move(reply));
      });
}

void FaultyLockBackend::Release(const LeaseKey& key, MonotonicTime deadline,
                                Done<bool> done) {
  Call<bool>(
      key, std::move(done),
      [backend = target(), deadline](const LeaseKey& k, Done<bool> reply) {
        backend->Release(k, deadline, std::move(reply));
      });
}

void FaultyLockBackend::Inspect(const LeaseKey& key, MonotonicTime deadline,
                                Done<std::optional<LeaseHolder>> done) {
  Call<std::optional<LeaseHolder>>(
      key, std::move(done),
      [backend = target(), deadline](const LeaseKey& k,
                                     Done<std::optional<LeaseHolder>> reply) {
        backend->Inspect(k, deadline, std::move(reply));
      });
}

void FaultyLockBackend::ListHeld(const std::string& prefix,
                                 MonotonicTime deadline,
                                 Done<std::vector<HeldLease>> done) {
  Call<std::vector<HeldLease>>(
      {prefix, "", ""}, std::move(done),
      [backend = target(), deadline](const LeaseKey& k,
                                     Done<std::vector<HeldLease>> reply) {
        backend->ListHeld(k.lock, deadline, std::move(reply));
      });
}

void FaultyLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                   MonotonicTime deadline, Done<bool> done) {
  Call<bool>(key, std::move(done),
             [backend = target(), token, deadline](const LeaseKey& k,
                                                   Done<bool> reply) {
               backend->BreakLease(k, token, deadline, std::move(reply));
             });
}

// The notification is only a hint, so it may be delayed or lost.
void FaultyLockBackend::AwaitRelease(const LeaseKey& key,
                                     absl::AnyInvocable<void() &&> done) {
  if (!host_->PassCrashPoint()) return;
  const absl::Duration delay =
      internal::DrawDelay(host_, "backend hint delay", name_);
  if (host_->Strikes("backend hint loss", host_->faults().request_loss,
                     name_)) {
    return;
  }
  // Copy the key: if a Release is lost, the caller may destroy its key while
  // the backend is still waiting.
  const auto key_copy = std::make_shared<LeaseKey>(key);
  target()->AwaitRelease(*key_copy, [key_copy, executor = executor_, delay,
                                     done = std::move(done)]() mutable {
    executor->PostAt(executor->Now() + delay, std::move(done));
  });
}

void FaultyLockBackend::FindHeld(const std::string& prefix, int count,
                                 MonotonicTime deadline,
                                 Done<std::vector<int>> done) {
  Call<std::vector<int>>({prefix, "", ""}, std::move(done),
                         [backend = target(), count, deadline](
                             const LeaseKey& k, Done<std::vector<int>> reply) {
                           backend->FindHeld(k.lock, count, deadline,
                                             std::move(reply));
                         });
}

void FaultyLockBackend::ReadClock(const LeaseKey& key, MonotonicTime deadline,
                                  Done<absl::Time> done) {
  Call<absl::Time>(key, std::move(done),
                   [backend = target(), deadline](const LeaseKey& k,
                                                  Done<absl::Time> reply) {
                     backend->ReadClock(k, deadline, std::move(reply));
                   });
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
