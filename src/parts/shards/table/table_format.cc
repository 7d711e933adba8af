// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/table/table_format.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/bytes.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/parts/shards/table/frame.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr std::string_view kTableMagic = "TVS1";
constexpr uint64_t kEpochMax = INT64_MAX;

void ReadRow(const ShardTable& table, ByteReader* reader, ShardRow& row) {
  row.epoch = reader->Varint();
  const auto head = ReadBelow<size_t>(uint64_t{2} * (kReplicasMax + 2), reader);
  while (row.copies.size() < head / 2) {
    const auto copy = ReadBelow<MemberIndex>(table.members.size(), reader);
    if (row.Has(copy)) reader->Fail();
    row.copies.push_back(copy);
  }
  if (head % 2 == 1) {
    row.to = ReadBelow<MemberIndex>(table.members.size(), reader);
    row.instead = ReadBelow<MemberIndex>(kNoMember + 1, reader);
    const bool fits = row.instead == kNoMember
                          ? row.copies.size() < table.replicas
                          : row.Has(row.instead);
    if (!fits || row.copies.empty() || row.to == row.leader()) reader->Fail();
    if (row.is_offered() && row.instead != row.leader()) reader->Fail();
  }
  if (row.epoch > kEpochMax ||
      row.copies.size() > table.replicas + (row.is_offered() ? 1 : 0))
    reader->Fail();
}

}  // namespace

std::string EncodeShardTable(const ShardTable& table) {
  std::string bytes(kTableMagic);
  ByteWriter writer(&bytes);
  writer.Varint(table.replicas);
  writer.Varint(table.begin_anew ? 1 : 0);
  writer.Varint(table.members.size());
  for (const ShardMember& member : table.members) {
    writer.Bytes(member.id);
    writer.Varint(member.weight);
    writer.U64(member.session);
  }
  writer.Varint(table.rows.size());
  for (const ShardRow& row : table.rows) {
    writer.Varint(row.epoch);
    writer.Varint(2 * row.copies.size() + (row.is_moving() ? 1 : 0));
    for (const MemberIndex copy : row.copies) writer.Varint(copy);
    if (!row.is_moving()) continue;
    writer.Varint(row.to);
    writer.Varint(row.instead);
  }
  return WithChecksum(std::move(bytes));
}

absl::StatusOr<ShardTable> DecodeShardTable(const VersionedValue& stored) {
  if (stored.version == 0) {
    return absl::NotFoundError(
        "it does not exist; check its name and the store. For a new cluster, "
        "run `trivet shards create`");
  }
  absl::StatusOr<ByteReader> body = ReadFrame(kTableMagic, stored.value);
  if (!body.ok()) return body.status();
  ByteReader& reader = *body;
  ShardTable table;
  table.replicas = ReadBelow<uint32_t>(kReplicasMax + 1, &reader);
  table.begin_anew = ReadBelow<bool>(2, &reader);
  table.members.resize(ReadBelow<size_t>(kNoMember, &reader));
  std::vector<std::string_view> ids = {""};
  for (ShardMember& member : table.members) {
    member.id = reader.Bytes(kMemberIdSizeMax);
    member.weight = ReadBelow<uint32_t>(uint64_t{1} << 32, &reader);
    member.session = reader.U64();
    ids.emplace_back(member.id);
  }
  std::sort(ids.begin(), ids.end());
  if (std::adjacent_find(ids.begin(), ids.end()) != ids.end()) reader.Fail();
  table.rows.resize(ReadBelow<size_t>(kShardsMax + 1, &reader));
  for (ShardRow& row : table.rows) ReadRow(table, &reader, row);
  table.SetStored(stored.version);
  if (reader.Finished() && table.replicas > 0 && !table.rows.empty())
    return table;
  return absl::DataLossError(
      absl::StrCat("version ", stored.version,
                   " is damaged or is not a shard table; check the name, or "
                   "write its last good value back"));
}

size_t ShardTableSizeMax(const ShardOptions& options,
                         const std::vector<ShardMember>& members,
                         uint64_t version) {
  const size_t index = members.size() <= 128     ? 1
                       : members.size() <= 16384 ? 2
                                                 : 3;
  // `epoch` is the size in bytes of a shard's epoch number, which is stored as
  // a varint. Five bytes hold numbers below 2^35. A new epoch is higher than
  // the table's version, so the loop adds bytes until twice `version` fits.
  size_t epoch = 5;
  for (uint64_t high = version >> 34; high > 0; high >>= 7) ++epoch;
  size_t size = 16 + size_t{9} * options.moves +
                options.shards * (epoch + 1 + index * options.replicas);
  for (const ShardMember& member : members) size += member.id.size() + 15;
  return size;
}

absl::Status CheckRecordFits(const ShardOptions& options,
                             const std::vector<ShardMember>& members,
                             uint64_t version) {
  const size_t size =
      ShardTableSizeMax(options, members, version) + options.shards;
  if (size <= options.table_size_max) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("with ", options.shards, " shards and ", options.replicas,
                   " copies it could reach ", size, " bytes, and the limit is ",
                   options.table_size_max));
}

ShardTable NewShardTable(const ShardOptions& options) {
  return {0,
          options.replicas,
          options.begin_anew,
          {},
          std::vector<ShardRow>(options.shards)};
}

absl::Status MissingTableError() {
  return absl::NotFoundError(WithRunbook(
      runbook::kShardTableLost,
      "it is missing, but its cluster's head is there; start all nodes with "
      "their disks, and run `trivet shards recover URL`"));
}

std::string WentBackText(const char* what, uint64_t from, uint64_t to) {
  return absl::StrCat("it went back from ", what, " ", from, " to ", to);
}

absl::Status TableWentBackError(const std::string& text) {
  return absl::DataLossError(
      text + "; restore its latest value before you restart a node");
}

absl::Status OfTable(const std::string& name, const absl::Status& status) {
  return WithContext("shard table " + Quoted(name), Unmarked(status));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
