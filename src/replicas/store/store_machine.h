// SPDX-License-Identifier: Apache-2.0
//
// StoreMachine: one node's copies, as leader, follower and receiver. It works
// in *turns*, so that one sync covers all shards:
//
//   events, EndTurn --> send the letters --> write --> OnWritten
//
// It reads the store, but has no other I/O, no clock and no thread.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_REPLICAS_STORE_STORE_MACHINE_H_
#define TRIVET_SRC_REPLICAS_STORE_STORE_MACHINE_H_

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/replicas/messages.h"
#include "src/replicas/store/context.h"
#include "src/replicas/store/copy.h"
#include "src/replicas/store/leader_machine.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class StoreMachine {
 public:
  using Done = LeaderMachine::Done;

  explicit StoreMachine(Context* context) : context_(*context) {}

  absl::Status Load();

  // Events. The last three are the calls of a ShardHost.
  void OnLetter(Letter letter);
  void OnOpen(const ShardStamp& stamp, const std::vector<std::string>& copies,
              Done done);
  void OnMoveStep(const ShardStamp& stamp, const std::string& to,
                  LeaderMachine::MoveStep step, Done done);
  void OnDrop(ShardId shard, Done done);

  void EndTurn();
  void OnWritten(const absl::Status& result);

  // When it needs a turn although nothing happens.
  MonotonicTime NextWakeup() const;

 private:
  void OnRequest(std::string from, Request request);
  void OnSync(std::string from, Sync sync);
  LeaderMachine* Wake(ShardId shard);
  void Resign(ShardId shard);
  void FinishAfterSync(Done done);
  void ShareWork();
  void Sweep();
  void TrimLogs();

  Context& context_;
  std::deque<Copy> copies_;
  std::map<ShardId, LeaderMachine> leaders_;
  std::set<ShardId> awake_;  // The leaders that have unfinished work.
  std::set<ShardId> unswept_;
  std::set<ShardId> unreadable_;  // Their sweep goes on at `sweep_again_at_`.
  MonotonicTime sweep_again_at_;
  ShardId last_worked_ = 0;
  bool is_due_ = false;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_REPLICAS_STORE_STORE_MACHINE_H_
