// SPDX-License-Identifier: Apache-2.0
//
// The log of a coordinator or participant as a TxnSource.

#include <sys/stat.h>
#include <unistd.h>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/log_files.h"
#include "src/cli/text.h"
#include "src/cli/txn/txn_source.h"
#include "src/internal/wait.h"
#include "src/txn/codec.h"
#include "src/txn/logged_branches.h"
#include "src/txn/peer_table.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

void AddBranch(const std::string& name, const internal::LoggedBranch& logged,
               TxnReport* report) {
  const std::optional<Decision> answer = logged.answer();
  const std::optional<Decision> verdict = logged.verdict();
  BranchReport& branch = report->branches[name];
  if (logged.prepared.record != nullptr)
    branch.work = logged.prepared.record->work;
  branch.decision = verdict.has_value() ? verdict : answer;
  if (answer.has_value() && report->decision != Decision::kCommit)
    report->decision = answer;
  if (verdict.has_value()) {
    branch.state = std::string("heuristic ") + NameOf(verdict);
    report->is_unfinished |=
        logged.forgotten.record == nullptr && answer != verdict;
  } else if (logged.IsApplied()) {
    branch.state = answer == Decision::kCommit ? "committed" : "aborted";
  } else {
    branch.is_prepared = !answer.has_value();
    branch.state = branch.is_prepared ? "prepared" : "committing";
    report->is_unfinished = true;
  }
}

class LogSource : public TxnSource {
 public:
  LogSource(LogReader reader, std::string found_as, int tries)
      : reader_(std::move(reader)),
        found_as_(std::move(found_as)),
        tries_(tries) {}

  absl::Status Read(TxnReports* reports) override {
    absl::Status status = ReadOnce(reports);
    for (int i = 1; i < tries_ && !status.ok(); ++i) status = ReadOnce(reports);
    if (status.ok() || found_as_.empty() || absl::IsUnavailable(status))
      return status;
    unread_ = absl::StrCat(found_as_, "; ", status.message());
    return absl::OkStatus();
  }

  std::string unread() const override { return unread_; }

  absl::Status ReadOnce(TxnReports* reports) {
    internal::PeerTable peers;
    std::vector<LoggedRecord> records;
    absl::Status read = reader_([&](LogIndex index, std::string_view bytes) {
      auto record = internal::DecodeRecord(bytes, &peers);
      if (!record.ok()) return record.status();
      records.push_back({index, *std::move(record)});
      return absl::OkStatus();
    });
    if (!read.ok()) return read;
    const auto report_of = [&](const TxnKey& key) -> TxnReport& {
      return (*reports)[{peers.Name(key.coordinator), key.number}];
    };

    // A coordinator's records. Compaction may have repeated or trimmed some.
    std::set<TxnKey> ended;
    for (const LoggedRecord& logged : records) {
      if (const auto* r = std::get_if<LogIdentity>(&logged.record))
        log_id_ = r->id;
      if (const auto* r = std::get_if<Ended>(&logged.record))
        ended.insert(r->txn);
    }
    for (const LoggedRecord& logged : records) {
      const auto* const commit = std::get_if<CommitDecided>(&logged.record);
      if (commit == nullptr) continue;
      TxnReport& report = report_of(commit->txn);
      report.decision = Decision::kCommit;
      report.is_unfinished |= ended.count(commit->txn) == 0;
      for (const PeerId voter : commit->yes_voters)
        report.branches.try_emplace(peers.Name(voter));
    }

    const internal::LoggedBranches log(records);
    if (log.owner.record != nullptr)
      participant_ = log.owner.record->participant;
    for (const auto& [key, branch] : log.branches)
      AddBranch(participant_, branch, &report_of(key));
    return absl::OkStatus();
  }

  std::string name() const override { return participant_; }

  bool Decides(const TxnId& id) const override {
    return !log_id_.empty() && absl::EndsWith(id.coordinator, "#" + log_id_);
  }

  absl::Status Lock() override {
    return absl::FailedPreconditionError(
        "writing to the shared log of " + Brief(participant_) +
        " would depose it; call Participant::Resolve in its process");
  }

  absl::Status LockCoordinator(const TxnReport& report) override {
    if (report.decision.has_value()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the coordinator has a shared log, so it may be running and may still "
        "commit; start it if it is down, and it will finish the transaction");
  }

  absl::Status Resolve(const TxnId&, Decision) override { return Lock(); }

 private:
  const LogReader reader_;
  const std::string found_as_;
  const int tries_;
  std::string unread_;
  std::string log_id_;  // Only a coordinator's log has one.
  std::string participant_;
};

class FileLogSource final : public LogSource {
 public:
  // A concurrent trim can look like damage, but not every time.
  FileLogSource(const std::string& directory, std::string found_as)
      : LogSource(
            [directory](LogStore::Visitor visit) {
              return internal::LogFiles::Read(internal::FileOps::Posix(),
                                              directory, visit);
            },
            std::move(found_as), /*tries=*/11),
        directory_(directory) {}

  absl::Status Lock() override { return Open("stop its participant first"); }

  absl::Status LockCoordinator(const TxnReport&) override {
    return Open("its coordinator is running, and will finish the transaction");
  }

  absl::Status Resolve(const TxnId& id, Decision decision) override {
    const auto epoch = log_->Claim(
        0, [](LogIndex, std::string_view) { return absl::OkStatus(); });
    if (!epoch.ok()) return epoch.status();
    internal::PeerTable peers;
    const Heuristic record = {{peers.Intern(id.coordinator), id.number},
                              decision};
    return internal::Block<absl::StatusOr<LogIndex>>([&](auto done) {
             log_->Append(*epoch, {internal::EncodeRecord(record, peers)},
                          Durability::kForced, std::move(done));
           })
        .status();
  }

 private:
  absl::Status Open(const char* if_in_use) {
    struct stat info {};
    if (stat((directory_ + "/lock").c_str(), &info) == 0 &&
        info.st_uid != geteuid()) {
      return absl::FailedPreconditionError(absl::StrCat(
          Shown(directory_), " belongs to user ", info.st_uid,
          ", who could not read the new files; run this command as that user"));
    }
    auto log = FileLogStore::Open(directory_);
    if (absl::IsFailedPrecondition(log.status())) {
      return absl::FailedPreconditionError(Shown(directory_) + " is in use; " +
                                           if_in_use);
    }
    if (!log.ok()) return log.status();
    log_ = *std::move(log);
    return absl::OkStatus();
  }

  const std::string directory_;
  std::unique_ptr<FileLogStore> log_;
};

}  // namespace

std::unique_ptr<TxnSource> NewFileLogSource(const std::string& directory,
                                            std::string found_as) {
  return std::make_unique<FileLogSource>(directory, std::move(found_as));
}

std::unique_ptr<TxnSource> NewLogSource(LogReader reader,
                                        std::string found_as) {
  return std::make_unique<LogSource>(std::move(reader), std::move(found_as),
                                     /*tries=*/1);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
