// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/quorum/token_member.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/quorum/quorum_access.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/internal/invariant.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Collects the replies to one request to raise the counters. It waits for the
// witnesses, which are the members that have granted the lease.
class Raising {
 public:
  Raising(uint64_t token, size_t witnesses,
          LockBackend::Done<FencingToken> done)
      : token_(token), awaited_(witnesses), done_(std::move(done)) {}

  void OnReply(uint64_t ticket, const absl::StatusOr<CounterReply>& reply) {
    if (!reply.ok()) return Finish(reply.status());
    if (reply->ticket != ticket) {  // T4
      return Finish(
          absl::UnavailableError("the lease ended, or a lock node restarted, "
                                 "before the token was stored"));
    }
    if (--awaited_ == 0) Finish(FencingToken{0, token_});  // T3
  }

 private:
  void Finish(absl::StatusOr<FencingToken> result) {
    if (!is_done_.exchange(true)) std::move(done_)(std::move(result));
  }

  const uint64_t token_;
  std::atomic<size_t> awaited_;
  std::atomic<bool> is_done_{false};
  LockBackend::Done<FencingToken> done_;
};

}  // namespace

void TokenMember::Acquire(const LeaseKey& key, absl::Duration ttl,
                          MonotonicTime deadline,
                          Done<std::optional<LeaseGrant>> done) {
  LockBackendWrapper::Acquire(
      key, ttl, deadline,
      [this, &key, reply = std::move(done)](
          const absl::StatusOr<std::optional<LeaseGrant>>& answer) mutable {
        const std::optional<LeaseGrant> grant = answer.value_or(std::nullopt);
        if (!grant.has_value()) return std::move(reply)(answer);
        const CounterRequest read = {CounterRequest::Verb::kRead, list_,
                                     key.lock, key.lease_id};
        ask_(read, [granted = grant->granted_ttl, last = std::move(reply)](
                       const absl::StatusOr<CounterReply>& counter) mutable {
          if (!counter.ok()) return std::move(last)(counter.status());
          std::move(last)(
              LeaseGrant{{counter->ticket, counter->value}, granted});
        });
      });
}

void TokenMember::Raise(const std::string& lock, uint64_t value,
                        Done<CounterReply> done) const {
  ask_({CounterRequest::Verb::kRaise, list_, lock, "", 0, value},
       std::move(done));
}

void StoreToken(const std::deque<TokenMember>& members, const std::string& lock,
                const Witnesses& witnesses,
                LockBackend::Done<FencingToken> done) {
  TRIVET_INVARIANT(!witnesses.empty(), "T2: a token needs witnesses");
  uint64_t token = 0;
  for (const auto& [member, seen] : witnesses)
    token = std::max(token, seen.value + 1);  // T2
  const auto raising =
      std::make_shared<Raising>(token, witnesses.size(), std::move(done));
  for (size_t member = 0; member < members.size(); ++member) {
    LockBackend::Done<CounterReply> on_reply = [](const auto& /*unawaited*/) {};
    if (witnesses.count(member) > 0) {
      on_reply = [raising, ticket = witnesses.at(member).generation](
                     const auto& reply) { raising->OnReply(ticket, reply); };
    }
    members[member].Raise(lock, token, std::move(on_reply));
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
