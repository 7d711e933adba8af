// SPDX-License-Identifier: Apache-2.0
//
// The messages between nodes. This is a wire format; see DESIGN.md.

#ifndef TRIVET_SRC_PARTS_REPLICAS_MESSAGES_H_
#define TRIVET_SRC_PARTS_REPLICAS_MESSAGES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/replicas/entries.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// The network may lose any message, so a node asks again if it has had no
// answer for this long.
inline constexpr absl::Duration kAskAgain = absl::Milliseconds(250);

// R12: a message or payload of up to this size counts as small, and is allowed
// to overtake larger ones in a queue.
inline constexpr size_t kSmallBytesMax = 1024;

enum class Kind : uint8_t {
  kRequest = 1,
  kReply,
  kSync,
  kSynced,
  kHint,
  kHello
};

struct Request {
  static constexpr Kind kKind = Kind::kRequest;
  // kList returns rows of the shard that holds `group` (a partition key). For
  // this verb, `work` is the key of the row at which the listing starts.
  //
  // R13: kProbe asks whether the leader is still working on the request whose
  // id is `call`. If so, the leader sends no reply to the probe. Otherwise it
  // replies with kUnavailable. The leader treats any verb that it does not know
  // in the same way.
  enum class Verb : uint8_t { kRun, kRead, kList, kProbe };

  // Returns how long the request or its result may wait in any one queue.
  // Without this limit, an overloaded node or link would spend all its time on
  // calls that are about to time out.
  absl::Duration WaitMax() const {
    return absl::Milliseconds(milliseconds_left) / 2;
  }

  Verb verb = Verb::kRun;
  std::string key;
  std::string group;
  std::string work;
  uint64_t call = 0;
  // The version of the shard table that the caller used to find the leader.
  uint64_t seen = 0;
  uint64_t milliseconds_left = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.verb, self.key, self.group, self.work, self.call, self.seen,
          self.milliseconds_left);
  }
};

// A Reply answers a Request. The code kUnavailable tells the caller to send the
// request again, and any other code ends the call.
struct Reply {
  static constexpr Kind kKind = Kind::kReply;

  uint64_t call = 0;
  absl::StatusCode code = absl::StatusCode::kOk;
  // The result or the error message. The reply to a successful kList is
  // different: its rows are in `rows`, and `text` is the key of the first row
  // that did not fit. If the shard has no more rows, `text` is empty.
  std::string text;
  std::map<std::string, std::string> rows = {};

  // A refusal has the `code` kFailedPrecondition, and the handler's message as
  // its `text`. These fields give the handler's own code, and say whether the
  // refusal comes from a receipt. Release 0.13 sends neither field.
  absl::StatusCode refusal_code = absl::StatusCode::kOk;
  bool is_repeated_refusal = false;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.call, self.code, self.text, self.rows);
    visit.Appended(self.refusal_code, self.is_repeated_refusal);
  }
};

// Progress describes how much of a shard a node has. A node normally catches up
// from another node's log of recent writes. If it is too far behind for that,
// it builds a new replica, the *draft*, beside its outdated *live* replica
// (R6).
struct Progress {
  bool operator==(const Progress& other) const {
    return at == other.at && draft == other.draft && cursor == other.cursor;
  }

  Position at;
  std::optional<Position> draft = {};
  // The draft has received all entries whose keys sort before `cursor`.
  std::string cursor = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.at, self.draft, self.cursor);
  }
};

// A Piece is one chunk of replication data. A replica applies the piece only if
// the replica's current Progress equals `from` (R3).
struct Piece {
  Progress from;
  std::optional<Position> new_draft = {};
  std::vector<std::string> batches = {};
  KeyValueStore::Writes entries = {};
  // The value of Progress::cursor after this piece is applied. It is empty if
  // the piece updates the live replica rather than a draft.
  std::string cursor = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.from, self.new_draft, self.batches, self.entries, self.cursor);
  }
};

// A Sync is the leader's replication request. The receiver applies the enclosed
// piece, if any, and then replies with the state of its replica.
struct Sync {
  static constexpr Kind kKind = Kind::kSync;

  uint64_t call = 0;
  ShardStamp stamp;
  std::optional<Piece> piece = {};
  // R4: the leader sets this field if its own replica is behind the receiver's
  // replica. The field holds the leader's progress, and asks the receiver for
  // the data that the leader lacks.
  std::optional<Progress> wanted = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.call, self.stamp.shard, self.stamp.epoch, self.stamp.order,
          self.piece, self.wanted);
  }
};

// Synced is the reply to a Sync. A node reports its progress only once that
// progress is durable.
struct Synced {
  static constexpr Kind kKind = Kind::kSynced;

  uint64_t call = 0;
  ShardId shard = 0;
  std::string refusal = {};
  Progress progress = {};
  std::optional<Piece> piece = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.call, self.shard, self.refusal, self.progress, self.piece);
  }
};

// A Hint says that the shard table has a new version; see ShardHost::Tell.
struct Hint {
  static constexpr Kind kKind = Kind::kHint;

  uint64_t version = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.version);
  }
};

// A Hello names the sender's release of trivet, so that a receiver with a later
// release can tell which formats the sender understands. The sender can be
// rolled back at any time, so sending a Hello only once
// would not be enough. Instead, every Bundle (see below) ends with a Hello.
struct Hello {
  static constexpr Kind kKind = Kind::kHello;

  uint64_t major_version = TRIVET_VERSION_MAJOR;
  uint64_t minor_version = TRIVET_VERSION_MINOR;
  uint64_t patch_version = TRIVET_VERSION_PATCH;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.major_version, self.minor_version, self.patch_version);
  }
};

// A Bundle holds the messages for one call of ReplicatedOptions::send. The
// receiver drops messages of unknown kinds, so a later release can add kinds.
struct Bundle {
  std::string from;
  std::string to;
  // The cluster's id is empty until the sender has read the shard table.
  std::string cluster;
  uint64_t rule_hash = 0;
  std::vector<std::string> messages = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.from, self.to, self.cluster, self.rule_hash, self.messages);
  }
};

// A Letter is one encoded message. `node` is the receiver of an outgoing
// letter, and the sender of an incoming letter.
struct Letter {
  Kind kind() const { return static_cast<Kind>(bytes[0]); }

  std::string node;
  std::string bytes;
  // The following fields are set only in outgoing letters, for use by the
  // Outbox.
  uint64_t call = 0;
  absl::Duration wait_max = absl::InfiniteDuration();
};

template <typename Message>
std::string Pack(const Message& message) {
  std::string bytes;
  FieldWriter{&bytes}(Message::kKind, message);
  return bytes;
}

template <typename Message>
Letter LetterTo(std::string node, const Message& message,
                absl::Duration wait_max = absl::InfiniteDuration()) {
  return {std::move(node), Pack(message), message.call, wait_max};
}

// Returns nullopt if `bytes` is damaged, or holds another kind of message.
// Skips unknown bytes at the end, where a later release may add fields.
template <typename Message>
std::optional<Message> Unpack(std::string_view bytes) {
  if (bytes.empty() || static_cast<Kind>(bytes[0]) != Message::kKind)
    return std::nullopt;
  Message message;
  FieldReader reader(bytes.substr(1));  // NOLINT(misc-const-correctness)
  reader(message);
  if (!reader.ok()) return std::nullopt;
  return message;
}

// R12: the answer to a Ping shows that the letters sent before the ping are no
// longer queued in the network. That answer, a *pong*, is a Reply. A ping is
// encoded as a kProbe request for a call that does not exist, which every
// node answers at once.
struct Ping {
  uint64_t id = 0;
  // The latest round-trip time that the pinging node has measured on this link,
  // or the time for which that node's handler delays its answers (R14).
  absl::Duration round_trip;
};

// The ids of pings start here. Both a ping and a call put their id in
// Request::call, so their ids must differ. The ids of calls count up from a
// number below 2^63, so in practice they never reach kFirstPing.
inline constexpr uint64_t kFirstPing = uint64_t{3} << 62;

inline std::string PackPing(const Ping& ping) {
  return Pack(Request{
      Request::Verb::kProbe, "", "", "", ping.id, 0,
      static_cast<uint64_t>(absl::ToInt64Milliseconds(ping.round_trip))});
}

inline std::optional<Ping> UnpackPing(std::string_view bytes) {
  // The verb is checked first, to avoid copying the payloads of other requests.
  if (bytes.size() < 2 ||
      static_cast<Request::Verb>(bytes[1]) != Request::Verb::kProbe)
    return std::nullopt;
  const std::optional<Request> probe = Unpack<Request>(bytes);
  if (!probe.has_value() || probe->call < kFirstPing) return std::nullopt;
  return Ping{probe->call, absl::Milliseconds(probe->milliseconds_left)};
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_MESSAGES_H_
