// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/table/node_format.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "src/internal/bytes.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/table/frame.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr std::string_view kCounterMagic = "TVM1";
constexpr std::string_view kStatusMagic = "TVN1";
constexpr std::string_view kZonesMagic = "TVZ1";

// A note is a warning that a node publishes for operators. This function
// derives the note's topic from its text, because the stored format has no
// field for the topic. The phrase below is therefore a part of the format. If
// it changed, `can-stop` would overlook a shard that cannot open.
NodeStatus::Topic TopicOf(const NodeStatus::Note& note) {
  if (note.kind == kHostErrorNote && absl::StartsWith(note.text, "Open "))
    return NodeStatus::Topic::kOpenFails;
  return NodeStatus::Topic::kOther;
}

}  // namespace

std::string DiskCounterKey(const std::string& table, const std::string& id) {
  return table + "/disk/" + id;
}

std::string StatusKey(const std::string& table, const std::string& id) {
  return table + "/status/" + id;
}

std::string ZonesKey(const std::string& table) { return table + "/zones"; }

std::string EncodeDiskCounter(const DiskCounter& mark) {
  std::string bytes(kCounterMagic);
  ByteWriter writer(&bytes);
  writer.Bytes(mark.table);
  writer.Bytes(mark.id);
  writer.U64(mark.series);
  writer.Varint(mark.count);
  writer.Varint(mark.table_version);
  writer.Varint(mark.is_accepted ? 1 : 0);
  writer.Varint(mark.must_yield ? 1 : 0);
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<DiskCounter> DecodeDiskCounter(const VersionedValue& stored) {
  return DecodeRegister<DiskCounter>(
      kCounterMagic, stored, [](ByteReader& reader, DiskCounter& mark) {
        mark.table = reader.Bytes(SIZE_MAX);
        mark.id = reader.Bytes(kMemberIdSizeMax);
        mark.series = reader.U64();
        mark.count = reader.Varint();
        mark.table_version = reader.Varint();
        mark.is_accepted = ReadBelow<bool>(2, &reader);
        mark.must_yield = ReadBelow<bool>(2, &reader);
      });
}

std::string EncodeStatus(const NodeStatus& status) {
  std::string bytes(kStatusMagic);
  ByteWriter writer(&bytes);
  writer.Varint(static_cast<uint64_t>(status.drain));
  writer.Varint(status.twin_beats);
  writer.U64(status.process);
  writer.Varint(status.short_runs);
  writer.Varint(status.notes.size());
  for (const NodeStatus::Note& note : status.notes) {
    writer.Bytes(note.kind);
    writer.Varint(note.shard.has_value() ? *note.shard + 1 : 0);
    writer.Bytes(note.text);
  }
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<NodeStatus> DecodeStatus(const VersionedValue& stored) {
  return DecodeRegister<NodeStatus>(
      kStatusMagic, stored, [](ByteReader& reader, NodeStatus& status) {
        status.drain = ReadBelow<NodeStatus::Drain>(3, &reader);
        status.twin_beats = reader.Varint();
        status.process = reader.U64();
        status.short_runs = reader.Varint();
        status.notes.resize(ReadBelow<size_t>(reader.remaining(), &reader));
        for (NodeStatus::Note& note : status.notes) {
          note.kind = reader.Bytes(SIZE_MAX);
          const auto shard = ReadBelow<ShardId>(kShardsMax + 1, &reader);
          if (shard > 0) note.shard = shard - 1;
          note.text = reader.Bytes(SIZE_MAX);
          note.topic = TopicOf(note);
        }
      });
}

std::string EncodeZones(const NodeZones& zones) {
  std::string bytes(kZonesMagic);
  ByteWriter writer(&bytes);
  writer.Varint(zones.size());
  for (const auto& [id, zone] : zones) {
    writer.Bytes(id);
    writer.Bytes(zone);
  }
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<NodeZones> DecodeZones(const VersionedValue& stored) {
  return DecodeRegister<NodeZones>(
      kZonesMagic, stored, [](ByteReader& reader, NodeZones& zones) {
        const auto count = ReadBelow<size_t>(reader.remaining() + 1, &reader);
        for (size_t i = 0; i < count; ++i) {
          const std::string id(reader.Bytes(kMemberIdSizeMax));
          if (i > 0 && id <= zones.rbegin()->first) reader.Fail();
          zones[id] = reader.Bytes(kZoneSizeMax);
        }
      });
}

absl::Status OfRegister(const std::string& key, const absl::Status& status) {
  return WithContext("register " + Quoted(key, key.size()), Unmarked(status));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
