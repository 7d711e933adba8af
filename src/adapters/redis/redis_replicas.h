// SPDX-License-Identifier: Apache-2.0
//
// RedisReplicas: decides whether a write has reached every replica of one
// master that can be promoted. It does no I/O.
//
// Replicas are told apart by their address, so that none can confirm a write in
// the place of another. One that is down and one that was just promoted are
// both silent. So a replica is *skipped*, which means that writes no longer
// wait for it, only when discovery confirms the master after the silence began.
// DESIGN.md has the rules.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLICAS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLICAS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What a round of discovery says about a master.
struct RedisMasterView {
  enum class Standing {
    kUnknown,  // Too few servers have answered.
    kFailingOver,
    kConfirmedBySome,  // Another Sentinel may be running a failover.
    kConfirmed,
  };
  struct Replica {
    bool is_up = false;
    bool is_promotable = false;
  };

  // Adds another Sentinel's replicas. Any Sentinel may run the failover.
  void Merge(const RedisMasterView& other);

  Standing standing = Standing::kUnknown;
  MonotonicTime asked_at = MonotonicTime::InfinitePast();
  std::map<std::string, Replica> replicas = {};  // By their address.
  size_t hidden = 0;  // Further ones, with `replica-announced no`.
};

// What the master's own INFO says.
struct RedisReplication {
  struct Replica {
    int64_t offset = 0;
    bool is_in_contact = true;
  };
  int64_t offset = 0;
  std::map<std::string, Replica> online = {};  // By their address.
  bool is_replica = false;
};

class TRIVET_EXPORT RedisReplicas {
 public:
  struct Wait {
    int count;  // The reply.
    MonotonicTime sent_at;
  };

  // The view takes effect with the next OnInfo.
  void OnView(const RedisMasterView& view);

  // `wait` is the WAIT directly before this INFO, if there was one. Returns
  // whether the writes before that WAIT count. `patience` is the timeout of
  // the most urgent request that is held back.
  bool OnInfo(const RedisReplication& info, const std::optional<Wait>& wait,
              absl::Duration patience, MonotonicTime now);

  // Whether the writes up to the master's `offset` count.
  // REQUIRES: the latest INFO followed those writes.
  bool HaveReached(int64_t offset) const;

  // The argument for the next WAIT.
  int Needed() const;

  // Whether a replica may have been promoted. No write counts then.
  bool IsInDoubt() const;

  // Whether the master is known to have no replica.
  bool AreNone(MonotonicTime now) const;

  bool AwaitsDiscovery() const;

  // Whether a silence has lasted so long that discovery should have ended it.
  bool IsOverdue(MonotonicTime now) const;

  bool is_confirmed() const {
    return view_.standing >= RedisMasterView::Standing::kConfirmedBySome;
  }

  // Names the replicas that are skipped. Empty if there is none.
  std::string Warning() const;

 private:
  // A replica is disconnected, or has not reached `goal`.
  struct Silence {
    int64_t goal;
    MonotonicTime began_at;  // When its confirmation was due.
    MonotonicTime seen_at;
  };
  struct Replica {
    std::optional<int64_t> offset;  // None while it is disconnected.
    std::optional<Silence> silence;
    bool is_skipped = false;
  };

  void ReadOffsets(const RedisReplication& info, MonotonicTime now);
  void ReadWait(const RedisReplication& info, const Wait& wait);
  void SkipSilentReplicas();
  bool IsPromotable(const std::string& address) const;
  bool IsAwaited(const std::string& address) const;
  bool RulesOutPromotionUntil(MonotonicTime time) const;

  RedisMasterView view_;
  std::map<std::string, Replica> replicas_;  // Those that INFO has shown.
  // If set, a replica that INFO has never shown may have been promoted at any
  // time up to this one.
  std::optional<MonotonicTime> unwatched_until_;
  MonotonicTime watched_at_ = MonotonicTime::InfinitePast();
  MonotonicTime failing_over_at_ = MonotonicTime::InfinitePast();
  absl::Duration patience_;
  // The number of replicas that are not awaited, but whose confirmations ended
  // the last WAIT before the awaited replicas had confirmed.
  int ahead_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLICAS_H_
