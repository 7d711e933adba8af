// SPDX-License-Identifier: Apache-2.0
//
// RedisReplicas: decides how many replicas of one master must have a grant,
// unless min_replicas says so. It does no I/O.
//
// A replica that is down and one that was just promoted are both silent. So the
// number rises on any sign of a replica, but falls only when discovery confirms
// the master after the silence began. DESIGN.md has the rules.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLICAS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLICAS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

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
    kConfirmedBySome,  // Another Sentinel may be running a fail-over.
    kConfirmed,
  };
  Standing standing = Standing::kUnknown;
  MonotonicTime asked_at = MonotonicTime::InfinitePast();
  int replicas = 0;
  int replicas_up = 0;
};

// What the master's own INFO says.
struct RedisReplication {
  int64_t offset = 0;
  std::vector<int64_t> replica_offsets = {};  // Of those that are in contact.
};

class TRIVET_EXPORT RedisReplicas {
 public:
  void OnView(const RedisMasterView& view);
  void OnInfo(const RedisReplication& info, MonotonicTime now);

  // The argument for the next WAIT.
  int Needed(MonotonicTime now);

  // Reports a WAIT that `count` replicas have confirmed, and returns whether
  // that is enough. `patience` is how long its most urgent request can wait.
  bool OnWait(int count, MonotonicTime sent_at, MonotonicTime now,
              absl::Duration patience);

  // Whether a silence has lasted so long that discovery should have ended it.
  bool IsOverdue(MonotonicTime now) const;

  bool is_confirmed() const {
    return view_.standing >= RedisMasterView::Standing::kConfirmedBySome;
  }
  bool awaits_discovery() const { return silence_.has_value(); }
  bool is_skipping() const { return needed_ < Known(); }

  // REQUIRES: is_skipping().
  std::string Warning() const;

 private:
  // Too few replicas have confirmed each WAIT since `began_at`.
  struct Silence {
    int count;
    MonotonicTime began_at;
    MonotonicTime seen_at;
    absl::Duration patience;
  };

  int Known() const;
  void Raise(int count);
  void EndUnwatchedSkip(MonotonicTime now);

  int needed_ = 0;
  RedisMasterView view_;
  int in_contact_ = 0;
  std::optional<Silence> silence_;
  // A skipped replica has caught up once it has reached this offset.
  std::optional<int64_t> catch_up_to_;
  MonotonicTime watched_at_ = MonotonicTime::InfiniteFuture();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_REPLICAS_H_
