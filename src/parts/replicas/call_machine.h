// SPDX-License-Identifier: Apache-2.0
//
// CallMachine: sends each request that the user makes on this node to the
// leader of the request's shard, and retries until a final reply arrives or the
// deadline passes (R7). The machine does not run on the store's thread, so
// calls time out punctually even if the disk hangs.
//
// The machine does no I/O, reads no clock, and is thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_CALL_MACHINE_H_
#define TRIVET_SRC_PARTS_REPLICAS_CALL_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "src/parts/replicas/messages.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class CallMachine {
 public:
  // A Find function takes a *group* (a partition key). It returns the node that
  // leads the group's shard, or "" if the shard has no leader, together with
  // the version of the shard table.
  using Find =
      std::function<std::pair<std::string, uint64_t>(const std::string&)>;

  struct Called {
    Request request;
    MonotonicTime deadline;
  };
  struct TableRead {};
  struct Ticked {};
  using Event = std::variant<Ticked, Called, Reply, Hint, TableRead>;

  struct Effects {
    void Clear() { *this = {}; }

    std::vector<Letter> letters;
    std::vector<Reply> finished;
    bool reads_table = false;
  };

  CallMachine(uint32_t shards, Find find)
      : find_(std::move(find)), loads_(shards) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;
  bool is_idle() const { return calls_.empty(); }

 private:
  // At most one read of the shard table runs at a time.
  enum class Reading {
    kIdle,     // The next read may start at `next_read_at_`.
    kRunning,  // The machine waits for the event TableRead.
  };

  struct Call {
    Request request;
    MonotonicTime deadline;
    // The time when the call began or the shard table last changed, whichever
    // is later. The longer ago that was, the longer the pauses between retries.
    MonotonicTime routed_at;
    MonotonicTime due_at = {};
    std::string leader = {};
    bool is_deferred = false;
    std::string obstacle = {};
  };

  void On(Ticked /*event*/) {}
  void On(Called event);
  void On(Reply reply);
  void On(Hint hint) { wants_table_ = wants_table_ || hint.version > version_; }
  void On(TableRead /*event*/);
  void Send(Call& call);
  void RetryAfter(Call& call, absl::Duration least);
  void Finish(Reply reply);
  size_t& LoadOfShard(const Request& request);

  Find find_;
  std::map<uint64_t, Call> calls_;
  std::set<std::pair<MonotonicTime, uint64_t>> due_;
  // The approximate memory, in bytes, that the unfinished calls use. `loads_`
  // has one entry for each shard, and `load_` is the total.
  std::vector<size_t> loads_;
  size_t load_ = 0;

  uint64_t version_ = 0;
  bool wants_table_ = true;
  Reading reading_ = Reading::kIdle;
  MonotonicTime next_read_at_ = MonotonicTime::InfinitePast();

  // These members hold the arguments of the running Step.
  MonotonicTime now_;
  Effects* effects_ = nullptr;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_CALL_MACHINE_H_
