// SPDX-License-Identifier: Apache-2.0

#include "src/lock/last_releases.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/notification.h"
#include "src/internal/quoted.h"
#include "src/lock/lock_client_impl.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/internal/ending.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void LastReleases::Finish(LockClient* client, const EventLog* log) {
  LockClient::Impl& impl = *client->impl_;
  impl.Shutdown(impl.backend());
  LastReleases& last = impl.last_releases();
  last.WriteWarning(log, last.Repeat(impl.backend(), *impl.executor()));
}

void LastReleases::Warn(const EventLog* log) {
  std::string problem;
  {
    const MutexLock lock(&mu_);
    int unconfirmed = 0;
    const Release* example = nullptr;
    for (const auto& [id, release] : releases_) {
      if (release.is_confirmed) continue;
      ++unconfirmed;
      example = &release;
    }
    if (example == nullptr) return;
    problem = absl::StrCat(
        unconfirmed, " of ", releases_.size(),
        " releases were not confirmed, such as that of ",
        Quoted(example->key->lock), " (",
        example->problem.ok() ? "no answer" : example->problem.message(),
        "); release each lease and wait for the result before you stop");
  }
  WriteWarning(log, problem);
}

void LastReleases::WriteWarning(const EventLog* log,
                                const std::string& problem) const {
  if (problem.empty() || !may_hold_ || log == nullptr) return;
  log->Write({LogEvent::Level::kWarning, "lock", "not_released",
              "locks may stay held until their ttl ends, or on ZooKeeper "
              "until the session times out: " +
                  problem});
}

void LastReleases::BeginAcquire() {
  const MutexLock lock(&mu_);
  ++pending_acquires_;
}

void LastReleases::EndAcquire(
    const LeaseKey& key,
    const absl::StatusOr<std::optional<LeaseGrant>>& reply) {
  if (reply.ok() && (has_queue_ || reply->has_value())) may_hold_ = true;
  const MutexLock lock(&mu_);
  --pending_acquires_;
  const auto sent = releases_.find(key.lease_id);
  if (reply.ok() && sent != releases_.end())
    sent->second.problem = absl::UnavailableError("it overtook an Acquire");
}

void LastReleases::Send(LockBackend* backend, const Key& key,
                        MonotonicTime deadline) {
  {
    const MutexLock lock(&mu_);
    releases_[key->lease_id] = {key, absl::OkStatus()};
    if (backend == nullptr) return;
    ++pending_releases_;
  }
  // A callback that the backend drops must end the wait too.
  absl::Cleanup count = [self = shared_from_this()] {
    const MutexLock lock(&self->mu_);
    --self->pending_releases_;
  };
  backend->Release(*key, deadline,
                   [this, key, end = std::move(count)](
                       const absl::StatusOr<bool>& reply) mutable {
                     const auto counted = std::move(end);
                     const MutexLock lock(&mu_);
                     Release& release = releases_[key->lease_id];
                     release.problem.Update(reply.status());
                     if (!reply.ok()) return;
                     release.is_confirmed = true;
                     ++confirmations_;
                   });
}

void LastReleases::Await(absl::Duration limit) {
  const MutexLock lock(&mu_);
  while (pending_releases_ > 0) {
    const auto has_advanced =
        [this, before = confirmations_]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
          return pending_releases_ == 0 || confirmations_ > before;
        };
    if (!mu_.AwaitWithTimeout(has_advanced, limit)) return;
  }
}

std::shared_ptr<Ending::Listener> LastReleases::NewListener(
    absl::Duration limit) {
  listener_ = [this, limit, owner = ForkGuard()](bool is_usable) {
    if (is_usable && !owner.IsForked()) Await(limit);
  };
  return {shared_from_this(), &listener_};
}

// Returns why a release is still not confirmed, or "".
std::string LastReleases::Repeat(LockBackend* backend,
                                 const Executor& executor) {
  constexpr absl::Duration kRepeatFor = absl::Seconds(3);
  constexpr absl::Duration kPause = absl::Milliseconds(250);
  MonotonicTime end = MonotonicTime::InfiniteFuture();
  for (int round = 0; AwaitReplies(*backend); ++round) {
    std::vector<Release> due;
    {
      const MutexLock lock(&mu_);
      for (const auto& [id, release] : releases_) {
        if (!release.problem.ok()) due.push_back(release);
      }
    }
    if (due.empty() || !may_hold_) return "";
    end = std::min(end, executor.Now() + kRepeatFor);
    if (round > 0) {
      const absl::Status& problem = due.front().problem;
      if (!absl::IsUnavailable(problem) || !executor.MayBlock() ||
          executor.Now() + kPause >= end)
        return "the release of " + Quoted(due.front().key->lock) +
               " failed: " + problem.ToString();
      Notification().WaitForNotificationWithTimeout(kPause);
    }
    for (const Release& release : due) Send(backend, release.key, end);
  }
  return "the store has not answered the last requests";
}

// Returns whether all pending requests were answered. Gives up when the backend
// has heard nothing for 1 s. On a store with a queue that limit is 3 s, so that
// the backend can reach another server. While the backend hears other replies,
// the wait goes on for about 10 s.
bool LastReleases::AwaitReplies(const LockBackend& backend) {
  const MutexLock lock(&mu_);
  const auto pending = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return pending_acquires_ + pending_releases_;
  };
  for (int slow_seconds = 0; pending() > 0 && slow_seconds < 10;) {
    const int seconds = has_queue_ && may_hold_ ? 3 : 1;
    const uint64_t progress = backend.Progress();
    if (mu_.AwaitWithTimeout(
            [&, before = pending()] { return pending() < before; },
            absl::Seconds(seconds)))
      continue;
    if (backend.Progress() == progress) break;
    slow_seconds += seconds;
  }
  return pending() == 0;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
