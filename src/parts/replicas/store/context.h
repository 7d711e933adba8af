// SPDX-License-Identifier: Apache-2.0
//
// Context: the settings and state that a CopySet shares with its Copy, Leader
// and Link objects.
//
// These objects work in *turns*. In one turn, the store's thread handles the
// queued events, runs waiting requests, and then writes all changes with one
// disk sync.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_CONTEXT_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_CONTEXT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/restarted_transfers.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// Gate: the interface through which the replication code reads the clock, logs
// events, and asks the ShardNode for permission to read or write a shard.
//
// Other users of a ShardNode hold a pass during each read or write, so that the
// shard is not reopened or dropped meanwhile. The replication code holds none,
// because it opens, drops, reads and writes shards on a single thread.
class Gate {
 public:
  virtual absl::Status MayRead(const std::string& group, uint64_t seen) = 0;
  virtual absl::StatusOr<ShardStamp> NextStamp(const std::string& group) = 0;
  virtual absl::Status Admit(const ShardStamp& stamp) = 0;
  virtual void NoteWrite(const std::string& group, const std::string& node,
                         const absl::Status& result) = 0;
  // Returns the time since the current turn began. Most of that time is spent
  // in the user's request handler.
  virtual absl::Duration TurnTime() = 0;
  // Logs the event `name` as a warning.
  virtual void Warn(std::string name, std::string message) = 0;

 protected:
  ~Gate() = default;
};

struct Settings {
  std::string self;
  RowWork work;
  GroupRule groups;
  uint32_t shards = 0;
  absl::Duration key_retention;
  size_t log_bytes = 0;
  // The target size in bytes of a batch of writes, of a replication message (a
  // Piece), and of one reply to ListAsync.
  size_t piece_bytes = 0;
};

// The timeout for a disk sync, and for a request to another replica.
inline constexpr absl::Duration kPatience = absl::Seconds(1);

// R10: the time slice for running the user's handler. The slice limits three
// things separately: the reads of one shard, the next batch of writes of one
// shard, and all shards together in one turn. Once the shards have together
// used up the slice, the remaining shards wait for the next turn.
inline constexpr absl::Duration kWorkSlice = absl::Milliseconds(20);

// RecentDelay: the longest recent delay that is no fault of a disk or a link,
// such as the wait behind a large message. Replication timeouts grow with such
// delays (R12, R14).
class RecentDelay {
 public:
  // The timeouts already allow for delays below kMin.
  static constexpr absl::Duration kMin = absl::Milliseconds(500);
  // This cap ensures that a broken link still times out.
  static constexpr absl::Duration kMax = absl::Seconds(4);

  void Note(MonotonicTime now, absl::Duration delay) {
    longest_ = std::max(std::min(delay, kMax), At(now));
    noted_at_ = now;
  }

  // After a delay, the result falls by 1 s every 8 s, down to zero.
  absl::Duration At(MonotonicTime now) const {
    return std::max(longest_ - (now - noted_at_) / 8, absl::ZeroDuration());
  }

 private:
  absl::Duration longest_;
  MonotonicTime noted_at_ = MonotonicTime::InfinitePast();
};

struct Context {
  struct Peer {
    MonotonicTime answered_at = MonotonicTime::InfinitePast();
    absl::Duration piece_patience = kPatience;
    RecentDelay slow_ping;
  };

  // To read the store, use the Edit that BeginReads returns, which remembers
  // the first read error. EndReads copies that error to `read_error`, and
  // returns whether all reads have succeeded. Writes do not use the Edit; they
  // wait in `disk.unwritten` until the end of the turn.
  Edit BeginReads() { return {&disk, 0, absl::OkStatus()}; }
  bool EndReads(const Edit& edit) {
    if (edit.ok()) return true;
    read_error = edit.status();
    read_failed_at = now;
    return false;
  }

  Settings settings;
  Gate* gate = nullptr;
  // The id of the latest Sync message (a leader's replication request). Ids
  // start at a random number, so that a late reply from before a restart
  // matches no new Sync.
  uint64_t last_call = 0;
  Overlay disk = {};
  MonotonicTime now = {};
  std::map<std::string, Peer> peers = {};

  // The time that the user's handler has taken in the current turn, without its
  // reads of the store.
  absl::Duration handler_time = {};
  RecentDelay slow_handler = {};
  // The leaders that have been told of the latest slow turn of the handler.
  std::set<std::string> told_leaders = {};

  std::vector<Letter> letters = {};
  std::vector<absl::AnyInvocable<void()&&>> after_sync = {};

  absl::Status write_error = {};
  absl::Status read_error = {};
  MonotonicTime read_failed_at = MonotonicTime::InfinitePast();
  // The total size of the replication logs of this node's replicas. Replicas
  // that are still being rebuilt do not count.
  uint64_t log_bytes = 0;
  uint64_t full_copies = 0;
  RestartedTransfers transfers = {};
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_CONTEXT_H_
