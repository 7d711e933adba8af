// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/locks/remote_registers.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// A request is resent if no reply comes within kFirstAnswerWait. The wait
// doubles with each resend, and the request fails when a wait of
// kLastAnswerWait ends without a reply.
constexpr absl::Duration kFirstAnswerWait = absl::Milliseconds(200);
constexpr absl::Duration kLastAnswerWait = absl::Milliseconds(6400);

// If a node has been silent for this long, a request to it fails at its first
// timeout instead of being resent.
constexpr absl::Duration kLongSilence = absl::Seconds(2);

}  // namespace

// Request ids start at a random number, so that a late answer from before a
// restart matches no new request.
RemoteRegisters::RemoteRegisters(Executor* executor, std::string node,
                                 SendPayload send)
    : executor_(executor),
      node_(std::move(node)),
      send_(std::move(send)),
      last_id_(internal::RandomSeed() / 2) {}

void RemoteRegisters::Get(std::string key, Done<VersionedValue> done) {
  Ask({0, std::move(key), std::nullopt, ""}, std::move(done));
}

void RemoteRegisters::CompareAndSet(std::string key, uint64_t expected_version,
                                    std::string value, Done<uint64_t> done) {
  Ask({0, std::move(key), expected_version, std::move(value)},
      [reply = std::move(done)](
          const absl::StatusOr<VersionedValue>& written) mutable {
        if (!written.ok()) return std::move(reply)(written.status());
        std::move(reply)(written->version);
      });
}

void RemoteRegisters::AskCounter(const internal::CounterRequest& request,
                                 Done<internal::CounterReply> done) {
  Ask({0, kCounterKey, std::nullopt, Seal(request)},
      [this, reply = std::move(done)](
          const absl::StatusOr<VersionedValue>& read) mutable {
        if (!read.ok()) return std::move(reply)(read.status());
        if (const auto counter = Unseal<internal::CounterReply>(read->value))
          return std::move(reply)(*counter);
        std::move(reply)(absl::UnavailableError(
            "lock node " + internal::Quoted(node_) +
            " has sent an unreadable reply about fencing tokens; check which "
            "release of trivet it runs"));
      });
}

void RemoteRegisters::Ask(RegisterRequest request, Done<VersionedValue> done) {
  const MonotonicTime now = executor_->Now();
  bool is_silent = false;
  {
    const internal::MutexLock lock(&mu_);
    request.id = ++last_id_;
    ++unfinished_;
    pending_[request.id] = std::move(done);
    silent_since_ = std::min(silent_since_, now);
    is_silent = now - silent_since_ > kLongSilence;
  }
  SendUntilAnswered(request.id, Seal(request), kFirstAnswerWait,
                    is_silent ? kFirstAnswerWait : kLastAnswerWait);
}

void RemoteRegisters::SendUntilAnswered(uint64_t id, std::string payload,
                                        absl::Duration wait,
                                        absl::Duration last_wait) {
  {
    const internal::MutexLock lock(&mu_);
    if (pending_.count(id) == 0) return;
    silent_since_ = std::min(silent_since_, executor_->Now());
  }
  if (wait > last_wait) {
    return Finish(
        id, absl::UnavailableError(
                "it does not answer; check that it runs and is reachable"));
  }
  send_(payload);
  executor_->PostAt(executor_->Now() + wait,
                    [this, id, copy = std::move(payload), wait, last_wait] {
                      SendUntilAnswered(id, copy, 2 * wait, last_wait);
                    });
}

bool RemoteRegisters::Receive(std::string_view payload) {
  std::optional<RegisterReply> reply = Unseal<RegisterReply>(payload);
  if (!reply.has_value() ||
      reply->code > static_cast<uint64_t>(absl::StatusCode::kUnauthenticated))
    return false;
  {
    const internal::MutexLock lock(&mu_);
    silent_since_ = MonotonicTime::InfiniteFuture();
  }
  if (reply->code != 0) {
    Finish(reply->id, absl::Status(static_cast<absl::StatusCode>(reply->code),
                                   reply->value));
  } else {
    Finish(reply->id, VersionedValue{std::move(reply->value), reply->version,
                                     absl::Microseconds(reply->age)});
  }
  return true;
}

void RemoteRegisters::Finish(uint64_t id,
                             absl::StatusOr<VersionedValue> result) {
  Done<VersionedValue> done;
  {
    const internal::MutexLock lock(&mu_);
    const auto found = pending_.find(id);
    if (found == pending_.end()) return;
    done = std::move(found->second);
    pending_.erase(found);
  }
  if (!result.ok())
    result = internal::WithContext("node " + internal::Quoted(node_),
                                   result.status());
  std::move(done)(std::move(result));
  const internal::MutexLock lock(&mu_);
  --unfinished_;
}

bool RemoteRegisters::IsBusy() {
  const MonotonicTime now = executor_->Now();
  const internal::MutexLock lock(&mu_);
  return unfinished_ > 0 && silent_since_ >= now - kLongSilence;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
