// SPDX-License-Identifier: Apache-2.0
//
// Locks and HeldLock. A StopState tells the work when to stop: when the lease
// is lost or about to expire, or when the Locks shut down.

#include "trivet/parts/locks/locks.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/call_gate.h"
#include "src/internal/default_log.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/lock/client_access.h"
#include "src/lock/last_releases.h"
#include "src/lock/recipient.h"
#include "src/lock/running_work.h"
#include "src/parts/locks/borrowed_locks.h"
#include "src/parts/locks/holder.h"
#include "src/parts/locks/shutdown.h"
#include "src/parts/locks/stop_listener.h"
#include "src/parts/locks/stop_state.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::RunningWork;

absl::Status StoppedError(const Lease& lease, internal::StopState& stop) {
  const absl::Status renewal = lease.renewal_status();
  const bool ran_out = stop.ran_out();
  const std::string why =
      absl::StrCat("lock ", internal::Quoted(lease.lock_name()),
                   ": the work was asked to stop, because ",
                   ran_out ? "the lease was not renewed in time"
                           : "its Locks or LockedWorker is shutting down, or "
                             "the work around it must stop",
                   renewal.ok() ? "" : ": ", renewal.message());
  return absl::AbortedError(
      ran_out && !renewal.ok()
          ? internal::WithRunbook(internal::runbook::kLockStoreDown, why)
          : why);
}

}  // namespace

bool HeldLock::StopRequested() const { return stop_.Poll(); }

bool HeldLock::SleepFor(absl::Duration duration) const {
  return !stop_.WaitFor(duration);
}

void HeldLock::OnStop(absl::AnyInvocable<void() &&> callback) const {
  stop_.OnStop(std::move(callback));
}

absl::Status HeldLock::Finished(absl::Status result) const {
  if (CheckHeld().ok()) has_finished_ = true;
  return result;
}

struct Locks::Impl : internal::ForkGuard {
  // Runs a blocking call. The destructor of Locks waits for the call to return.
  template <typename Call>
  auto Run(Call call) -> decltype(call()) {
    // In a forked child, do not use `shutdown` and `calls`, but make the call
    // directly. The call then fails, because LockClient detects the fork.
    if (IsForked()) return call();
    if (shutdown.requested() || !calls.Enter())
      return absl::CancelledError("the Locks are shutting down");
    const absl::Cleanup leave = [this] {
      if (!IsForked()) calls.Leave();
    };
    return call();
  }

  absl::Status WithHolder(const absl::Status& error, std::string_view lock) {
    return holders.AddTo(error, lock, client->Counters().waiting() > 0,
                         internal::ClientAccess::BackendOf(*client),
                         *internal::ClientAccess::ExecutorOf(*client));
  }

  LocksOptions options;
  internal::HolderNames holders;
  // These three are null if the client is borrowed.
  std::unique_ptr<ThreadExecutor> own_executor;
  std::unique_ptr<LockBackend> own_backend;
  std::unique_ptr<LockClient> own_client;
  LockClient* client = nullptr;
  internal::Shutdown shutdown;
  internal::CallGate calls;
};

absl::StatusOr<std::unique_ptr<Locks>> Locks::OpenWith(
    LocksOptions options, BackendOpener open_backend) {
  if (options.stop_before < absl::ZeroDuration()) {
    return internal::InvalidValue("LocksOptions.stop_before",
                                  absl::FormatDuration(options.stop_before),
                                  "0 or more");
  }
  if (options.owner.empty()) options.owner = internal::DefaultOwner();
  options.client = internal::WithDefaultLog(options.client);
  auto impl = internal::MakeForkSafe<Impl>();
  auto executor = ThreadExecutor::Create();
  if (!executor.ok()) return executor.status();
  impl->own_executor = *std::move(executor);
  absl::StatusOr<std::unique_ptr<LockBackend>> backend =
      open_backend(impl->own_executor.get());
  if (!backend.ok()) return backend.status();
  impl->own_backend = *std::move(backend);
  auto client =
      LockClient::Create(impl->own_executor.get(), impl->own_backend.get(),
                         options.owner, options.client);
  if (!client.ok()) return client.status();
  impl->own_client = *std::move(client);
  impl->client = impl->own_client.get();
  absl::Status started = impl->shutdown.Start(impl->client);
  if (!started.ok()) return started;
  impl->options = std::move(options);
  return std::unique_ptr<Locks>(new Locks(std::move(impl)));
}

absl::StatusOr<std::unique_ptr<Locks>> Locks::Open(
    std::unique_ptr<LockBackend> backend, LocksOptions options) {
  if (backend == nullptr) return absl::InvalidArgumentError("backend is null");
  if (options.log != nullptr) {
    return absl::InvalidArgumentError(
        "LocksOptions.log needs a URL; set log in the backend's options");
  }
  return OpenWith(std::move(options),
                  [&](Executor*) { return std::move(backend); });
}

std::unique_ptr<Locks> internal::BorrowedLocks::Over(LockClient* client,
                                                     const EventLog* log) {
  auto impl = MakeForkSafe<Locks::Impl>();
  impl->client = client;
  impl->options.client.lease = ClientAccess::TimingOf(*client);
  impl->options.client.event_log = log;
  return std::unique_ptr<Locks>(new Locks(std::move(impl)));
}

Locks::Locks(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Locks::~Locks() {
  if (impl_->IsForked() || impl_->own_client == nullptr) return;
  RequestStop();
  impl_->calls.Close();
  internal::LastReleases::Finish(client(), event_log());
}

void Locks::RequestStop() { impl_->shutdown.Request(); }
bool Locks::StopRequested() const { return impl_->shutdown.requested(); }

internal::StopListener::StopListener(Locks* locks,
                                     std::function<void()> on_stop)
    : locks_(locks), on_stop_(std::move(on_stop)) {
  locks_->impl_->shutdown.Listen(&on_stop_);
}

internal::StopListener::~StopListener() {
  locks_->impl_->shutdown.Unlisten(&on_stop_);
}

LockClient* Locks::client() const { return impl_->client; }
LockBackend* Locks::backend() const {
  return internal::ClientAccess::BackendOf(*impl_->client);
}
const EventLog* Locks::event_log() const {
  return impl_->options.client.event_log;
}
const LocksOptions& Locks::options() const { return impl_->options; }
absl::Status Locks::CheckNotForked() const { return impl_->CheckNotForked(); }
Executor* Locks::executor() const {
  return internal::ClientAccess::ExecutorOf(*impl_->client);
}

absl::StatusOr<Lease> Locks::Lock(std::string_view lock,
                                  absl::Duration timeout) {
  return impl_->Run([&]() -> absl::StatusOr<Lease> {
    absl::StatusOr<Lease> lease = client()->Lock(lock, timeout);
    if (lease.ok()) return lease;
    return impl_->WithHolder(lease.status(), lock);
  });
}

absl::StatusOr<std::optional<Lease>> Locks::TryLock(std::string_view lock) {
  return impl_->Run([&] { return client()->TryLock(lock); });
}

absl::StatusOr<Lease> Locks::LockShared(std::string_view lock,
                                        absl::Duration timeout, int limit) {
  return impl_->Run([&]() -> absl::StatusOr<Lease> {
    absl::StatusOr<Lease> lease = client()->LockShared(lock, timeout, limit);
    if (lease.ok()) return lease;
    return impl_->WithHolder(lease.status(), lock);
  });
}

absl::Status Locks::RunLocked(std::string_view lock, absl::Duration timeout,
                              Work work) {
  if (auto nested = RunNested(lock, /*is_shared=*/false, work))
    return *std::move(nested);
  return impl_->Run([&] {
    absl::StatusOr<Lease> lease = Lock(lock, timeout);
    if (!lease.ok()) return lease.status();
    const auto stop = std::make_shared<internal::StopState>(executor());
    return RunWithLease(*std::move(lease), *stop, work);
  });
}

absl::Status Locks::RunShared(std::string_view lock, absl::Duration timeout,
                              Work work, int limit) {
  if (auto nested = RunNested(lock, /*is_shared=*/true, work))
    return *std::move(nested);
  return impl_->Run([&] {
    absl::StatusOr<Lease> lease = LockShared(lock, timeout, limit);
    if (!lease.ok()) return lease.status();
    const auto stop = std::make_shared<internal::StopState>(executor());
    return RunWithLease(*std::move(lease), *stop, work);
  });
}

absl::StatusOr<bool> Locks::RunOncePer(std::string_view lock,
                                       absl::Duration period,
                                       absl::Duration timeout, Work work,
                                       const OnceOptions& options) {
  return impl_->Run([&] {
    return RunJob(lock, client()->LockOncePer(lock, period, timeout, options),
                  work, options.until_success);
  });
}

absl::StatusOr<bool> Locks::RunAtMostEvery(std::string_view lock,
                                           absl::Duration interval,
                                           absl::Duration timeout, Work work,
                                           const OnceOptions& options) {
  return impl_->Run([&] {
    return RunJob(lock,
                  client()->LockAtMostEvery(lock, interval, timeout, options),
                  work, options.until_success);
  });
}

absl::StatusOr<bool> Locks::RunJob(std::string_view lock,
                                   absl::StatusOr<std::optional<Lease>> taken,
                                   Work work, bool until_success) {
  if (!taken.ok()) return impl_->WithHolder(taken.status(), lock);
  std::optional<Lease>& lease = *taken;
  if (!lease.has_value()) return false;
  const auto stop = std::make_shared<internal::StopState>(executor());
  absl::Status result =
      RunWithLease(*std::move(lease), *stop, work, until_success);
  if (!result.ok()) return result;
  return true;
}

std::optional<absl::Status> Locks::RunNested(std::string_view lock,
                                             bool is_shared, Work work) {
  const RunningWork* const outer =
      impl_->options.reentrant ? RunningWork::Find(client(), lock) : nullptr;
  if (outer == nullptr ||
      (!is_shared && outer->mode() == RunningWork::Mode::kShared))
    return std::nullopt;
  // This work is nested in other work that already holds the lock. The inner
  // work gets its own StopState, so that its OnStop callbacks cannot run after
  // it has returned.
  const auto stop = std::make_shared<internal::StopState>(executor());
  stop->AttachInside(static_cast<internal::StopState*>(&outer->stop()));
  const absl::Cleanup detach = [&] { stop->Detach(); };
  return RunWork(outer->lease(), *stop, work, std::nullopt);
}

absl::Status Locks::RunWork(const Lease& lease, internal::StopState& stop,
                            Work work, std::optional<bool> until_success) {
  // Check the lease again, because this thread may have been paused since the
  // lease was granted.
  if (const absl::Status held = lease.CheckHeld(); !held.ok()) {
    return absl::AbortedError(
        absl::StrCat("the work was not started: ", held.message()));
  }
  if (const auto outer = RunningWork::Innermost()) {
    if (absl::Status held = outer->CheckLeases(); !held.ok()) return held;
    stop.Follow(std::static_pointer_cast<internal::StopState>(outer));
  }
  using Mode = RunningWork::Mode;
  const Mode mode = lease.slot() >= 0        ? Mode::kShared
                    : until_success == false ? Mode::kRecordedJob
                                             : Mode::kExclusive;
  const RunningWork running(client(), &lease, mode, stop.shared_from_this());
  const HeldLock lock(lease, stop);
  absl::Status result = work(lock);
  if (!result.ok() || lock.has_finished_) return result;
  if (const absl::Status held = lease.CheckHeld(); !held.ok()) {
    return absl::AbortedError(
        absl::StrCat("the work lost its lease: ", held.message()));
  }
  // Work that was asked to stop may have returned early, so it fails here.
  // Locks::RequestStop sets `impl_->shutdown` at once, but another thread
  // passes the request on to `stop`, and may not have run yet. So a job with
  // OnceOptions::until_success checks both. Otherwise a job that has returned
  // early for the shutdown could be recorded as done.
  if (stop.requested() ||
      (until_success == true && impl_->shutdown.requested()))
    return StoppedError(lease, stop);
  return result;
}

absl::Status Locks::RunWithLease(Lease lease, internal::StopState& stop,
                                 Work work, std::optional<bool> until_success) {
  const LeaseOptions& timing = impl_->options.client.lease;
  stop.Attach(&lease, impl_->options.stop_before, timing.ttl);
  const std::shared_ptr<internal::StopState> shared = stop.shared_from_this();
  impl_->shutdown.Add(shared);
  const absl::Cleanup release = [&] {
    if (impl_->IsForked()) return;
    impl_->shutdown.Remove(shared);
    stop.Detach();
    if (stop.ran_out()) lease.CountAsLost(StoppedError(lease, stop));
    // In nested work, do not wait for the release if the latest renewal has
    // failed. A wait for a store that is down would use up the time that the
    // outer work has left to stop.
    const bool waits =
        lease.renewal_status().ok() || RunningWork::Innermost() == nullptr;
    // An error of the release is ignored, and does not change the work's
    // result. The lease then expires by itself.
    internal::BlockUpTo<absl::Status>(
        waits ? timing.request_timeout : absl::ZeroDuration(), [&](auto done) {
          internal::LeaseAccess::Release(lease, std::move(done),
                                         internal::Recipient::kBlockedThread);
        });
  };
  absl::Status result = RunWork(lease, stop, work, until_success);
  if (!until_success.has_value() || impl_->IsForked()) return result;
  if (!result.ok()) {
    lease.MarkFailed(absl::StatusCodeToString(result.code())).IgnoreError();
    return result;
  }
  const absl::Status marked = lease.MarkDone();
  return *until_success ? internal::WithContext(
                              "the work succeeded, but may run again", marked)
                        : result;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
