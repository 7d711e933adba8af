// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/stored_log.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

class KeyValueLog final : public LogStore, private CoreUser {
 public:
  KeyValueLog(std::shared_ptr<Core> core, std::string name)
      : CoreUser(std::move(core)), name_(std::move(name)) {}
  ~KeyValueLog() override { Close(); }

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    LogHeadEntry head;
    std::vector<std::string> records;
    absl::Status status = core_->journal().Call([&](Edit& edit) {
      const NameId id = edit.IdOf(name_);
      head = HeadOf(id, edit);
      const Epoch epoch = wanted != 0 ? wanted : head.epoch + 1;
      if (epoch <= head.epoch) return Fenced(epoch, head);
      head.epoch = epoch;
      edit.Write(KeyOf(Table::kLogHead, id), head);
      for (LogIndex i = head.first; i <= head.last && edit.ok(); ++i) {
        const std::string key = KeyOf(Table::kRecord, id, i);
        if (auto record = edit.Read<BytesEntry>(key)) {
          records.push_back(std::move(record->bytes));
        } else {
          edit.FailAsDamaged(key);
        }
      }
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
    {
      const internal::MutexLock lock(&mu_);
      tenure_ = std::make_shared<Tenure>();
    }
    for (size_t i = 0; i < records.size() && status.ok(); ++i)
      status = visit(head.first + i, records[i]);
    if (!status.ok()) return status;
    return head.epoch;
  }

  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    Add(epoch, std::move(records),
        durability == Durability::kForced ? Edit::kSyncNow : Edit::kLazy,
        std::move(done));
  }

  void AppendWithNextSync(Epoch epoch, std::vector<std::string> records,
                          AppendDone done) override {
    Add(epoch, std::move(records), Edit::kSyncSoon, std::move(done));
  }

  void Trim(Epoch epoch, LogIndex first_needed) override {
    Run(
        [this, epoch, first_needed](Edit& edit) {
          const NameId id = edit.IdOf(name_);
          LogHeadEntry head = HeadOf(id, edit);
          if (epoch != head.epoch) return Fenced(epoch, head);
          for (; head.first < first_needed && head.first <= head.last;
               ++head.first)
            edit.Put(KeyOf(Table::kRecord, id, head.first), std::nullopt);
          edit.Write(KeyOf(Table::kLogHead, id), head);
          edit.set_urgency(Edit::kLazy);
          return absl::OkStatus();
        },
        [](const absl::Status&) {});
  }

 private:
  // A Tenure tracks the appends from one call of Claim to the next. Once an
  // append has failed, all later appends in the same Tenure must fail too. The
  // appends' callbacks may run after the log is destroyed, so they share
  // ownership of the Tenure.
  struct Tenure {
    uint64_t issued = 0;  // The log's mutex guards this count.
    uint64_t run = 0;     // Only the journal's thread uses this count.
    std::atomic<bool> has_failed{false};
  };

  // The reads in Add cannot fail once Claim has run, because Add reads only
  // entries that the Journal has cached by then.
  void Add(Epoch epoch, std::vector<std::string> records, Edit::Urgency urgency,
           AppendDone done) {
    if (is_closing_) return std::move(done)(Closing());
    const internal::MutexLock lock(&mu_);
    core_->journal().Run(
        [this, epoch, urgency, tenure = tenure_, turn = tenure_->issued++,
         all = std::move(records)](
            Edit& edit) mutable -> absl::StatusOr<LogIndex> {
          // This append must fail if an earlier one has failed. Checking
          // has_failed is not enough, because the earlier append's callback
          // sets that flag, and may not have run yet. So also compare this
          // append's sequence number, `turn`, with the number of appends that
          // have run. The two numbers differ if the journal has failed an
          // earlier append without running it.
          if (tenure->has_failed || turn != tenure->run++) {
            return absl::UnavailableError("an earlier append to the log " +
                                          internal::Quoted(name_) +
                                          " has failed; claim the log again");
          }
          const NameId id = edit.IdOf(name_);
          LogHeadEntry head = HeadOf(id, edit);
          if (epoch != head.epoch || epoch == 0) return Fenced(epoch, head);
          for (std::string& record : all)
            edit.Write(KeyOf(Table::kRecord, id, ++head.last),
                       BytesEntry{std::move(record)});
          edit.Write(KeyOf(Table::kLogHead, id), head);
          edit.set_urgency(urgency);
          return head.last;
        },
        [tenure = tenure_,
         reply = std::move(done)](absl::StatusOr<LogIndex> last) mutable {
          if (!last.ok() && !absl::IsAborted(last.status()))
            tenure->has_failed = true;
          std::move(reply)(std::move(last));
        },
        Journal::kWaitsIfHosted);
  }

  static LogHeadEntry HeadOf(NameId id, Edit& edit) {
    return edit.Read<LogHeadEntry>(KeyOf(Table::kLogHead, id))
        .value_or(LogHeadEntry());
  }

  absl::Status Fenced(Epoch epoch, const LogHeadEntry& head) const {
    return absl::AbortedError(absl::StrCat(
        "the log ", internal::Quoted(name_), " is claimed at epoch ",
        head.epoch, ", which shuts out this writer at epoch ", epoch));
  }

  const std::string name_;
  internal::Mutex mu_;
  std::shared_ptr<Tenure> tenure_ ABSL_GUARDED_BY(mu_) =
      std::make_shared<Tenure>();
};

}  // namespace

absl::Status FindLog(Core& core, const std::string& name, bool create) {
  return core.journal().Call([&](Edit& edit) {
    const std::string key = KeyOf(Table::kLogHead, edit.IdOf(name));
    if (edit.Read<LogHeadEntry>(key).has_value()) return absl::OkStatus();
    if (!create) {
      return absl::NotFoundError(absl::StrCat(
          "the store has no log ", internal::Quoted(name),
          "; check that its disk is mounted, or create the log if the node is "
          "new"));
    }
    edit.Write(key, LogHeadEntry());
    return absl::OkStatus();
  });
}

std::unique_ptr<LogStore> MakeLog(std::shared_ptr<Core> core,
                                  std::string name) {
  return std::make_unique<KeyValueLog>(std::move(core), std::move(name));
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
