// SPDX-License-Identifier: Apache-2.0
//
// RedisConfirmations: holds back the replies of one connection until WAIT has
// shown that the replicas have their leases.
//
// WAIT blocks the connection, so only one is in flight, and it confirms all
// earlier writes. With min_replicas, a WAIT that falls short fails its replies.
// Otherwise it is repeated until RedisReplicas accepts the count.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONFIRMATIONS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONFIRMATIONS_H_

#include <hiredis/hiredis.h>

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A callback and its argument, to be run with no mutex held.
struct RedisCompletion {
  absl::AnyInvocable<void(absl::StatusOr<RedisReply>) &&> done;
  absl::StatusOr<RedisReply> reply;
};

class RedisConfirmations {
 public:
  using Completions = std::vector<RedisCompletion>;

  RedisConfirmations(int min_replicas, bool has_discovery)
      : min_replicas_(min_replicas),
        is_automatic_(min_replicas == 0 && has_discovery) {}

  RedisReplicas& replicas() { return replicas_; }
  bool is_skipping() const { return is_automatic_ && replicas_.is_skipping(); }

  bool MustHold(const RedisScript& script, const redisReply& reply) const;

  // `patience` is the request's time-out.
  void Hold(RedisCompletion completion, absl::Duration patience);

  // Returns the words of a WAIT to send, or none. The connection may be silent
  // for `timeout`.
  std::vector<std::string> NextWait(absl::Duration timeout, MonotonicTime now,
                                    Completions* completions);
  void OnWait(const redisReply& reply, MonotonicTime now,
              Completions* completions);

  // The connection is lost.
  void FailAll(const absl::Status& why, Completions* completions);

  // See LockBackend::SafetyWarnings. Empty if there is none.
  std::string Warning() const;

 private:
  void CoverAll();
  void Finish(const absl::Status& status, Completions* completions);

  const int min_replicas_;
  const bool is_automatic_;
  RedisReplicas replicas_;
  Completions covered_;  // By the latest WAIT.
  Completions later_;
  absl::Duration patience_ = absl::InfiniteDuration();  // The least of both.
  bool in_flight_ = false;
  MonotonicTime sent_at_;
  absl::Status forbidden_;  // The server's refusal of the latest WAIT.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONFIRMATIONS_H_
