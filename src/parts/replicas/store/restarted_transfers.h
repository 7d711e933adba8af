// SPDX-License-Identifier: Apache-2.0
//
// RestartedTransfers: notices when this node is sent the same shard from its
// start again and again. Only the receiver reports that in its Health(),
// because one faulty receiver must not make all of its senders unhealthy.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_RESTARTED_TRANSFERS_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_RESTARTED_TRANSFERS_H_

#include <map>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class RestartedTransfers {
 public:
  // Call it for each piece of a transfer of a whole shard.
  void OnPiece(MonotonicTime now, ShardId shard, bool is_first) {
    Transfer& transfer = unfinished_[shard];
    if (now >= transfer.forget_at) transfer.starts = 0;
    if (is_first) ++transfer.starts;
    transfer.forget_at = now + kForgetAfter;
  }

  // Call it once this node has the whole shard.
  void OnFinished(ShardId shard) { unfinished_.erase(shard); }

  absl::Status Health(MonotonicTime now) const {
    for (const auto& [shard, transfer] : unfinished_) {
      if (transfer.starts < kStartsMax || now >= transfer.forget_at) continue;
      return absl::UnavailableError(absl::StrCat(
          "the transfer of shard ", shard, " to this node has started ",
          transfer.starts,
          " times, and has never finished; `trivet shards status` shows the "
          "sender's error"));
    }
    return absl::OkStatus();
  }

 private:
  // A deploy can interrupt a transfer once for each of the shard's replicas.
  static constexpr int kStartsMax = 5;
  // A failed move is tried again after a minute. After a longer silence, the
  // shard has gone to another node.
  static constexpr absl::Duration kForgetAfter = absl::Minutes(3);

  struct Transfer {
    int starts = 0;
    MonotonicTime forget_at = MonotonicTime::InfinitePast();
  };

  std::map<ShardId, Transfer> unfinished_;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_RESTARTED_TRANSFERS_H_
