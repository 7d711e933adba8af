// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/repair/stopped_log.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/txn/codec.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

absl::Status StoppedLog::Read(Edit* edit, const std::string& role) {
  edit_ = edit;
  id_ = edit->IdOf(role);
  head_ = edit->Read<LogHeadEntry>(KeyOf(Table::kLogHead, id_))
              .value_or(LogHeadEntry());
  for (LogIndex index = head_.first; index <= head_.last; ++index) {
    const std::string key = KeyOf(Table::kRecord, id_, index);
    const std::optional<BytesEntry> entry = edit->Read<BytesEntry>(key);
    if (!entry.has_value()) {
      edit->FailAsDamaged(key);
      break;
    }
    absl::StatusOr<TxnRecord> record =
        internal::DecodeRecord(entry->bytes, &peers_);
    if (!record.ok()) return record.status();
    records_.push_back({index, *std::move(record)});
  }
  return edit->status();
}

void StoppedLog::SetEpoch(Epoch epoch) {
  head_.epoch = epoch;
  edit_->Write(KeyOf(Table::kLogHead, id_), head_);
}

void StoppedLog::Append(const TxnRecord& record) {
  edit_->Write(KeyOf(Table::kRecord, id_, ++head_.last),
               BytesEntry{internal::EncodeRecord(record, peers_)});
  edit_->Write(KeyOf(Table::kLogHead, id_), head_);
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
