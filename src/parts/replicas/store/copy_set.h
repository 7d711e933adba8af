// SPDX-License-Identifier: Apache-2.0
//
// CopySet: all replicas of shards on one node, whether the node leads them,
// follows them or is still receiving them. The set works in *turns*, so that
// one disk sync covers the writes of all shards. One turn has these steps:
//
//   events, EndTurn --> send the messages --> write and sync --> OnWritten
//
// A CopySet is not a pure state machine: it reads the store, runs the user's
// request handler, and reads the clock to time that handler. The StoreDriver
// does all writing and sending.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_COPY_SET_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_COPY_SET_H_

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "src/parts/replicas/store/leader.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class CopySet {
 public:
  using Done = Leader::Done;

  explicit CopySet(Context* context) : context_(*context) {}

  absl::Status Load();

  // These methods report events to the set. OnOpen, OnMoveStep and OnDrop
  // implement the calls that the ShardNode makes on its ShardHost.
  void OnLetter(Letter letter);
  void OnOpen(const ShardStamp& stamp, const std::vector<std::string>& copies,
              Done done);
  void OnMoveStep(const ShardStamp& stamp, const std::string& to,
                  Leader::MoveStep step, Done done);
  void OnDrop(ShardId shard, Done done);

  void EndTurn();
  void OnWritten(const absl::Status& result);

  // Returns the time at which the next turn must run, even if no event arrives.
  MonotonicTime NextWakeup() const;

 private:
  void OnRequest(std::string from, Request request);
  void OnSync(std::string from, Sync sync);
  void TellOfSlowHandler(const std::string& leader);
  Leader* Wake(ShardId shard);
  void Resign(ShardId shard);
  void FinishAfterSync(Done done);
  void ShareWork();
  void Sweep();
  void TrimLogs();

  Context& context_;
  std::deque<Copy> copies_;
  std::map<ShardId, Leader> leaders_;
  // The shards that this node leads and that have unfinished work.
  std::set<ShardId> awake_;
  // These shards might have obsolete data in the store, which the method Sweep
  // has yet to delete.
  std::set<ShardId> unswept_;
  // Sweep could not read the store for these shards, and tries them again at
  // `sweep_again_at_`.
  std::set<ShardId> unreadable_;
  MonotonicTime sweep_again_at_;
  ShardId last_worked_ = 0;
  bool is_due_ = false;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_COPY_SET_H_
