// SPDX-License-Identifier: Apache-2.0
//
// RedisConfirmations: holds back the replies of one connection until the
// replicas have their writes.
//
// A reply has two conditions. With min_replicas, the next WAIT must reach that
// number, or the reply fails. With discovery, an INFO follows each WAIT, and
// both are repeated until RedisReplicas accepts the write. WAIT blocks the
// connection, so only one is in flight, and it covers all earlier writes.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONFIRMATIONS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONFIRMATIONS_H_

#include <hiredis/hiredis.h>

#include <cstddef>
#include <cstdint>
#include <optional>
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
      : min_replicas_(min_replicas), has_discovery_(has_discovery) {}

  const RedisReplicas& replicas() const { return replicas_; }

  bool MustHold(const RedisScript& script, const redisReply& reply) const;

  // `patience` is the request's timeout.
  void Hold(const RedisScript& script, RedisCompletion completion,
            absl::Duration patience);

  // Whether the request must wait before it is sent, because the replicas could
  // not confirm a grant now. The unconfirmed lease would block all other
  // clients meanwhile.
  bool MustDefer(const RedisScript& script, MonotonicTime now) const;
  // Calls `go_on` when MustDefer may have become false. `lease` identifies the
  // request.
  void Defer(std::string lease, RedisCompletion go_on, absl::Duration patience);
  // Fails the deferred request of `lease`, which would otherwise be sent after
  // a later request for the same lease.
  void Withdraw(const std::string& lease, Completions* completions);

  // Returns the words of a WAIT to send, or none. The connection may be silent
  // for `timeout`.
  std::vector<std::string> NextWait(absl::Duration timeout, MonotonicTime now,
                                    Completions* completions);
  void OnWait(const redisReply& reply, Completions* completions);

  // When to send INFO, if none is in flight. One must also follow each WAIT.
  MonotonicTime probe_at() const { return probe_at_; }
  void OnInfo(const absl::StatusOr<RedisReplication>& info, MonotonicTime now,
              Completions* completions);
  void OnView(const RedisMasterView& view);

  // The connection is lost.
  void FailAll(const absl::Status& why, Completions* completions);

  // See LockBackend::SafetyWarnings. Empty if there is none.
  std::string Warning() const;

  bool holds_replies() const { return !held_.empty(); }

 private:
  struct Held {
    RedisCompletion completion;
    absl::Duration patience;
    bool needs_minimum;
    bool needs_promotable;
    bool is_covered = false;             // By the latest WAIT.
    std::optional<int64_t> offset = {};  // The master's, at or after the write.
    std::string deferred_lease = {};
  };

  void FailHeld(const absl::Status& why, Completions* completions);
  // Completes the replies that have failed, or need nothing more.
  void Finish(Completions* completions);

  const int min_replicas_;
  const bool has_discovery_;
  RedisReplicas replicas_;
  std::vector<Held> held_;
  std::optional<RedisReplicas::Wait> answered_;  // Until its INFO arrives.
  MonotonicTime probe_at_ = MonotonicTime::InfiniteFuture();
  size_t online_ = 0;  // The replicas in the latest INFO.
  bool in_flight_ = false;
  MonotonicTime sent_at_;
  absl::Status forbidden_;  // The server's refusal of the latest WAIT.
  MonotonicTime retry_wait_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CONFIRMATIONS_H_
