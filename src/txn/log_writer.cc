// SPDX-License-Identifier: Apache-2.0

#include "src/txn/log_writer.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/call_watch.h"
#include "src/internal/status.h"
#include "src/internal/strings.h"
#include "src/internal/wait.h"
#include "src/txn/codec.h"
#include "src/txn/peer_table.h"
#include "src/txn/shared_peers.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Whether the record can wait for the sync of a later append. Delaying these
// records delays only an ack or garbage collection.
bool CanWait(const TxnRecord& record) {
  return std::holds_alternative<Resolved>(record) ||
         std::holds_alternative<HorizonPassed>(record);
}

}  // namespace

absl::Status CheckRecordSize(const LogStore& log, std::string_view field,
                             size_t value, size_t record_size) {
  if (record_size <= log.RecordSizeMax()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      Sv(field), " is ", value, ", which needs records of ", record_size,
      " bytes; RecordSizeMax of the log is ", log.RecordSizeMax(),
      "; lower the option or raise the log's limit"));
}

absl::StatusOr<ClaimedLog> ClaimLog(LogStore* log, Epoch wanted,
                                    std::string_view owner,
                                    bool (*belongs)(const TxnRecord& record),
                                    PeerTable* peers) {
  ClaimedLog claimed;
  const auto visit = [&](LogIndex index, std::string_view bytes) {
    absl::StatusOr<TxnRecord> record = DecodeRecord(bytes, peers);
    if (!record.ok()) {
      return WithContext(absl::StrCat("record ", index), record.status());
    }
    if (!belongs(*record)) {
      return absl::DataLossError(
          absl::StrCat("record ", index,
                       " was written by the other role; a coordinator and a "
                       "participant need separate logs"));
    }
    claimed.records.push_back({index, *std::move(record)});
    return absl::OkStatus();
  };
  const absl::StatusOr<Epoch> epoch = log->Claim(wanted, visit);
  if (!epoch.ok()) {
    return WithContext(absl::StrCat("claiming the log of ", Sv(owner)),
                       epoch.status());
  }
  claimed.epoch = *epoch;
  return claimed;
}

absl::Status LogReplayError(std::string_view owner, const absl::Status& why) {
  return WithContext(absl::StrCat("the log of ", Sv(owner)), why);
}

absl::StatusOr<LogIndex> AppendAndWait(LogStore* log, Epoch epoch,
                                       std::string record,
                                       const AppendWait& wait) {
  constexpr absl::Duration kPoll = absl::Milliseconds(50);
  const PendingResult<absl::StatusOr<LogIndex>> pending;
  log->Append(epoch, {std::move(record)}, Durability::kForced,
              pending.Callback());
  for (absl::Duration waited; waited < wait.timeout; waited += kPoll) {
    if (auto index = pending.Wait(kPoll)) return *std::move(index);
    if (wait.is_cancelled != nullptr && wait.is_cancelled())
      return absl::CancelledError("the role was stopped while it opened");
  }
  return absl::DeadlineExceededError(
      absl::StrCat(AppendIsOverdue(wait.timeout).message(),
                   ". If it does so on an event loop, keep that loop running, "
                   "and use Participant::OpenAsync on the loop's thread"));
}

absl::Status AppendIsOverdue(absl::Duration age) {
  return absl::DeadlineExceededError(absl::StrCat(
      "LogStore::Append has not completed in ", absl::ToInt64Seconds(age),
      "s; unless this process was paused, check the log's disk or server, and "
      "that the log always calls `done`"));
}

void LogWriter::Write(const std::vector<LogWrite>& writes,
                      const SharedPeers& peers, Completed completed) {
  std::vector<std::string> records;
  std::vector<uint64_t> tickets;
  records.reserve(writes.size());
  tickets.reserve(writes.size());
  Durability durability = Durability::kLazy;
  bool is_awaited = false;
  peers.Read([&](const PeerTable& table) {
    for (const LogWrite& write : writes) {
      records.push_back(EncodeRecord(write.record, table));
      tickets.push_back(write.ticket);
      if (write.durability == Durability::kForced) {
        durability = Durability::kForced;
        is_awaited = is_awaited || write.is_awaited || !CanWait(write.record);
      }
    }
  });
  auto done = [tickets = std::move(tickets), completed = std::move(completed)](
                  const absl::StatusOr<LogIndex>& last) mutable {
    std::vector<Appended> appended;
    appended.reserve(tickets.size());
    size_t after = tickets.size();
    for (const uint64_t ticket : tickets) {
      --after;
      if (last.ok()) {
        appended.push_back({ticket, *last - after});
      } else {
        appended.push_back({ticket, last.status()});
      }
    }
    std::move(completed)(std::move(appended));
  };
  if (durability == Durability::kForced && !is_awaited) {
    const CallWatch::Scope timed(watch_, "LogStore::AppendWithNextSync");
    log_->AppendWithNextSync(epoch_, std::move(records), std::move(done));
  } else {
    const CallWatch::Scope timed(watch_, "LogStore::Append");
    log_->Append(epoch_, std::move(records), durability, std::move(done));
  }
}

void LogWriter::Trim(LogIndex first_needed) {
  const CallWatch::Scope timed(watch_, "LogStore::Trim");
  log_->Trim(epoch_, first_needed);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
