// SPDX-License-Identifier: Apache-2.0

#include "src/txn/repair/stored_log.h"

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/wait.h"
#include "src/txn/codec.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

std::map<TxnKey, CommitDecided> StoredLog::UnendedCommits() const {
  std::map<TxnKey, CommitDecided> commits;
  for (const LoggedRecord& logged : records_) {
    if (const auto* commit = std::get_if<CommitDecided>(&logged.record))
      commits[commit->txn] = *commit;
  }
  for (const LoggedRecord& logged : records_) {
    if (const auto* ended = std::get_if<Ended>(&logged.record))
      commits.erase(ended->txn);
  }
  return commits;
}

absl::Status StoredLog::Load(
    absl::FunctionRef<absl::Status(LogStore::Visitor)> read) {
  records_.clear();
  absl::Status status = read([this](LogIndex index, std::string_view bytes) {
    auto record = DecodeRecord(bytes, &peers_);
    if (!record.ok()) return record.status();
    records_.push_back({index, *std::move(record)});
    return absl::OkStatus();
  });
  is_read_ = status.ok();
  if (!is_read_) records_.clear();
  return status;
}

absl::Status StoredLog::Claim(LogStore* store, Epoch wanted) {
  return Load([&](LogStore::Visitor visit) {
    const absl::StatusOr<Epoch> epoch = store->Claim(wanted, visit);
    if (epoch.ok()) epoch_ = *epoch;
    return epoch.status();
  });
}

absl::Status StoredLog::Amend(
    Epoch epoch_min,
    absl::FunctionRef<absl::StatusOr<std::vector<TxnRecord>>()> amendment) {
  const absl::StatusOr<LogStore*> store = TakeOver();
  absl::Status status = store.status();
  if (status.ok() && epoch_ < epoch_min) status = Claim(*store, epoch_min);
  if (!status.ok()) return status;
  const absl::StatusOr<std::vector<TxnRecord>> records = amendment();
  if (!records.ok() || records->empty()) return records.status();
  std::vector<std::string> encoded;
  for (const TxnRecord& record : *records)
    encoded.push_back(EncodeRecord(record, peers_));
  const auto last = Block<absl::StatusOr<LogIndex>>([&](auto done) {
    (*store)->Append(epoch_, std::move(encoded), Durability::kForced,
                     std::move(done));
  });
  if (!last.ok()) return last.status();
  LogIndex index = *last - records->size();
  for (const TxnRecord& record : *records)
    records_.push_back({++index, record});
  return absl::OkStatus();
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
