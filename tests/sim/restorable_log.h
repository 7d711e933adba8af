// SPDX-License-Identifier: Apache-2.0
//
// RestorableLog: a role's log that can be put back to a backup. Each restore
// begins a new file on the host's disk, which is read behind the backup.

#ifndef TRIVET_TESTS_SIM_RESTORABLE_LOG_H_
#define TRIVET_TESTS_SIM_RESTORABLE_LOG_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
namespace sim {

class RestorableLog final : public LogStore {
 public:
  struct Backup {
    Epoch epoch = 0;
    std::vector<std::pair<LogIndex, std::string>> records;
  };

  // For each process of the role, before it claims the log.
  void Attach(testing::SimHost* host) {
    file_ = host->log(absl::StrCat("log-", restores_));
  }

  // Has the records whose append has completed.
  const Backup& current() const { return current_; }

  // REQUIRES: the role's process is down.
  void Restore(const Backup& backup) {
    base_ = backup;
    current_ = base_;
    ++restores_;
  }

  absl::StatusOr<Epoch> Claim(Epoch /*wanted*/, Visitor visit) override {
    Backup found = base_;
    const absl::StatusOr<Epoch> epoch =
        file_->Claim(0, [&](LogIndex index, std::string_view bytes) {
          found.records.emplace_back(offset() + index, bytes);
          return absl::OkStatus();
        });
    if (!epoch.ok()) return epoch.status();
    found.epoch += *epoch;
    current_ = std::move(found);
    for (const auto& [index, bytes] : current_.records) {
      if (absl::Status status = visit(index, bytes); !status.ok())
        return status;
    }
    return current_.epoch;
  }

  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    auto copies = records;
    file_->Append(epoch - base_.epoch, std::move(records), durability,
                  [this, written = std::move(copies), reply = std::move(done)](
                      const absl::StatusOr<LogIndex>& last) mutable {
                    if (!last.ok()) return std::move(reply)(last.status());
                    LogIndex index = offset() + *last - written.size();
                    for (std::string& bytes : written)
                      current_.records.emplace_back(++index, std::move(bytes));
                    std::move(reply)(index);
                  });
  }

  // Behind a backup, a trim would leave a hole.
  void Trim(Epoch epoch, LogIndex first_needed) override {
    if (base_.records.empty()) file_->Trim(epoch - base_.epoch, first_needed);
  }

  size_t RecordSizeMax() const override { return file_->RecordSizeMax(); }

 private:
  LogIndex offset() const {
    return base_.records.empty() ? 0 : base_.records.back().first;
  }

  LogStore* file_ = nullptr;
  int restores_ = 0;
  Backup base_;
  Backup current_;
};

}  // namespace sim
}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_RESTORABLE_LOG_H_
