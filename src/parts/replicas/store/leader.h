// SPDX-License-Identifier: Apache-2.0
//
// Leader: runs and replicates the requests of one shard, from a call of
// ShardHost::Open until the next Open or Drop. The leader replicates writes in
// *batches*, one batch at a time. In the states kIdle and kReplicating, it can
// also be running a *move*, which sends the shard to another node in steps.
//
//   kLeveling --> kIdle <--> kReplicating
//       `-------> kFailed
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_LEADER_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_LEADER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "src/parts/replicas/store/link.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class Leader {
 public:
  // This callback reports the result of a ShardHost method to the ShardNode.
  // The bool matters only for ShardHost::SendAhead, where true means that more
  // data remains to be sent.
  using Done = ShardHost::More;

  Leader(Context* context, Copy* copy, const ShardStamp& stamp,
         const std::vector<std::string>& followers, Done opened);

  // These methods report events to the leader. The caller must call Advance
  // afterwards.
  void OnRequest(std::string from, Request request);
  void OnSynced(Synced synced);
  void OnOwnSync();
  enum class MoveStep { kFirst, kNext, kLast };
  void OnMoveStep(const ShardStamp& stamp, const std::string& to, MoveStep step,
                  Done done);

  void Advance();
  bool needs_ticks() const {
    return state_ == State::kReplicating || done_ != nullptr ||
           !queue_.empty() || !reads_.empty();
  }
  // Runs waiting requests, but only for a limited time, so that the other
  // shards get to run theirs (R10).
  void Work();
  bool has_work() const { return !reads_.empty() || MayBeginBatch(); }

  // Tells the caller of each unanswered request to retry.
  void DeferAll(std::string_view why);

 private:
  enum class State {
    kLeveling,     // The leader is making all replicas equal.
    kFailed,       // kLeveling has failed; the leader waits for a new Open.
    kIdle,         // All replicas are equal, so a batch may begin.
    kReplicating,  // Some replicas have yet to confirm the latest batch.
  };

  struct Incoming {
    std::string from;
    Request request;
    MonotonicTime deadline;
    Reply reply = {};
  };

  // Pending describes the batch that some replicas have yet to confirm.
  struct Pending {
    std::vector<Incoming> requests;
    std::set<std::string> groups;
    MonotonicTime began_at;
    bool is_synced = false;
    bool has_large_request = false;
  };

  struct Move {
    Link link;
    ShardStamp stamp = {};
    bool is_last = false;
    // R6: the number of bytes that the leader may still write to the shard
    // before the move's next step begins, or nullopt for no limit. Without a
    // limit, new writes could arrive faster than the move sends them, so the
    // move might never end.
    std::optional<int64_t> credit = {};
    Position goal = {};
  };

  void Level();
  bool MayBeginBatch() const;
  size_t ChooseRequests();
  void BeginBatch();
  void Replicate();
  void AdvanceMove(Move& move);
  void PinLogForMove();
  void Read(Incoming in);
  void Answer(const Incoming& in, const Reply& reply);
  void Defer(const Incoming& in, std::string_view why);
  void Note(const std::string& node, const absl::Status& result);
  void Finish(absl::StatusOr<bool> result);

  Context& context_;
  Copy& copy_;
  State state_ = State::kLeveling;
  ShardStamp stamp_;
  std::vector<Link> followers_;
  // The ShardNode's callback for the operation in progress, which is either an
  // Open or one step of a move.
  Done done_;
  std::optional<Move> move_;

  std::deque<Incoming> queue_;
  std::deque<Incoming> reads_;
  // These reads would see unconfirmed writes, so they wait until all replicas
  // have confirmed the batch in `pending_`.
  std::vector<Incoming> dirty_reads_;
  Pending pending_;
  bool small_requests_go_next_ = false;
  std::set<std::pair<std::string, uint64_t>> unanswered_;
  MonotonicTime clock_origin_;
  // The key at which the next batch resumes the search for expired receipts
  // (the stored outcomes of requests).
  std::string swept_;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_LEADER_H_
