// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/redis/redis_lock_backend.h"

#include <hiredis/hiredis.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/adapters/redis/redis_find_held.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_migration.h"
#include "src/adapters/redis/redis_notifications.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_router.h"
#include "src/adapters/redis/redis_scan.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/adapters/redis/redis_settings.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/io/background_log.h"
#include "src/io/poll_loop.h"
#include "src/lock/backend_checks.h"
#include "src/lock/grace_period.h"
#include "src/lock/inspect_all.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/lease_timing.h"
#include "src/store/lease_checks.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::InvalidScriptReplyError;
using internal::kRedisPrefix;
using internal::PollLoop;
using internal::RedisNotifications;
using internal::RedisRefusal;
using internal::RedisReply;
using internal::RedisRouter;
using internal::RedisScript;
using Grant = std::optional<LeaseGrant>;

int64_t InMilliseconds(absl::Duration ttl) {
  return absl::ToInt64Milliseconds(absl::Ceil(ttl, absl::Milliseconds(1)));
}

// Why the Acquire script has refused a lock, and for how long.
struct Refusal {
  RedisRefusal kind = RedisRefusal::kPlain;
  absl::Duration left;
};

// A grant gives `ttl`. A lease that never expires counts as one with the
// maximum ttl.
Refusal ParseRefusal(const redisReply& reply, absl::Duration ttl) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  if (parts.size() != 3 || internal::IntOf(*parts[0]) != 0)
    return {RedisRefusal::kPlain, ttl};
  const int64_t left = internal::IntOf(*parts[1]).value_or(-1);
  return {static_cast<RedisRefusal>(internal::IntOf(*parts[2]).value_or(0)),
          left < 0 ? internal::kStoreTtlMax : absl::Milliseconds(left)};
}

// Parses a reply of the Acquire or Renew script.
absl::StatusOr<Grant> ParseGrant(const redisReply& reply, absl::Duration ttl) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  const std::optional<int64_t> granted =
      parts.empty() ? std::nullopt : internal::IntOf(*parts[0]);
  if (granted == 0) return std::nullopt;
  if (granted != 1 || parts.size() != 3) return InvalidScriptReplyError();
  const std::optional<uint64_t> token = internal::NumberIn(*parts[1]);
  const std::optional<uint64_t> generation = internal::NumberIn(*parts[2]);
  if (!token.has_value() || *token == 0 || !generation.has_value()) {
    return InvalidScriptReplyError();
  }
  return LeaseGrant{{*generation, *token}, ttl};
}

absl::StatusOr<std::optional<LeaseHolder>> ParseHolder(
    const redisReply& reply) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  if (parts.empty()) return InvalidScriptReplyError();
  const int64_t held = internal::IntOf(*parts[0]).value_or(-1);
  if (held == 0) return std::nullopt;
  if (held == 1 && parts.size() == 1) return LeaseHolder();  // Foreign client.
  if (held != 1 || parts.size() != 6) return InvalidScriptReplyError();
  const std::optional<uint64_t> token = internal::NumberIn(*parts[1]);
  const std::optional<uint64_t> generation = internal::NumberIn(*parts[2]);
  const std::optional<std::string_view> owner = internal::TextOf(*parts[3]);
  if (!token.has_value() || !generation.has_value() || !owner.has_value()) {
    return InvalidScriptReplyError();
  }
  LeaseHolder holder = {std::string(*owner),
                        {*generation, *token},
                        /*is_broken=*/internal::IntOf(*parts[4]) == 1};
  const int64_t left = internal::IntOf(*parts[5]).value_or(-1);
  if (left >= 0) holder.remaining = absl::Milliseconds(left);
  return holder;
}

absl::StatusOr<absl::Time> ParseTime(const redisReply& reply) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  if (parts.size() != 2) return InvalidScriptReplyError();
  const std::optional<uint64_t> seconds = internal::NumberIn(*parts[0]);
  const std::optional<uint64_t> micros = internal::NumberIn(*parts[1]);
  if (!seconds.has_value() || !micros.has_value())
    return InvalidScriptReplyError();
  return absl::UnixEpoch() + absl::Seconds(*seconds) +
         absl::Microseconds(*micros);
}

}  // namespace

class RedisLockBackend::Impl : public internal::LeaseChecks {
 public:
  explicit Impl(const RedisOptions& options)
      : LeaseChecks(FenceStrength::kMonotonic, Order::kAny, {}),
        options_(options),
        notifications_(&options_, &loop_, keys_.ChannelPrefix()),
        router_(&options_, &loop_,
                [this](const internal::RedisTarget& masters) {
                  notifications_.Follow(masters);
                }) {}
  ~Impl() {
    loop_.Stop();
    router_.Close();
  }

  absl::Status Start() { return loop_.Start({&notifications_}); }

  uint64_t progress() const { return router_.progress(); }
  RedisRouter& router() { return router_; }
  RedisNotifications& notifications() { return notifications_; }
  const internal::RedisKeys& keys() const { return keys_; }
  const std::string& retention() const { return retention_; }
  const internal::GracePeriod& grace() const { return grace_; }

  // Runs `script` on `lock` if `valid` is OK. The first argument is the lease
  // id. `read` converts the reply to a T.
  template <typename T, typename Read>
  void Run(absl::Status valid, const RedisScript& script,
           const std::string& lock, std::vector<std::string> arguments,
           Read read, Done<T> done,
           absl::Duration timeout = absl::InfiniteDuration()) {
    valid.Update(CheckNotReserved(lock));
    if (!valid.ok()) return std::move(done)(std::move(valid));
    auto on_reply = [read, done = std::move(done)](
                        absl::StatusOr<RedisReply> reply) mutable {
      if (!reply.ok()) return std::move(done)(reply.status());
      std::move(done)(read(**reply));
    };
    if (keys_.cluster && script.has_parts) {
      return internal::RunWholeOrInParts(
          {&router_, &script, keys_.Of(lock, script.keys), std::move(arguments),
           timeout},
          std::move(on_reply));
    }
    router_.Run(script, keys_.Of(lock, script.keys), std::move(arguments),
                timeout, std::move(on_reply));
  }

  // `turn` is the script's argument on reservations.
  void Acquire(const LeaseKey& key, absl::Duration ttl, std::string turn,
               Done<Grant> done) {
    Run<Grant>(
        CheckLease(key, ttl), internal::AcquireScript(), key.lock,
        {key.lease_id, absl::StrCat(InMilliseconds(ttl)), key.owner, retention_,
         std::move(turn), options_.min_replicas > 0 ? "1" : "",
         absl::StrCat(InMilliseconds(grace_.OfAcquire(key.lock, ttl))),
         keys_.HeldListOf(key.lock)},
        [this, ttl, key = &key, sent_at = PollLoop::Now()](
            const redisReply& reply) -> absl::StatusOr<Grant> {
          const auto [kind, left] = ParseRefusal(reply, ttl);
          notifications_.OnAcquireReply(
              key->lock, key->lease_id, sent_at,
              {left, /*has_reserved=*/kind == RedisRefusal::kHasReserved});
          if (kind == RedisRefusal::kAfterTakeover)
            return internal::GraceRefusal("Redis has restarted or failed over",
                                          left);
          if (kind == RedisRefusal::kOnAnEmptyServer)
            return internal::GraceRefusal("Redis is new or has restarted",
                                          left);
          return ParseGrant(reply, ttl);
        },
        std::move(done));
  }

 private:
  absl::Status CheckNotReserved(const std::string& lock) const {
    if (!keys_.plain || !absl::StartsWith(lock, keys_.base))
      return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("LeaseKey.lock is ", internal::Quoted(lock),
                     "; in the plain layout names that begin with \"",
                     keys_.base, "\" are reserved"));
  }

  const RedisOptions options_;
  const internal::RedisKeys keys_{options_.layout == RedisLayout::kPlain,
                                  !options_.cluster_nodes.empty(),
                                  options_.prefix + kRedisPrefix};
  const std::string retention_ =
      options_.fence_retention == absl::InfiniteDuration()
          ? ""
          : absl::StrCat(InMilliseconds(options_.fence_retention));
  internal::GracePeriod grace_;
  PollLoop loop_;
  RedisNotifications notifications_;
  RedisRouter router_;
};

absl::StatusOr<std::unique_ptr<RedisLockBackend>> RedisLockBackend::Open(
    const RedisOptions& options) {
  absl::Status status = internal::CheckRedisOptions(options);
  RedisOptions own = options;
  if (status.ok()) status = internal::MoveToBackground(&own.log);
  if (!status.ok()) return status;
  auto impl = internal::MakeForkSafe<Impl>(own);
  absl::Status started = impl->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<RedisLockBackend>(
      new RedisLockBackend(std::move(impl)));
}

RedisLockBackend::RedisLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

RedisLockBackend::~RedisLockBackend() {
  ShutDownClients();
  AwaitLastReleases();
}

uint64_t RedisLockBackend::Progress() const { return impl_->progress(); }

LockBackendTraits RedisLockBackend::Traits() const {
  LockBackendTraits traits = impl_->traits();
  // In a cluster, one script cannot read keys of different hash slots.
  traits.has_cheap_find_held = !impl_->keys().cluster;
  return traits;
}

std::vector<std::string> RedisLockBackend::SafetyWarnings() const {
  if (impl_->IsForked()) return {};
  return impl_->router().warnings();
}

void RedisLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                               MonotonicTime, Done<Grant> done) {
  impl_->Acquire(key, ttl, /*turn=*/"", std::move(done));
}

void RedisLockBackend::AcquireWithIntent(const LeaseKey& key,
                                         absl::Duration ttl,
                                         AcquireIntent intent, MonotonicTime,
                                         Done<Grant> done) {
  impl_->Acquire(key, ttl,
                 intent.is_try
                     ? "try"
                     : absl::StrCat(absl::ToInt64Milliseconds(intent.waited)),
                 std::move(done));
}

void RedisLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                             MonotonicTime, Done<Grant> done) {
  impl_->Run<Grant>(
      impl_->CheckLease(key, ttl), internal::RenewScript(), key.lock,
      {key.lease_id, absl::StrCat(InMilliseconds(ttl))},
      [ttl](const redisReply& reply) { return ParseGrant(reply, ttl); },
      std::move(done), internal::RenewalTimeoutFor(key.lock, ttl));
}

void RedisLockBackend::Release(const LeaseKey& key, MonotonicTime,
                               Done<bool> done) {
  if (!impl_->IsForked()) impl_->notifications().GiveUp(key.lock, key.lease_id);
  impl_->Run<bool>(
      impl_->CheckKey(key), internal::ReleaseScript(), key.lock,
      {key.lease_id, absl::StrCat(impl_->keys().ChannelPrefix(), key.lock),
       impl_->retention(), internal::IsJobRecord(key.lock) ? "1" : ""},
      [](const redisReply& reply) -> absl::StatusOr<bool> {
        const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
        if (parts.size() == 1 && internal::IntOf(*parts[0]) == 1) return true;
        return InvalidScriptReplyError();
      },
      std::move(done));
}

void RedisLockBackend::AwaitRelease(const LeaseKey& key,
                                    absl::AnyInvocable<void() &&> done) {
  if (impl_->IsForked()) return;
  impl_->notifications().Await(key.lock, key.lease_id, std::move(done));
}

void RedisLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                               Done<std::optional<LeaseHolder>> done) {
  // Only a run replaces a job's record, and the next run may be a month away.
  // The result is ignored, because a client that only reads may not write.
  if (internal::IsJobRecord(key.lock)) {
    impl_->Run<bool>(
        impl_->CheckName(key.lock), internal::KeepRecordScript(), key.lock,
        {/*lease_id=*/"", impl_->keys().HeldListOf(key.lock)},
        [](const redisReply&) { return true; }, [](const auto&) {});
  }
  impl_->Run<std::optional<LeaseHolder>>(
      impl_->CheckName(key.lock), internal::InspectScript(), key.lock,
      {internal::kBrokenLeaseId}, ParseHolder, std::move(done));
}

void RedisLockBackend::ListHeld(const std::string& prefix,
                                MonotonicTime deadline,
                                Done<std::vector<HeldLease>> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckNotForked());
  internal::ScanRedisLocks(
      &impl_->router(), &impl_->keys(), prefix,
      internal::ThenInspectAll(this, deadline, std::move(done)));
}

void RedisLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                  MonotonicTime, Done<bool> done) {
  impl_->Run<bool>(
      impl_->CheckName(key.lock), internal::BreakScript(), key.lock,
      {internal::kBrokenLeaseId, absl::StrCat(token.value)},
      [](const redisReply& reply) -> absl::StatusOr<bool> {
        const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
        if (parts.size() != 1) return InvalidScriptReplyError();
        return internal::IntOf(*parts[0]) == 1;
      },
      std::move(done));
}

void RedisLockBackend::FindHeld(const std::string& prefix, int count,
                                MonotonicTime, Done<std::vector<int>> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckNotForked());
  internal::FindHeldInRedis(&impl_->router(), &impl_->keys(), prefix, count,
                            impl_->grace().OfFindHeld(), std::move(done));
}

void RedisLockBackend::ReadClock(const LeaseKey& key, MonotonicTime,
                                 Done<absl::Time> done) {
  impl_->Run<absl::Time>(impl_->CheckName(key.lock), internal::ClockScript(),
                         key.lock, {/*lease_id=*/""}, ParseTime,
                         std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
