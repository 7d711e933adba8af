// SPDX-License-Identifier: Apache-2.0
//
// LogMemory remembers the last durable record that this process has seen in a
// coordinator's log. If the log later lacks that record, the log is *outdated*:
// it was reverted to an earlier state, for example from a backup.

#include "src/parts/roles/log_memory.h"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/txn/below_horizon.h"
#include "src/txn/codec.h"
#include "src/txn/log_writer.h"
#include "src/txn/peer_table.h"
#include "trivet/host/log_store.h"
#include "trivet/host/log_store_wrapper.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Looks for one record, the *wanted* record, while a log is read.
class LogMemory::Search {
 public:
  explicit Search(Record wanted) : wanted_(std::move(wanted)) {}

  void Visit(LogIndex index, std::string_view bytes) {
    differs_ = differs_ || (index == wanted_.index && bytes != wanted_.bytes);
    last_.index = index;
    last_.bytes = bytes;
  }

  // Whether the log lacks the wanted record. A record that was trimmed from the
  // log's start counts as present.
  bool HasFailed() const { return differs_ || last_.index < wanted_.index; }

  // Returns the transaction number for the error about an outdated log, which
  // says that the log ends before this number. The number is above every number
  // that was issued in the wanted record's epoch.
  TxnNumber bound() const { return {wanted_.epoch + 1, 1}; }
  const Record& last() const { return last_; }

 private:
  const Record wanted_;
  Record last_;
  bool differs_ = false;
};

class LogMemory::WatchedLog final : public LogStoreWrapper {
 public:
  WatchedLog(std::shared_ptr<LogMemory> memory, LogStore* log, AppendWait wait)
      : LogStoreWrapper(log),
        memory_(std::move(memory)),
        wait_(std::move(wait)) {}

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    Search search(memory_->last());
    absl::StatusOr<Epoch> epoch =
        target()->Claim(wanted, [&](LogIndex index, std::string_view bytes) {
          search.Visit(index, bytes);
          return visit(index, bytes);
        });
    if (!epoch.ok()) return epoch;
    if (!search.HasFailed()) {
      memory_->Remember({*epoch, search.last().index, search.last().bytes});
      return epoch;
    }
    // Mark the log as outdated, so that other processes refuse it too. An empty
    // log needs no mark, because a coordinator that opens an empty log gives it
    // a new log id. By that id, participants can tell the new log's
    // transactions from those of the lost log.
    if (search.last().index != 0) {
      absl::Status marked = MarkOutdated(*epoch, search.bound());
      if (!marked.ok()) return marked;
    }
    return OutdatedLogError(search.bound());
  }

  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    if (durability == Durability::kForced && !records.empty()) {
      done = [memory = memory_, epoch, bytes = records.back(),
              reply = std::move(done)](absl::StatusOr<LogIndex> index) mutable {
        if (index.ok()) memory->Remember({epoch, *index, std::move(bytes)});
        std::move(reply)(std::move(index));
      };
    }
    target()->Append(epoch, std::move(records), durability, std::move(done));
  }

 private:
  // Writes a record that marks the log as outdated. Only this process remembers
  // the missing record, so other candidates and later processes can learn of
  // the loss only from the log.
  absl::Status MarkOutdated(Epoch epoch, TxnNumber bound) {
    PeerTable peers;
    const HorizonPassed mark = {peers.Intern("outdated"), bound};
    return AppendAndWait(target(), epoch, EncodeRecord(mark, peers), wait_)
        .status();
  }

  const std::shared_ptr<LogMemory> memory_;
  const AppendWait wait_;
};

std::unique_ptr<LogStore> LogMemory::Watch(LogStore* log, AppendWait wait) {
  return std::make_unique<WatchedLog>(shared_from_this(), log, std::move(wait));
}

absl::Status LogMemory::Verify(
    const std::function<absl::Status(LogStore::Visitor)>& read) const {
  Search search(last());
  const absl::Status status = read([&](LogIndex index, std::string_view bytes) {
    search.Visit(index, bytes);
    return absl::OkStatus();
  });
  if (absl::IsUnimplemented(status)) return absl::OkStatus();
  if (!status.ok()) return absl::UnavailableError(status.message());
  return search.HasFailed() ? OutdatedLogError(search.bound())
                            : absl::OkStatus();
}

LogMemory::Record LogMemory::last() const {
  const MutexLock lock(&mu_);
  return last_;
}

void LogMemory::Remember(Record record) {
  const MutexLock lock(&mu_);
  if (record.index >= last_.index) last_ = std::move(record);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
