// SPDX-License-Identifier: Apache-2.0
//
// Link: a leader's connection to one other replica of its shard (R3). The link
// sends data in *pieces*, each inside a Sync message, and has at most one Sync
// outstanding. If no reply arrives, the link asks for the replica's state
// instead of resending the piece, because a second copy of the piece would only
// add to the load of a slow network.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_LINK_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_LINK_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class Link {
 public:
  Link(Context* context, std::string node)
      : context_(*context), node_(std::move(node)) {}

  const std::string& node() const { return node_; }
  // Returns the durable state that the replica has reported in its last reply.
  const std::optional<Progress>& known() const { return known_; }
  bool IsAt(const Position& at) const {
    return known_.has_value() && known_->at == at;
  }

  // Returns the size of the latest Sync that Push or Pull has sent.
  size_t sent_bytes() const { return sent_bytes_; }

  // Push sends the next piece to the other replica, or asks for that replica's
  // state if the state is unknown. Pull requests a piece from the other
  // replica. Both methods do nothing while a Sync is outstanding, or during the
  // short pause after an error.
  void Push(const ShardStamp& stamp, const Copy& copy);
  void Pull(const ShardStamp& stamp, const Copy& copy);

  // Returns true if `synced` is a successful reply to the unanswered Sync.
  bool OnSynced(const Synced& synced);

  // Checks on the outstanding Sync. If the reply is late but the Sync has not
  // timed out, asks the replica for its state. If the Sync has timed out,
  // records an error. Returns the link's latest error, but returns each error
  // only once.
  absl::Status Poll(const ShardStamp& stamp);

 private:
  bool MayAsk() const { return call_ == 0 && context_.now >= next_at_; }
  void Ask(Sync sync);
  void Fail(const std::string& why);

  Context& context_;
  const std::string node_;
  std::optional<Progress> known_;
  uint64_t call_ = 0;
  size_t sent_bytes_ = 0;
  bool is_large_ = false;
  MonotonicTime asked_at_;
  MonotonicTime next_at_ = MonotonicTime::InfinitePast();
  // `stalls_` counts consecutive replies in which the replica has made no
  // progress, and `failures_` counts consecutive errors of the link.
  int stalls_ = 0;
  int failures_ = 0;
  absl::Status error_;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_LINK_H_
