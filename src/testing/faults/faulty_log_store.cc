// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/faulty_log_store.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/faults/own_faults.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/log_store_wrapper.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// Completes appends in the order they were issued, regardless of their delays.
class FaultyLogStore::CompletionQueue
    : public std::enable_shared_from_this<CompletionQueue> {
 public:
  struct Entry {
    AppendDone done;
    std::optional<absl::StatusOr<LogIndex>> result;  // Empty while pending.
  };

  explicit CompletionQueue(Executor* executor) : executor_(executor) {}

  std::shared_ptr<Entry> Enqueue(AppendDone done) {
    completions_.push_back(
        std::make_shared<Entry>(Entry{std::move(done), std::nullopt}));
    return completions_.back();
  }

  void CompleteAfter(absl::Duration span, const std::shared_ptr<Entry>& entry,
                     absl::StatusOr<LogIndex> result) {
    executor_->PostAt(
        executor_->Now() + span,
        [self = shared_from_this(), entry, result = std::move(result)] {
          entry->result = result;
          self->CompleteReady();
        });
  }

 private:
  void CompleteReady() {
    while (!completions_.empty()) {
      const std::shared_ptr<Entry> first = completions_.front();
      std::optional<absl::StatusOr<LogIndex>>& result = first->result;
      if (!result.has_value()) return;
      completions_.pop_front();
      std::move(first->done)(*std::move(result));
    }
  }

  Executor* const executor_;
  std::deque<std::shared_ptr<Entry>> completions_;
};

FaultyLogStore::FaultyLogStore(SimHost* host, std::string name, LogStore* log)
    : LogStoreWrapper(log),
      host_(host),
      name_(std::move(name)),
      completions_(std::make_shared<CompletionQueue>(host->executor())) {}

FaultyLogStore::~FaultyLogStore() = default;

absl::StatusOr<Epoch> FaultyLogStore::Claim(Epoch wanted, Visitor visit) {
  if (!host_->PassCrashPoint()) return internal::Crashed();
  const bool takes_effect = host_->Draw("store claim error", name_) % 2 == 0;
  if (host_->Strikes("store claim error", host_->faults().claim_error, name_)) {
    if (takes_effect) {
      target()
          ->Claim(wanted,
                  [](LogIndex, std::string_view) { return absl::OkStatus(); })
          .IgnoreError();
    }
    return absl::UnavailableError("the store failed while claiming");
  }
  const uint64_t readable = host_->Draw("store read error", name_) % 64;
  const bool is_unreadable =
      host_->Strikes("store read error", host_->faults().read_error, name_);
  const auto unreadable = [] {
    return absl::UnavailableError("the store could not read its records");
  };
  uint64_t read = 0;
  absl::StatusOr<Epoch> epoch = target()->Claim(
      wanted, [&](LogIndex index, std::string_view record) -> absl::Status {
        if (is_unreadable && read++ == readable) return unreadable();
        return visit(index, record);
      });
  if (epoch.ok() && is_unreadable) epoch = unreadable();
  if (epoch.ok()) {
    claimed_ = *epoch;
    failed_ = false;
  }
  if (!host_->PassCrashPoint()) return internal::Crashed();
  return epoch;
}

void FaultyLogStore::Append(Epoch epoch, std::vector<std::string> records,
                            Durability durability, AppendDone done) {
  if (!host_->PassCrashPoint(/*in_append=*/true)) return;
  const FaultOptions& faults = host_->faults();
  const std::shared_ptr<CompletionQueue::Entry> entry =
      completions_->Enqueue(std::move(done));
  const bool is_slow =
      host_->Strikes("store slow sync", faults.slow_sync, name_);
  const absl::Duration delay =
      internal::DrawDuration(host_, "store sync", name_,
                             is_slow ? faults.slow_sync_max : faults.sync_max);
  const uint64_t part = host_->Draw("store disk full", name_);
  const bool is_written = host_->Draw("store sync error", name_) % 2 == 0;
  // Inject no failure under a fenced epoch. The store must refuse such an
  // append, so its outcome is never unknown.
  const bool may_fail = !failed_ && epoch == claimed_;
  absl::Status failure;
  if (failed_) {
    failure = absl::UnavailableError("an earlier append to the store failed");
    records.clear();  // Writing them could leave a gap in the log.
  } else if (may_fail &&
             host_->Strikes("store disk full", faults.disk_full, name_)) {
    failure = absl::ResourceExhaustedError("the store is full");
    records.resize(part % (records.size() + 1));
  } else if (may_fail && durability == Durability::kForced &&
             host_->Strikes("store sync error", faults.sync_error, name_)) {
    failure = absl::UnavailableError("the store could not sync");
    if (!is_written) records.clear();
  }
  if (!failure.ok()) {
    failed_ = true;
    if (!records.empty()) {
      LogStoreWrapper::Append(epoch, std::move(records), durability,
                              [](const absl::StatusOr<LogIndex>&) {});
    }
    completions_->CompleteAfter(delay, entry, std::move(failure));
  } else {
    LogStoreWrapper::Append(epoch, std::move(records), durability,
                            [completions = completions_, entry,
                             delay](absl::StatusOr<LogIndex> last) {
                              completions->CompleteAfter(delay, entry,
                                                         std::move(last));
                            });
  }
  host_->PassCrashPoint(/*in_append=*/true);
}

void FaultyLogStore::Trim(Epoch epoch, LogIndex first_needed) {
  if (!host_->PassCrashPoint() ||
      host_->Strikes("store trim ignored", host_->faults().trim_ignored,
                     name_)) {
    return;
  }
  target()->Trim(epoch, first_needed);
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
