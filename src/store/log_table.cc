// SPDX-License-Identifier: Apache-2.0

#include "src/store/log_table.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr std::string_view kBatchMagic = "TVL1";

LogIndex EndOf(const LogSnapshot& log) {
  return log.head.first + log.records.size();
}

absl::Status AddBatch(std::string_view batch, LogSnapshot* log) {
  const LogIndex first = EndOf(*log);
  ByteReader whole(batch);
  const std::string_view body = whole.Raw(batch.size() - sizeof(uint32_t));
  const bool is_intact = whole.U32() == Crc32c(body) && !body.empty();
  ByteReader reader(body);
  if (is_intact && reader.Raw(kBatchMagic.size()) != kBatchMagic) {
    return absl::UnimplementedError(
        "a newer version of trivet wrote it; upgrade this one");
  }
  if (!is_intact || reader.U64() != first || reader.remaining() == 0)
    reader.Fail();
  while (reader.remaining() > 0)
    log->records.emplace_back(reader.Bytes(body.size()));
  log->batch_starts.push_back(first);
  if (reader.ok() && EndOf(*log) <= log->head.next) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the batch of record ", first, " is damaged or missing"));
}

absl::Status AddBatches(LogTable* table, LogSnapshot* log) {
  while (EndOf(*log) < log->head.next) {
    const auto batches = table->ReadBatches(EndOf(*log));
    if (!batches.ok()) return batches.status();
    if (batches->empty()) return AddBatch("", log);
    for (const std::string& batch : *batches) {
      absl::Status added = AddBatch(batch, log);
      if (!added.ok() || EndOf(*log) == log->head.next) return added;
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<LogHead> LogHead::Parse(const std::string& epoch,
                                       const std::string& first,
                                       const std::string& next) {
  LogHead head;
  if (absl::SimpleAtoi(epoch, &head.epoch) &&
      absl::SimpleAtoi(first, &head.first) &&
      absl::SimpleAtoi(next, &head.next) && head.first >= 1 &&
      head.first <= head.next)
    return head;
  return absl::DataLossError(
      absl::StrCat("its head is damaged: epoch ", Quoted(epoch), ", first ",
                   Quoted(first), ", next ", Quoted(next)));
}

absl::Status LogTable::Named(const absl::Status& status) const {
  return WithContext("log " + Quoted(name()), Unmarked(status));
}

std::string TakeLogBatch(LogIndex first,
                         absl::Span<const std::string>* records) {
  if (records->empty()) return "";
  std::string batch(kBatchMagic);
  ByteWriter writer(&batch);
  writer.U64(first);
  do {
    writer.Bytes(records->front());
    records->remove_prefix(1);
  } while (!records->empty() &&
           batch.size() + records->front().size() <= kLogBatchSizeMax);
  writer.U32(Crc32c(batch));
  return batch;
}

// A writer may trim batches during the read, which looks like data loss. The
// read therefore starts again if the first index has changed meanwhile.
absl::StatusOr<LogSnapshot> LogSnapshot::Read(LogTable* table) {
  absl::StatusOr<LogHead> stored = table->ReadHead();
  for (int attempt = 0; attempt < 100; ++attempt) {
    if (!stored.ok()) return stored.status();
    LogSnapshot log;
    log.head = *stored;
    absl::Status read = AddBatches(table, &log);
    if (read.ok()) return log;
    if (!absl::IsDataLoss(read)) return read;
    stored = table->ReadHead();
    if (stored.ok() && stored->first == log.head.first) return read;
  }
  return absl::UnavailableError(
      "it changes faster than it can be read; try again");
}

absl::Status LogSnapshot::Visit(LogStore::Visitor visit) const {
  absl::Status status;
  for (size_t i = 0; i < records.size() && status.ok(); ++i)
    status = visit(head.first + i, records[i]);
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
