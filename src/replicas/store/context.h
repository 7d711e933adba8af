// SPDX-License-Identifier: Apache-2.0
//
// Context: what the parts of a StoreMachine share.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_REPLICAS_STORE_CONTEXT_H_
#define TRIVET_SRC_REPLICAS_STORE_CONTEXT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/embed/journal/edit.h"
#include "src/replicas/messages.h"
#include "trivet/cluster/groups.h"
#include "trivet/config.h"
#include "trivet/embed/rows.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// The checks of the node's ShardNode. No pass outlives a call, because the
// machine handles the next Open, Send or Drop only after the present event.
class Gate {
 public:
  virtual absl::Status MayRead(const std::string& group, uint64_t seen) = 0;
  virtual absl::StatusOr<ShardStamp> NextStamp(const std::string& group) = 0;
  virtual absl::Status Admit(const ShardStamp& stamp) = 0;
  virtual void NoteWrite(const std::string& group, const std::string& node,
                         const absl::Status& result) = 0;
  // How long the present turn has taken. The user's work is most of that.
  virtual absl::Duration TurnTime() = 0;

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
  // A batch, piece or page ends once it has this size.
  size_t piece_bytes = 0;
};

// A sync or an answer that takes longer counts as failed.
inline constexpr absl::Duration kPatience = absl::Seconds(1);

// R10: no shard begins work after this part of a turn. A shard's reads, and its
// batch, also end after this time each.
inline constexpr absl::Duration kWorkSlice = absl::Milliseconds(20);

struct Context {
  struct Peer {
    MonotonicTime answered_at = MonotonicTime::InfinitePast();
    absl::Duration piece_patience = kPatience;
  };

  // Reads go through an Edit, and writes straight into `disk.unwritten`.
  Edit BeginReads() { return {&disk, 0, absl::OkStatus()}; }
  bool EndReads(const Edit& edit) {
    if (edit.ok()) return true;
    read_error = edit.status();
    read_failed_at = now;
    return false;
  }

  Settings settings;
  Gate* gate = nullptr;
  uint64_t last_call = 0;  // Random at first.
  Overlay disk = {};
  MonotonicTime now = {};
  std::map<std::string, Peer> peers = {};

  std::vector<Letter> letters = {};
  std::vector<absl::AnyInvocable<void()&&>> after_sync = {};

  absl::Status write_error = {};
  absl::Status read_error = {};
  MonotonicTime read_failed_at = MonotonicTime::InfinitePast();
  uint64_t log_bytes = 0;  // Of all live areas.
  uint64_t full_copies = 0;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_REPLICAS_STORE_CONTEXT_H_
