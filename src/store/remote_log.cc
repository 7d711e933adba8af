// SPDX-License-Identifier: Apache-2.0

#include "src/store/remote_log.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/batch_thread.h"
#include "src/store/log_table.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct QueuedAppend {
  Epoch epoch;
  std::vector<std::string> records;
  LogStore::AppendDone done;
  absl::StatusOr<LogIndex> last = 0;
};

absl::Status Fenced() {
  return absl::AbortedError("a later epoch has claimed it");
}

// Performs the blocking operations of a RemoteLog on its table.
// Thread-compatible.
class TableWriter {
 public:
  TableWriter(std::unique_ptr<LogTable> table, LogHead head)
      : table_(std::move(table)), head_(head) {}

  absl::StatusOr<LogSnapshot> Claim(Epoch wanted) {
    const absl::StatusOr<Epoch> epoch = TakeEpoch(wanted);
    if (!epoch.ok()) return table_->Named(epoch.status());
    head_.epoch = *epoch;
    auto log = LogSnapshot::Read(table_.get());
    stopped_ = log.ok() && log->head.epoch != *epoch ? Fenced() : log.status();
    if (!stopped_.ok()) return table_->Named(stopped_);
    head_ = log->head;
    batch_starts_ = log->batch_starts;
    return log;
  }

  void Trim(Epoch epoch, LogIndex first_needed) {
    if (epoch != head_.epoch) return;
    while (batch_starts_.size() > 1 && batch_starts_[1] <= first_needed)
      batch_starts_.pop_front();
  }

  LogTable* table() { return table_.get(); }

  // Sets the result of each append.
  void Write(std::vector<QueuedAppend>* appends) {
    std::vector<std::string> records;
    std::vector<QueuedAppend*> admitted;
    for (QueuedAppend& append : *appends) {
      if (const absl::Status refused = Admit(append); !refused.ok()) {
        append.last = table_->Named(refused);
        continue;
      }
      for (std::string& record : append.records)
        records.push_back(std::move(record));
      append.last = head_.next + records.size() - 1;
      admitted.push_back(&append);
    }
    if (admitted.empty()) return;
    const absl::Status status = WriteBatches(records);
    if (status.ok()) return;
    stopped_ = status;
    for (QueuedAppend* const append : admitted) {
      const LogIndex end = *append->last + 1;
      if (end <= head_.next && !append->records.empty()) continue;
      // A partly written append fails with kUnavailable, because kAborted would
      // tell the caller that none of its records was written.
      const bool is_partial = end - append->records.size() < head_.next;
      append->last = table_->Named(
          is_partial ? absl::UnavailableError(status.message()) : status);
    }
  }

 private:
  absl::StatusOr<Epoch> TakeEpoch(Epoch wanted) {
    for (int attempt = 0; attempt < 100; ++attempt) {
      const absl::StatusOr<LogHead> head = table_->ReadHead();
      if (!head.ok()) return head.status();
      const Epoch epoch = wanted == 0 ? head->epoch + 1 : wanted;
      if (epoch <= head->epoch) {
        return absl::AbortedError(absl::StrCat("cannot claim epoch ", epoch,
                                               ", because ", head->epoch,
                                               " was claimed before"));
      }
      const absl::StatusOr<bool> taken = table_->SwapEpoch(head->epoch, epoch);
      if (!taken.ok()) return taken.status();
      if (*taken) return epoch;
    }
    return Fenced();
  }

  absl::Status Admit(const QueuedAppend& append) {
    if (append.epoch < head_.epoch) return Fenced();
    if (append.epoch > head_.epoch) stopped_.Update(NotClaimed());
    for (const std::string& record : append.records)
      stopped_.Update(CheckSize("a record", record, 0, kLogBatchSizeMax));
    return stopped_;
  }

  absl::Status WriteBatches(absl::Span<const std::string> records) {
    do {
      const size_t count = records.size();
      const std::string batch = TakeLogBatch(head_.next, &records);
      LogHead to = head_;
      to.next += count - records.size();
      if (!batch_starts_.empty()) to.first = batch_starts_.front();
      const absl::StatusOr<bool> written = table_->Write(head_, to, batch);
      if (absl::IsAborted(written.status()))
        return absl::UnavailableError(written.status().message());
      if (!written.ok()) return written.status();
      if (!*written) return WhyRefused();
      if (!batch.empty()) batch_starts_.push_back(head_.next);
      head_ = to;
    } while (!records.empty());
    return absl::OkStatus();
  }

  // Returns the error for a write whose condition did not hold. Nothing was
  // written, so the code is always kAborted; the head is read only to give a
  // more precise message.
  absl::Status WhyRefused() {
    const absl::StatusOr<LogHead> stored = table_->ReadHead();
    if (absl::IsNotFound(stored.status()))
      return absl::AbortedError("it is gone: it was deleted while in use");
    if (!stored.ok() || stored->epoch > head_.epoch) return Fenced();
    return absl::AbortedError(absl::StrCat(
        "it is at epoch ", stored->epoch, " and record ", stored->next,
        " instead of ", head_.epoch, " and ", head_.next,
        "; it was restored from a backup, or a failover lost writes"));
  }

  static absl::Status NotClaimed() {
    return absl::FailedPreconditionError("this epoch has not been claimed");
  }

  const std::unique_ptr<LogTable> table_;
  LogHead head_;
  // The first index of each batch that is still needed.
  std::deque<LogIndex> batch_starts_;
  absl::Status stopped_ = NotClaimed();
};

class RemoteLog final : public PlacedLog, ForkGuard {
 public:
  explicit RemoteLog(std::unique_ptr<TableWriter> writer) {
    state_->writer = std::move(writer);
  }

  ~RemoteLog() override {
    if (!IsForked()) state_->thread.Stop();
  }

  absl::Status Start() {
    return state_->thread.Start(
        [state = state_.get()](std::vector<Operation>* operations) {
          state->Execute(operations);
        });
  }

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    if (IsForked()) return CheckNotForked();
    absl::StatusOr<LogSnapshot> log;
    {
      const MutexLock lock(&state_->writer_mu);
      log = state_->writer->Claim(wanted);
    }
    absl::Status status = log.ok() ? log->Visit(visit) : log.status();
    if (!status.ok()) return status;
    return epoch_ = log->head.epoch;
  }

  // In this store every append costs a durable write, so an append that is not
  // forced waits for a chance to share the write of a later append.
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    Push({epoch, std::move(records), std::move(done)},
         durability == Durability::kForced ? Haste::kUrgent : Haste::kLazy);
  }
  void AppendWithNextSync(Epoch epoch, std::vector<std::string> records,
                          AppendDone done) override {
    Push({epoch, std::move(records), std::move(done)}, Haste::kPatient);
  }

  void Trim(Epoch epoch, LogIndex first_needed) override {
    if (!IsForked())
      state_->thread.Push(TrimHint{epoch, first_needed}, Haste::kIndifferent);
  }

  size_t RecordSizeMax() const override { return kLogBatchSizeMax; }
  bool IsShared() const override { return true; }

  absl::StatusOr<std::string> Place() override {
    const MutexLock lock(&state_->writer_mu);
    return Unmarked(state_->writer->table()->Place());
  }

  void Probe(AppendDone done) override {
    Push({epoch_, {}, std::move(done)}, Haste::kPatient);
  }

 private:
  using TrimHint = std::pair<Epoch, LogIndex>;
  using Operation = std::variant<QueuedAppend, TrimHint>;

  void Push(QueuedAppend append, Haste haste) {
    if (IsForked()) return std::move(append.done)(CheckNotForked());
    state_->thread.PushUnlessStopping(std::move(append), haste);
  }

  struct State {
    void Execute(std::vector<Operation>* operations) {
      std::vector<QueuedAppend> appends;
      TrimHint needed;
      for (Operation& operation : *operations) {
        if (auto* const append = std::get_if<QueuedAppend>(&operation)) {
          appends.push_back(std::move(*append));
        } else {
          needed = std::max(needed, std::get<TrimHint>(operation));
        }
      }
      {
        const MutexLock lock(&writer_mu);
        writer->Trim(needed.first, needed.second);
        writer->Write(&appends);
      }
      for (QueuedAppend& append : appends) std::move(append.done)(append.last);
    }

    Mutex writer_mu;
    std::unique_ptr<TableWriter> writer ABSL_PT_GUARDED_BY(writer_mu);
    // A patient append waits up to 15 ms for an urgent append whose write it
    // can share. That is long enough for the next transaction branch of a
    // single client to arrive and be prepared.
    BatchThread<Operation> thread{std::numeric_limits<size_t>::max(),
                                  std::chrono::milliseconds(15)};
  };

  const std::shared_ptr<State> state_ = MakeForkSafe<State>();
  std::atomic<Epoch> epoch_{0};  // The epoch of the last successful Claim.
};

}  // namespace

absl::StatusOr<std::unique_ptr<PlacedLog>> OpenPlacedLog(OpenedLogTable table,
                                                         bool create) {
  if (!table.ok()) return table.status();
  const auto named = [&table](const absl::Status& error) {
    return WithMessage(error, std::string((*table)->Named(error).message()));
  };
  if (create) {
    const absl::StatusOr<bool> created = (*table)->Create();
    if (!created.ok()) return named(created.status());
    if (!*created)
      return named(
          absl::AlreadyExistsError("it exists already; open it instead"));
  }
  const absl::StatusOr<LogHead> head = (*table)->ReadHead();
  if (!head.ok()) return named(head.status());
  auto log = std::make_unique<RemoteLog>(
      std::make_unique<TableWriter>(*std::move(table), *head));
  absl::Status started = log->Start();
  if (!started.ok()) return started;
  return log;
}

absl::StatusOr<std::unique_ptr<LogStore>> CreateRemoteLog(
    OpenedLogTable table) {
  return Unmarked(OpenPlacedLog(std::move(table), /*create=*/true));
}

absl::StatusOr<std::unique_ptr<LogStore>> OpenRemoteLog(OpenedLogTable table) {
  return Unmarked(OpenPlacedLog(std::move(table), /*create=*/false));
}

absl::Status ReadRemoteLog(const OpenedLogTable& table,
                           LogStore::Visitor visit) {
  if (!table.ok()) return Unmarked(table.status());
  const auto log = LogSnapshot::Read(table->get());
  return log.ok() ? log->Visit(visit) : (*table)->Named(log.status());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
