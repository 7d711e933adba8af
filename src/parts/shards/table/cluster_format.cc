// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/table/cluster_format.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/bytes.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/table/frame.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr std::string_view kHeadMagic = "TVH1";
constexpr std::string_view kFloorMagic = "TVF1";
constexpr std::string_view kRecordMagic = "TVR1";
constexpr std::string_view kDateMagic = "TVT1";
constexpr std::string_view kAnswerMagic = "TVA1";

// Returns the shard's epoch according to the shard table in `record`, or 0 if
// the record has no table. The record also has an epoch for each copy on the
// node's disk, which is encoded as its XOR with this function's result. The two
// epochs are equal for most copies, so the encoded value usually takes one
// byte.
uint64_t RowEpoch(const NodeRecord& record, size_t shard) {
  return record.has_table() ? record.table.rows[shard].epoch : 0;
}

void WriteRecordBody(const NodeRecord& record, ByteWriter* writer) {
  writer->U64(record.cluster);
  writer->Bytes(record.has_table() ? EncodeShardTable(record.table) : "");
  writer->Varint(record.held.size());
  for (size_t shard = 0; shard < record.held.size(); ++shard) {
    const std::optional<uint64_t>& held = record.held[shard];
    writer->Varint(held.has_value() ? 1 + (*held ^ RowEpoch(record, shard))
                                    : 0);
  }
}

template <typename Value>
Value ValueOrFail(absl::StatusOr<Value> value, ByteReader* reader) {
  if (value.ok()) return *std::move(value);
  reader->Fail();
  return {};
}

void ReadRecordBody(ByteReader& reader, NodeRecord& record) {
  record.cluster = reader.U64();
  const std::string table(reader.Bytes(SIZE_MAX));
  if (!table.empty())
    record.table = ValueOrFail(DecodeShardTable({table, 1}), &reader);
  const auto shards = ReadBelow<size_t>(kShardsMax + 1, &reader);
  if (record.has_table() && shards != record.table.rows.size())
    return reader.Fail();
  record.held.resize(shards);
  for (size_t shard = 0; shard < shards; ++shard) {
    if (const uint64_t code = reader.Varint(); code > 0)
      record.held[shard] = (code - 1) ^ RowEpoch(record, shard);
  }
}

void WriteIds(const std::set<std::string>& ids, ByteWriter* writer) {
  writer->Varint(ids.size());
  for (const std::string& id : ids) writer->Bytes(id);
}

std::set<std::string> ReadIds(ByteReader& reader) {
  std::set<std::string> ids;
  const auto count = ReadBelow<size_t>(reader.remaining() + 1, &reader);
  for (size_t i = 0; i < count; ++i) {
    const std::string id(reader.Bytes(kMemberIdSizeMax));
    if (i > 0 && id <= *ids.rbegin()) reader.Fail();
    ids.insert(id);
  }
  return ids;
}

}  // namespace

std::string HeadKey(const std::string& table) { return table + "/head"; }

std::string FloorKey(const std::string& table, uint64_t era,
                     const std::string& id) {
  return absl::StrCat(table, "/floor/", ClusterText(era), "/", id);
}

std::string AnswerKey(const std::string& table, const std::string& id) {
  return table + "/answer/" + id;
}

std::string ClusterText(uint64_t cluster) {
  return absl::StrCat(absl::Hex(cluster, absl::kZeroPad16));
}

std::string EncodeHead(const ClusterHead& head) {
  std::string bytes(kHeadMagic);
  ByteWriter writer(&bytes);
  writer.U64(head.cluster);
  writer.U64(head.era);
  writer.U64(head.alarm);
  writer.Bytes(head.cause);
  WriteIds(head.answered, &writer);
  WriteIds(head.marked, &writer);
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<ClusterHead> DecodeHead(const VersionedValue& stored) {
  return DecodeRegister<ClusterHead>(kHeadMagic, stored,
                                     [](ByteReader& reader, ClusterHead& head) {
                                       head.cluster = reader.U64();
                                       head.era = reader.U64();
                                       head.alarm = reader.U64();
                                       head.cause = reader.Bytes(SIZE_MAX);
                                       head.answered = ReadIds(reader);
                                       head.marked = ReadIds(reader);
                                       if (head.cluster == 0) reader.Fail();
                                     });
}

std::string EncodeFloor(const NodeFloor& floor) {
  std::string bytes(kFloorMagic);
  ByteWriter writer(&bytes);
  writer.Varint(floor.clock);
  writer.Varint(floor.runs.size());
  for (const NodeFloor::Run& run : floor.runs) {
    writer.U64(run.id);
    writer.Varint(run.first_clock);
  }
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<NodeFloor> DecodeFloor(const VersionedValue& stored) {
  return DecodeRegister<NodeFloor>(
      kFloorMagic, stored, [](ByteReader& reader, NodeFloor& floor) {
        floor.clock = reader.Varint();
        floor.runs.resize(ReadBelow<size_t>(kFloorRunsMax + 1, &reader));
        for (NodeFloor::Run& run : floor.runs) {
          run.id = reader.U64();
          run.first_clock = reader.Varint();
        }
      });
}

std::string EncodeRecord(const NodeRecord& record) {
  std::string bytes(kRecordMagic);
  ByteWriter writer(&bytes);
  WriteRecordBody(record, &writer);
  writer.U64(record.run);
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<NodeRecord> DecodeRecord(const VersionedValue& stored) {
  return DecodeRegister<NodeRecord>(kRecordMagic, stored,
                                    [](ByteReader& reader, NodeRecord& record) {
                                      ReadRecordBody(reader, record);
                                      record.run = reader.U64();
                                    });
}

std::string EncodeDate(uint64_t seconds) {
  std::string bytes(kDateMagic);
  ByteWriter(&bytes).U64(seconds);
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<uint64_t> DecodeDate(const VersionedValue& stored) {
  return DecodeRegister<uint64_t>(
      kDateMagic, stored,
      [](ByteReader& reader, uint64_t& seconds) { seconds = reader.U64(); });
}

std::string EncodeAnswer(const NodeAnswer& answer) {
  std::string bytes(kAnswerMagic);
  ByteWriter writer(&bytes);
  writer.U64(answer.process);
  writer.Varint(answer.replicas);
  writer.Varint(answer.min_copies);
  writer.Varint(answer.has_local ? 1 : 0);
  writer.Varint(answer.is_behind ? 1 : 0);
  writer.U64(answer.alarm);
  writer.U64(answer.loss);
  writer.Bytes(EncodeDiskCounter(answer.mark));
  WriteRecordBody(answer.record, &writer);
  writer.U64(answer.date);
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<NodeAnswer> DecodeAnswer(const VersionedValue& stored) {
  return DecodeRegister<NodeAnswer>(
      kAnswerMagic, stored, [](ByteReader& reader, NodeAnswer& answer) {
        answer.process = reader.U64();
        answer.replicas = ReadBelow<uint32_t>(kReplicasMax + 1, &reader);
        answer.min_copies = ReadBelow<uint32_t>(kReplicasMax + 1, &reader);
        answer.has_local = ReadBelow<bool>(2, &reader);
        answer.is_behind = ReadBelow<bool>(2, &reader);
        answer.alarm = reader.U64();
        answer.loss = reader.U64();
        answer.mark = ValueOrFail(
            DecodeDiskCounter({std::string(reader.Bytes(SIZE_MAX)), 1}),
            &reader);
        ReadRecordBody(reader, answer.record);
        answer.date = reader.U64();
      });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
