// SPDX-License-Identifier: Apache-2.0
//
// The messages between nodes. This is a wire format; see DESIGN.md.

#ifndef TRIVET_SRC_REPLICAS_MESSAGES_H_
#define TRIVET_SRC_REPLICAS_MESSAGES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "src/embed/journal/fields.h"
#include "src/replicas/entries.h"
#include "trivet/config.h"
#include "trivet/embed/key_value_store.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

enum class Kind : uint8_t { kRequest = 1, kReply, kSync, kSynced, kHint };

struct Request {
  static constexpr Kind kKind = Kind::kRequest;
  // For kList, `work` is the first row to list of the shard of `group`.
  enum class Verb : uint8_t { kRun, kRead, kList };

  Verb verb = Verb::kRun;
  std::string key;
  std::string group;
  std::string work;
  uint64_t call = 0;
  uint64_t seen = 0;  // See ShardRouter::Route.
  uint64_t milliseconds_left = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.verb, self.key, self.group, self.work, self.call, self.seen,
          self.milliseconds_left);
  }
};

// With kUnavailable, the caller repeats its request.
struct Reply {
  static constexpr Kind kKind = Kind::kReply;

  uint64_t call = 0;
  absl::StatusCode code = absl::StatusCode::kOk;
  std::string text;  // For kList, the next row of the shard, if it has one.
  std::map<std::string, std::string> rows = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.call, self.code, self.text, self.rows);
  }
};

// The state of a copy.
struct Progress {
  bool operator==(const Progress& other) const {
    return at == other.at && draft == other.draft && cursor == other.cursor;
  }

  Position at;
  std::optional<Position> draft = {};
  std::string cursor = {};  // The draft has all entries below it.

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.at, self.draft, self.cursor);
  }
};

struct Piece {
  Progress from;
  std::optional<Position> new_draft = {};
  std::vector<std::string> batches = {};
  KeyValueStore::Writes entries = {};
  std::string cursor = {};  // Empty unless the piece is for the draft.

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.from, self.new_draft, self.batches, self.entries, self.cursor);
  }
};

struct Sync {
  static constexpr Kind kKind = Kind::kSync;

  uint64_t call = 0;
  ShardStamp stamp;
  std::optional<Piece> piece = {};
  std::optional<Progress> wanted = {};  // Asks for the piece that follows it.

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.call, self.stamp.shard, self.stamp.epoch, self.stamp.order,
          self.piece, self.wanted);
  }
};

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

// See ShardHost::Tell.
struct Hint {
  static constexpr Kind kKind = Kind::kHint;

  uint64_t version = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.version);
  }
};

// What `send` gets, sealed. A later format adds kinds, which this release
// drops.
struct Bundle {
  std::string from;
  std::string to;
  std::string cluster;  // Empty until the sender has read the table.
  uint64_t rule_hash = 0;
  std::vector<std::string> messages = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.from, self.to, self.cluster, self.rule_hash, self.messages);
  }
};

// One packed message, from or to `node`.
struct Letter {
  std::string node;
  std::string bytes;
};

template <typename Message>
std::string Pack(const Message& message) {
  std::string bytes;
  FieldWriter{&bytes}(Message::kKind, message);
  return bytes;
}

// Returns nullopt for another kind of message.
template <typename Message>
std::optional<Message> Unpack(std::string_view bytes) {
  if (bytes.empty() || static_cast<Kind>(bytes[0]) != Message::kKind)
    return std::nullopt;
  Message message;
  FieldReader reader(bytes.substr(1));  // NOLINT(misc-const-correctness)
  reader(message);
  if (!reader.Finished()) return std::nullopt;
  return message;
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_REPLICAS_MESSAGES_H_
