// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/lock_client.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/backoff.h"
#include "src/internal/crc32c.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/internal/random.h"
#include "src/internal/simulated_process.h"
#include "src/lock/backend_checks.h"
#include "src/lock/blocking_call.h"
#include "src/lock/client_log.h"
#include "src/lock/lease_group.h"
#include "src/lock/lease_table.h"
#include "src/lock/lock_client_impl.h"
#include "src/lock/lock_queues.h"
#include "src/lock/observation.h"
#include "src/lock/recipient.h"
#include "src/lock/running_work.h"
#include "src/lock/shared/shared_machine.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/process_log.h"
#include "trivet/internal/ending.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr size_t kOwnerMax = 512;

absl::Status ForkedClientError() {
  return absl::FailedPreconditionError(
      "this LockClient belongs to the process that forked this one; create a "
      "new one in the child");
}

}  // namespace

using internal::LeaseGroup;
using internal::LeaseTable;
using internal::LockQueues;
using internal::Recipient;

// --- Impl --------------------------------------------------------------------

// The `done` callback for the backend. It keeps the session, and thus the key,
// alive. If the backend destroys it uncalled, the request fails.
template <typename ReplyEvent>
class LockClient::Impl::Reply {
 public:
  using Result = decltype(ReplyEvent::reply);

  Reply(std::weak_ptr<Impl> impl, std::shared_ptr<Lease::Session> session,
        const LeaseTable::Request& request)
      : impl_(std::move(impl)),
        session_(std::move(session)),
        key_(request.target.key),
        part_(request.target.part),
        request_(request.request.id),
        sent_at_(request.sent_at) {}
  Reply(Reply&&) noexcept = default;
  Reply& operator=(Reply&&) = delete;
  // NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc ends the process.
  ~Reply() {
    if (session_ != nullptr) Complete(absl::UnavailableError("dropped"));
  }

  void operator()(Result result) && { Complete(std::move(result)); }

 private:
  void Complete(Result result) {
    const auto session = std::exchange(session_, nullptr);
    const auto impl = impl_.lock();
    if (impl == nullptr) return;
    if constexpr (std::is_same_v<ReplyEvent, LeaseMachine::Acquired>)
      impl->last_releases_->EndAcquire(key_ ? *key_ : session->key, result);
    impl->Deliver(session->id, part_, ReplyEvent{request_, std::move(result)},
                  sent_at_);
  }

  std::weak_ptr<Impl> impl_;
  std::shared_ptr<Lease::Session> session_;
  std::shared_ptr<const LeaseKey> key_;  // For a part of a group.
  const LeaseGroup::PartId part_;
  const uint64_t request_;
  const MonotonicTime sent_at_;
};

template <typename MachineEvent>
void LockClient::Impl::Deliver(Lease::Session::Id session,
                               LeaseGroup::PartId part, MachineEvent event,
                               MonotonicTime sent_at) {
  if constexpr (std::is_constructible_v<LeaseMachine::Event, MachineEvent>) {
    if (part == LeaseGroup::kWhole) {
      return Enqueue(
          LeaseTable::SessionEvent{session, std::move(event), sent_at});
    }
  }
  Enqueue(LeaseTable::GroupEvent{session, part, std::move(event), sent_at});
}

// The jitter seed is deterministic so that simulations are reproducible.
LockClient::Impl::Impl(Executor* executor, LockBackend* backend,
                       std::string owner, const LockClientOptions& options)
    : Pump(executor, LockQueues(options.lease, backend)),
      backend_(backend),
      observer_(options.observer),
      event_log_(options.event_log),
      is_simulated_(internal::Simulator::ProcessOf(executor) != nullptr),
      log_(options.event_log == nullptr
               ? nullptr
               : std::make_unique<internal::ClientLog>(options.event_log,
                                                       options.lease.ttl)),
      owner_(std::move(owner)),
      options_(options.lease),
      traits_(backend->Traits()),
      jitter_seed_(uint64_t{internal::Crc32c(owner_)} << 32) {
  if (log_ == nullptr) return;
  LogSlowCalls(log_->problems(),
               "this client's renewals, its timeouts and the news that a lease "
               "is lost");
}

absl::Status LockClient::Impl::CheckName(std::string_view lock) const {
  return internal::CheckSize("lock name", lock, 1, traits_.lock_name_max);
}

LockClient::Waiting LockClient::Impl::Start(absl::Status valid,
                                            std::string_view lock,
                                            absl::Duration timeout,
                                            MakeGroup make_group, LockDone done,
                                            Recipient recipient,
                                            bool is_observed) {
  valid.Update(CheckName(lock));
  if (timeout < absl::ZeroDuration()) {
    valid.Update(internal::InvalidValue(
        "timeout", absl::FormatDuration(timeout), "0 or more"));
  }
  if (cancels_waits_)
    valid = absl::CancelledError("the LockClient is shutting down");
  if (!IsOpen())
    valid = absl::CancelledError("the LockClient is being destroyed");
  if (IsForked()) valid = ForkedClientError();
  if (!valid.ok()) {
    Refuse(std::move(valid), std::move(done), recipient);
    return Waiting();
  }
  LeaseMachine::Started started{MonotonicTime::InfiniteFuture(),
                                /*wait=*/false};
  if (timeout > absl::ZeroDuration()) {
    started = {executor()->Now() + timeout, /*wait=*/true,
               /*finish_first_attempt=*/true};
  }
  return Waiting(
      Open(lock, started, make_group, std::move(done), recipient, is_observed));
}

LockClient::Waiting LockClient::Impl::StartLock(std::string_view lock,
                                                absl::Duration timeout,
                                                LockDone done,
                                                Recipient recipient) {
  const auto make_group =
      [this](const LeaseKey& key,
             uint64_t seed) -> std::unique_ptr<LeaseTable::Group> {
    if (!internal::IsSharedName(key.lock, traits_)) return nullptr;
    return std::make_unique<LeaseTable::Group>(internal::SharedMachine(
        key, internal::SharedMachine::kExclusive, traits_, options_, seed,
        &passed_callers_, &convoys_));
  };
  return Start(absl::OkStatus(), lock, timeout, make_group, std::move(done),
               recipient);
}

LockClient::Waiting LockClient::Impl::StartProbe(std::string_view lock,
                                                 LockDone done,
                                                 Recipient recipient) {
  const auto no_group = [](const LeaseKey&, uint64_t) { return nullptr; };
  return Start(absl::OkStatus(), lock, absl::ZeroDuration(), no_group,
               std::move(done), recipient, /*is_observed=*/false);
}

// A closed client's executor may no longer exist.
void LockClient::Impl::NoteRefusedProbe() {
  if (!IsOpen()) return;
  const MonotonicTime now = executor()->Now();
  const internal::MutexLock lock(&sessions_mu_);
  probe_refused_at_ = now;
}

MonotonicTime LockClient::Impl::probe_refused_at() {
  if (IsForked()) return MonotonicTime::InfinitePast();
  const internal::MutexLock lock(&sessions_mu_);
  return probe_refused_at_;
}

void LockClient::Impl::StartTry(std::string_view lock, TryLockDone done,
                                Recipient recipient) {
  auto convert = [done = std::move(done)](absl::StatusOr<Lease> lease) mutable {
    if (lease.ok())
      return std::move(done)(std::optional<Lease>(*std::move(lease)));
    if (absl::IsDeadlineExceeded(lease.status()))
      return std::move(done)(std::optional<Lease>());
    std::move(done)(lease.status());
  };
  StartLock(lock, absl::ZeroDuration(), std::move(convert), recipient);
}

std::shared_ptr<Lease::Session> LockClient::Impl::Open(
    std::string_view lock, LeaseMachine::Started started, MakeGroup make_group,
    LockDone done, Recipient recipient, bool is_observed) {
  const int64_t nanos =
      absl::ToInt64Nanoseconds(executor()->Now() - MonotonicTime());
  const auto self = std::static_pointer_cast<Impl>(shared_from_this());
  // L3: one lease id per acquisition.
  LeaseKey key{std::string(lock), internal::UniqueId(), owner_};
  std::shared_ptr<Lease::Session> session;
  {
    const internal::MutexLock guard(&sessions_mu_);
    session = std::make_shared<Lease::Session>(self, executor(),
                                               ++last_session_, std::move(key),
                                               std::move(done), recipient);
    sessions_.emplace(session->id, session);
  }
  const uint64_t seed = internal::SplitMix64::Mix(jitter_seed_ ^ session->id ^
                                                  static_cast<uint64_t>(nanos));
  Enqueue(LeaseTable::Opened{session->id, seed, started,
                             make_group(session->key, seed), session->key.lock,
                             is_observed});
  // CancelWaits may have run before this session was added.
  if (cancels_waits_) session->Cancel();
  return session;
}

void LockClient::Impl::CancelWaits() {
  cancels_waits_ = true;
  for (const auto& session : AllSessions()) session->Cancel();
}

void LockClient::Impl::Refuse(absl::Status status, LockDone done,
                              Recipient recipient) {
  if (!IsOpen()) return std::move(done)(std::move(status));
  auto run = [status = std::move(status), done = std::move(done)]() mutable {
    std::move(done)(std::move(status));
  };
  Dispatch({std::move(run), recipient});
}

void LockClient::Impl::Dispatch(Lease::Session::Callback callback) {
  if (callback.recipient == Recipient::kBlockedThread)
    return WakeCaller(std::move(callback.run));
  CallBack(std::move(callback.run));
}

void LockClient::Impl::Log(
    const std::vector<internal::Observation>& observations) {
  for (const internal::Observation& seen : observations) {
    if (!log_->IsNews(seen)) continue;
    CallBack([this, seen, session = Find(seen.session)] {
      const MonotonicTime now = executor()->Now();
      if (log_->Add(now, seen, session->key.lock) && IsOpen())
        log_->Update(now, std::nullopt, backend_->SafetyWarnings());
    });
  }
}

// A poll is scheduled only after a step, or while a problem is pending, so an
// idle client sets no timer.
void LockClient::Impl::PollProblemsSoon() {
  if (is_poll_due_ || is_poll_due_.exchange(true)) return;
  CallBackAfter(internal::kProblemPoll, [this] {
    is_poll_due_ = false;
    const auto retries = Inspect([](const LockQueues& queues) {
      return queues.table().StatusOfRetries();
    });
    log_->Update(executor()->Now(), retries, backend_->SafetyWarnings());
    if (log_->HasPending()) PollProblemsSoon();
  });
}

void LockClient::Impl::Perform(LockQueues::Effects& effects) {
  if (log_ != nullptr) Log(effects.observations);
  if (observer_ != nullptr) {
    for (const internal::Observation& seen : effects.observations) {
      CallBack([observer = observer_, seen, session = Find(seen.session)] {
        seen.ReportTo(observer, session->key.lock);
      });
    }
  }
  for (const auto& [session, status] : effects.marked_done) {
    for (auto& callback : Find(session)->OnMarkedDone(status)) {
      Dispatch(std::move(callback));
    }
  }
  for (const LockQueues::Answer& answer : effects.answers) {
    if (answer.error.ok()) {
      Find(answer.caller)->PassCallerTo(Find(answer.contender).get());
    } else {
      Dispatch(Find(answer.caller)->Refuse(answer.error));
    }
  }
  for (const LeaseTable::Change& change : effects.changes) {
    for (auto& callback : Find(change.session)->Apply(change)) {
      Dispatch(std::move(callback));
    }
  }
  for (const LeaseTable::Request& request : effects.requests) {
    if (!IsOpen()) return;
    Send(request);
  }
  for (const LeaseTable::SessionId id : effects.removed) {
    // `last` is destroyed after the mutex is unlocked.
    std::shared_ptr<Lease::Session> last;
    const internal::MutexLock lock(&sessions_mu_);
    const auto found = sessions_.find(id);
    last = std::move(found->second);
    sessions_.erase(found);
  }
  if (log_ != nullptr) PollProblemsSoon();
}

namespace {

const char* BackendMethodOf(LeaseGroup::Method method) {
  switch (method) {
    case LeaseGroup::Method::kInspect:
      return "LockBackend::Inspect";
    case LeaseGroup::Method::kFindHeld:
      return "LockBackend::FindHeld";
    case LeaseGroup::Method::kReadClock:
      return "LockBackend::ReadClock";
    case LeaseGroup::Method::kAcquire:  // AcquireWithIntent calls it too.
      return "LockBackend::Acquire";
    case LeaseGroup::Method::kRenew:
      return "LockBackend::Renew";
    case LeaseGroup::Method::kRelease:
      return "LockBackend::Release";
    case LeaseGroup::Method::kAwaitRelease:
      return "LockBackend::AwaitRelease";
  }
  return nullptr;
}

}  // namespace

void LockClient::Impl::Send(const LeaseTable::Request& request) {
  const auto self = std::static_pointer_cast<Impl>(shared_from_this());
  auto session = Find(request.session);
  const LeaseGroup::Target& target = request.target;
  const LeaseKey& key = target.key == nullptr ? session->key : *target.key;
  const absl::Duration ttl = target.key == nullptr ? options_.ttl : target.ttl;
  const MonotonicTime deadline = request.request.deadline;
  const auto timed = TimeCall(BackendMethodOf(request.request.method));
  switch (request.request.method) {
    case LeaseGroup::Method::kInspect:
      return backend_->Inspect(
          key, deadline,
          Reply<LeaseGroup::Inspected>(self, std::move(session), request));
    case LeaseGroup::Method::kFindHeld:
      return backend_->FindHeld(
          key.lock, target.count, deadline,
          Reply<LeaseGroup::Found>(self, std::move(session), request));
    case LeaseGroup::Method::kReadClock:
      return backend_->ReadClock(
          key, deadline,
          Reply<LeaseGroup::ClockRead>(self, std::move(session), request));
    case LeaseGroup::Method::kAcquire: {
      last_releases_->BeginAcquire();
      Reply<LeaseMachine::Acquired> reply(self, std::move(session), request);
      if (target.key != nullptr && !target.intent.has_value()) {
        backend_->Acquire(key, ttl, deadline, std::move(reply));
      } else {
        backend_->AcquireWithIntent(key, ttl,
                                    target.intent.value_or(request.intent),
                                    deadline, std::move(reply));
      }
      return AwaitLoss(key, request);
    }
    case LeaseGroup::Method::kRenew:
      backend_->Renew(
          key, ttl, deadline,
          Reply<LeaseMachine::Renewed>(self, std::move(session), request));
      return AwaitLoss(key, request);
    case LeaseGroup::Method::kRelease:
      return backend_->Release(
          key, deadline,
          Reply<LeaseMachine::Released>(self, std::move(session), request));
    case LeaseGroup::Method::kAwaitRelease:
      if (!traits_.notifies) return;  // L6: the retry timer polls.
      return backend_->AwaitRelease(
          key, [weak = std::weak_ptr<Impl>(self), session, target] {
            const auto impl = weak.lock();
            if (impl == nullptr) return;
            impl->Deliver(session->id, target.part, LeaseMachine::MaybeFreed{});
          });
  }
}

void LockClient::Impl::AwaitLoss(const LeaseKey& key,
                                 const LeaseTable::Request& request) {
  if (!traits_.reports_losses || !IsOpen()) return;
  const std::weak_ptr<Impl> weak =
      std::static_pointer_cast<Impl>(shared_from_this());
  backend_->AwaitLoss(key, [weak, session = request.session,
                            part = request.target.part](absl::Status why) {
    if (const auto impl = weak.lock())
      impl->Deliver(session, part, LeaseMachine::Revoked{std::move(why)});
  });
}

std::shared_ptr<Lease::Session> LockClient::Impl::Find(Lease::Session::Id id) {
  const internal::MutexLock lock(&sessions_mu_);
  const auto found = sessions_.find(id);
  TRIVET_INVARIANT(found != sessions_.end(),
                   "a session is removed only when finished");
  return found->second;
}

std::vector<std::shared_ptr<Lease::Session>> LockClient::Impl::AllSessions() {
  std::vector<std::shared_ptr<Lease::Session>> all;
  const internal::MutexLock lock(&sessions_mu_);
  all.reserve(sessions_.size());
  for (const auto& [id, session] : sessions_) all.push_back(session);
  return all;
}

// L4: sends a release for every session, without waiting. It bypasses the
// closed pump, which may have dropped the release of a destroyed or lost Lease.
void LockClient::Impl::Shutdown(LockBackend* backend) {
  if (has_shut_down_.exchange(true)) return;
  Close();
  if (log_ != nullptr) log_->Flush();
  if (observer_ != nullptr) {
    const auto last =
        Inspect([now = executor()->Now()](const LockQueues& queues) {
          return queues.FinalObservations(now);
        });
    for (const internal::Observation& seen : last) {
      seen.ReportTo(observer_, Find(seen.session)->key.lock);
    }
  }
  // A backend may serve the releases one after the other, so each gets more
  // time than the one before. After the ttl, a release is no longer needed.
  absl::Duration timeout;
  const auto release = [&](const std::shared_ptr<const LeaseKey>& key) {
    timeout = std::min(timeout, options_.ttl) + options_.request_timeout;
    last_releases_->Send(
        backend, key,
        backend == nullptr ? MonotonicTime() : executor()->Now() + timeout);
  };
  for (const auto& session : AllSessions()) {
    session->Orphan();
    release({session, &session->key});
  }
  for (const auto& key : Inspect([](const LockQueues& queues) {
         return queues.table().GroupKeys();
       })) {
    release(key);
  }
}

// Runs when the backend or the executor is destroyed before the client. It
// waits for the releases, because pending requests are about to fail.
void LockClient::Impl::ShutDownEarly(bool is_backend_usable) {
  if (IsForked() || has_shut_down_) return;
  Shutdown(is_backend_usable ? backend_ : nullptr);
  last_releases_->Await(options_.request_timeout);
  last_releases_->Warn(log_of_releases());
}

// A simulation gets no warnings about unconfirmed releases. A simulated process
// that has crashed still runs its destructors, and a simulation ends without
// waiting for any reply, so the warnings would be false alarms.
const EventLog* LockClient::Impl::log_of_releases() const {
  return is_simulated_ ? nullptr : event_log_;
}

// --- LockClient --------------------------------------------------------------

absl::StatusOr<std::unique_ptr<LockClient>> LockClient::Create(
    Executor* executor, LockBackend* backend, std::string owner,
    LockClientOptions options) {
  TRIVET_INVARIANT(executor != nullptr && backend != nullptr,
                   "REQUIRES: an executor and a backend");
  absl::Status valid = options.lease.Validate();
  const LockBackendTraits traits = backend->Traits();
  valid.Update(internal::CheckTtl("for this backend, LeaseOptions.ttl", traits,
                                  options.lease.ttl));
  valid.Update(internal::CheckSize("owner", owner, 1, kOwnerMax));
  if (!valid.ok()) return valid;
  if (traits.fence < options.require_fence) {
    return absl::FailedPreconditionError(
        "LockClientOptions.require_fence is \"" +
        std::string(ToString(options.require_fence)) +
        "\", but the backend's fence is \"" +
        std::string(ToString(traits.fence)) + "\"");
  }
  auto impl = internal::MakeForkSafe<Impl>(executor, backend, std::move(owner),
                                           options);
  impl->on_ending = std::make_shared<internal::Ending::Listener>(
      [weak = std::weak_ptr<Impl>(impl)](bool is_usable) {
        if (const auto self = weak.lock()) self->ShutDownEarly(is_usable);
      });
  backend->ending_.Add(impl->on_ending);
  if (internal::Ending* const ending = executor->ending())
    ending->Add(impl->on_ending);
  return std::unique_ptr<LockClient>(new LockClient(std::move(impl)));
}

LockClient::LockClient(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

LockClient::~LockClient() {
  if (impl_->IsForked() || impl_->has_shut_down()) return;
  // The listener makes the backend's destructor wait for this client's
  // releases. The pending releases keep the listener alive.
  const auto listener =
      impl_->last_releases().NewListener(impl_->options().request_timeout);
  for (LockBackend* layer = impl_->backend(); layer != nullptr;
       layer = layer->NextToAwaitReleases()) {
    layer->releases_.Add(listener);
  }
  // A late warning goes to the process's log, because the client's own log may
  // be destroyed as soon as this destructor returns.
  if (impl_->log_of_releases() != nullptr)
    impl_->last_releases().WarnLater(ProcessLog());
  impl_->Shutdown(impl_->backend());
}

LockCounters LockClient::Counters() const {
  if (impl_->IsForked()) return {};
  return impl_->Inspect(
      [](const LockQueues& queues) { return queues.table().counters(); });
}

void LockClient::Waiting::Cancel() {
  if (const auto session = session_.lock()) session->Cancel();
}

absl::Status LockClient::Waiting::status() const {
  const auto session = session_.lock();
  return session == nullptr ? absl::OkStatus() : session->WaitStatus();
}

void LockClient::CancelWaits() {
  if (!impl_->IsForked()) impl_->CancelWaits();
}

LockClient::Waiting LockClient::LockAsync(std::string_view lock,
                                          absl::Duration timeout,
                                          LockDone done) {
  return impl_->StartLock(lock, timeout, std::move(done), Recipient::kCallback);
}

absl::StatusOr<Lease> LockClient::Lock(std::string_view lock,
                                       absl::Duration timeout) {
  absl::Status may_wait = internal::RunningWork::CheckMayWait(
      this, lock, timeout, internal::RunningWork::Mode::kExclusive);
  if (!may_wait.ok()) return may_wait;
  return internal::RunningWork::Await<absl::StatusOr<Lease>>(
      impl_->executor(), [&](LockDone done) {
        return impl_->StartLock(lock, timeout, std::move(done),
                                Recipient::kBlockedThread);
      });
}

void LockClient::TryLockAsync(std::string_view lock, TryLockDone done) {
  impl_->StartTry(lock, std::move(done), Recipient::kCallback);
}

absl::StatusOr<std::optional<Lease>> LockClient::TryLock(
    std::string_view lock) {
  return internal::BlockingCall<absl::StatusOr<std::optional<Lease>>>(
      impl_->executor(), [&](TryLockDone done) {
        impl_->StartTry(lock, std::move(done), Recipient::kBlockedThread);
      });
}

TRIVET_NAMESPACE_END
}  // namespace trivet
