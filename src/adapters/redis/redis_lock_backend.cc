// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/redis/redis_lock_backend.h"

#include <hiredis/hiredis.h>

#include <atomic>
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
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/redis/redis_client.h"
#include "src/adapters/redis/redis_notifications.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/lock/backend_checks.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {
namespace {

using internal::PollLoop;
using internal::RedisClient;
using internal::RedisNotifications;
using internal::RedisReply;
using internal::RedisScript;
using Grant = std::optional<LeaseGrant>;

constexpr char kReservedPrefix[] = "trivet:";

absl::Status Check(const RedisOptions& options) {
  if (options.tls) {
    return absl::UnimplementedError(
        "RedisOptions.tls: TLS is not supported for Redis; use a tunnel");
  }
  if (options.unix_socket.empty() &&
      (options.port < 1 || options.port > 65535)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "RedisOptions.port is ", options.port, "; it must be in 1..65535"));
  }
  if (options.host.empty() && options.unix_socket.empty()) {
    return absl::InvalidArgumentError("RedisOptions.host is empty");
  }
  if (options.database < 0) {
    return absl::InvalidArgumentError(absl::StrCat("RedisOptions.database is ",
                                                   options.database,
                                                   "; it must be 0 or more"));
  }
  if (options.password.empty() && !options.username.empty()) {
    return absl::InvalidArgumentError(
        "RedisOptions.username is given without a password");
  }
  if (options.fence_retention != absl::InfiniteDuration()) {
    absl::Status status = internal::CheckDuration(
        "RedisOptions.fence_retention", options.fence_retention,
        absl::Seconds(1), internal::kStoreTtlMax);
    if (!status.ok()) return status;
  }
  return internal::CheckDuration("RedisOptions.answer_timeout",
                                 options.answer_timeout, absl::Milliseconds(1),
                                 absl::Minutes(1));
}

int64_t InMilliseconds(absl::Duration ttl) {
  return absl::ToInt64Milliseconds(absl::Ceil(ttl, absl::Milliseconds(1)));
}

absl::Status InvalidReplyError() {
  return absl::DataLossError("Redis: a lock script returned an invalid reply");
}

// Returns the remaining time of the lease that Acquire found or created, or the
// maximum ttl if it never expires.
absl::Duration RemainingTtl(const redisReply& reply, absl::Duration ttl) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  if (parts.size() != 2) return ttl;
  const int64_t left = internal::IntOf(*parts[1]).value_or(-1);
  return left < 0 ? internal::kStoreTtlMax : absl::Milliseconds(left);
}

// Parses a reply of the Acquire or Renew script.
absl::StatusOr<Grant> ParseGrant(const redisReply& reply, absl::Duration ttl) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  const std::optional<int64_t> granted =
      parts.empty() ? std::nullopt : internal::IntOf(*parts[0]);
  if (granted == 0) return std::nullopt;
  if (granted != 1 || parts.size() != 3) return InvalidReplyError();
  const std::optional<uint64_t> token = internal::NumberIn(*parts[1]);
  const std::optional<uint64_t> generation = internal::NumberIn(*parts[2]);
  if (!token.has_value() || *token == 0 || !generation.has_value()) {
    return InvalidReplyError();
  }
  return LeaseGrant{{*generation, *token}, ttl};
}

absl::StatusOr<std::optional<LeaseHolder>> ParseHolder(
    const redisReply& reply) {
  const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
  if (parts.empty()) return InvalidReplyError();
  const int64_t held = internal::IntOf(*parts[0]).value_or(-1);
  if (held == 0) return std::nullopt;
  if (held == 1 && parts.size() == 1) return LeaseHolder();  // Foreign client.
  if (held != 1 || parts.size() != 4) return InvalidReplyError();
  const std::optional<uint64_t> token = internal::NumberIn(*parts[1]);
  const std::optional<uint64_t> generation = internal::NumberIn(*parts[2]);
  const std::optional<std::string_view> owner = internal::TextOf(*parts[3]);
  if (!token.has_value() || !generation.has_value() || !owner.has_value()) {
    return InvalidReplyError();
  }
  return LeaseHolder{std::string(*owner), {*generation, *token}};
}

}  // namespace

class RedisLockBackend::Impl : public internal::ForkGuard {
 public:
  explicit Impl(const RedisOptions& options)
      : options_(options),
        client_(&options_, &loop_),
        notifications_(&options_, &loop_, KeyPrefix("released:")) {}
  ~Impl() {
    loop_.Stop();
    client_.Close();
  }

  LockBackendTraits Traits() const {
    LockBackendTraits traits;
    traits.fence = FenceStrength::kMonotonicUnlessDataLost;
    traits.notifies = true;
    traits.ttl_min = absl::Milliseconds(1);
    traits.ttl_max = internal::kStoreTtlMax;
    return traits;
  }

  absl::Status Start() { return loop_.Start({&client_, &notifications_}); }

  RedisClient& client() { return client_; }
  RedisNotifications& notifications() { return notifications_; }

  bool IsPlain() const { return options_.layout == RedisLayout::kPlain; }

  // Returns a random-looking generation, which Redis uses if it has none. It
  // has 63 bits so that it fits a signed SQL integer.
  uint64_t NewGeneration() {
    constexpr uint64_t kStep = 0x9e3779b97f4a7c15;  // Odd, for a full period.
    return (generations_ += kStep) >> 1;
  }

  // Returns the prefix of a per-lock key or channel in this layout.
  std::string KeyPrefix(const char* what) const {
    return absl::StrCat(kReservedPrefix, IsPlain() ? "plain-" : "", what);
  }

  // Runs `script` with the lease id and `more` as arguments. `read` converts
  // the reply to a T.
  template <typename T, typename Read>
  void Run(const RedisScript& script, const LeaseKey& key, absl::Duration ttl,
           std::vector<std::string> more, Read read, Done<T> done) {
    absl::Status status = Check(key, ttl);
    if (!status.ok()) return std::move(done)(std::move(status));
    std::vector<std::string> keys(script.keys);
    keys[0] =
        IsPlain() ? key.lock : absl::StrCat(KeyPrefix("lease:"), key.lock);
    keys[1] = absl::StrCat(KeyPrefix("fence:"), key.lock);
    if (keys.size() > 2) keys[2] = absl::StrCat(kReservedPrefix, "generation");
    if (keys.size() > 3) keys[3] = absl::StrCat(kReservedPrefix, "high-water");
    more.insert(more.begin(), key.lease_id);
    more.push_back(retention_);
    client_.Run(script, std::move(keys), std::move(more),
                [read, done = std::move(done)](
                    absl::StatusOr<RedisReply> reply) mutable {
                  if (!reply.ok()) return std::move(done)(reply.status());
                  std::move(done)(read(**reply));
                });
  }

 private:
  absl::Status Check(const LeaseKey& key, absl::Duration ttl) const {
    if (IsForked()) return CheckNotForked();
    absl::Status status = internal::CheckLease(Traits(), key, ttl);
    if (IsPlain() && absl::StartsWith(key.lock, kReservedPrefix)) {
      status.Update(absl::InvalidArgumentError(
          absl::StrCat("LeaseKey.lock is ", internal::Quoted(key.lock),
                       "; in the plain layout names that begin with \"",
                       kReservedPrefix, "\" are reserved")));
    }
    return status;
  }

  const RedisOptions options_;
  const std::string retention_ =
      options_.fence_retention == absl::InfiniteDuration()
          ? ""
          : absl::StrCat(InMilliseconds(options_.fence_retention));
  std::atomic<uint64_t> generations_{internal::RandomSeed()};
  PollLoop loop_;
  RedisClient client_;
  RedisNotifications notifications_;
};

absl::StatusOr<std::unique_ptr<RedisLockBackend>> RedisLockBackend::Open(
    const RedisOptions& options) {
  absl::Status status = Check(options);
  if (!status.ok()) return status;
  auto impl = std::make_unique<Impl>(options);
  absl::Status started = impl->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<RedisLockBackend>(
      new RedisLockBackend(impl.release()));
}

RedisLockBackend::RedisLockBackend(Impl* impl) : impl_(impl) {}

RedisLockBackend::~RedisLockBackend() {
  if (!impl_->IsForked()) delete impl_;
}

LockBackendTraits RedisLockBackend::Traits() const { return impl_->Traits(); }

std::vector<std::string> RedisLockBackend::SafetyWarnings() const {
  if (impl_->IsForked()) return {};
  return impl_->client().warnings();
}

void RedisLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                               MonotonicTime, Done<Grant> done) {
  impl_->Run<Grant>(
      internal::AcquireScript(), key, ttl,
      {absl::StrCat(InMilliseconds(ttl)), key.owner,
       absl::StrCat(impl_->NewGeneration())},
      [ttl, key = &key, sent_at = PollLoop::Now(),
       notifications = &impl_->notifications()](const redisReply& reply) {
        notifications->OnAcquireReply(key->lock, key->lease_id, sent_at,
                                      RemainingTtl(reply, ttl));
        return ParseGrant(reply, ttl);
      },
      std::move(done));
}

void RedisLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                             MonotonicTime, Done<Grant> done) {
  impl_->Run<Grant>(
      internal::RenewScript(), key, ttl, {absl::StrCat(InMilliseconds(ttl))},
      [ttl](const redisReply& reply) { return ParseGrant(reply, ttl); },
      std::move(done));
}

void RedisLockBackend::Release(const LeaseKey& key, MonotonicTime,
                               Done<bool> done) {
  if (!impl_->IsForked()) impl_->notifications().GiveUp(key.lock, key.lease_id);
  impl_->Run<bool>(
      internal::ReleaseScript(), key, internal::kStoreTtlMax,
      {absl::StrCat(impl_->KeyPrefix("released:"), key.lock)},
      [](const redisReply& reply) -> absl::StatusOr<bool> {
        const absl::Span<redisReply* const> parts = internal::ElementsOf(reply);
        if (parts.size() == 1 && internal::IntOf(*parts[0]) == 1) return true;
        return InvalidReplyError();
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
  impl_->Run<std::optional<LeaseHolder>>(
      internal::InspectScript(), {key.lock, "nobody", ""},
      internal::kStoreTtlMax, {}, ParseHolder, std::move(done));
}

}  // namespace v0_1
}  // namespace trivet
