// SPDX-License-Identifier: Apache-2.0
//
// The log of a coordinator or participant as a TxnSource.

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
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
#include "src/txn/peer_table.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// The records of one transaction. Compaction may have repeated or trimmed some.
struct LoggedTxn {
  std::vector<PeerId> voters;
  bool ended = false;
  std::optional<std::string> work;
  std::optional<Decision> resolved;
  std::optional<Decision> heuristic;
  bool applied = false;
  bool forgotten = false;
};

struct LogContents {
  void operator()(const LogIdentity& r) { log_id = r.id; }
  void operator()(const CommitDecided& r) { txns[r.txn].voters = r.yes_voters; }
  void operator()(const Ended& r) { txns[r.txn].ended = true; }
  void operator()(const Forgotten& r) { txns[r.txn].forgotten = true; }
  void operator()(const LogOwner& r) { participant = r.participant; }
  void operator()(const Prepared& r) { txns[r.txn].work = r.work; }
  void operator()(const Resolved& r) { txns[r.txn].resolved = r.decision; }
  void operator()(const Heuristic& r) { txns[r.txn].heuristic = r.decision; }
  void operator()(const Applied& r) { txns[r.txn].applied = true; }
  void operator()(const HorizonPassed& r) {
    horizons[r.coordinator] = std::max(horizons[r.coordinator], r.horizon);
  }

  internal::PeerTable peers;
  std::string log_id;  // Only a coordinator's log has one.
  std::string participant;
  std::map<TxnKey, LoggedTxn> txns;
  std::map<PeerId, TxnNumber> horizons;
};

// Follows src/txn/participant_replay.cc.
void AddBranch(const std::string& name, const LoggedTxn& txn,
               TxnReport* report) {
  BranchReport& branch = report->branches[name];
  branch.work = txn.work;
  branch.decision = txn.heuristic.has_value() ? txn.heuristic : txn.resolved;
  if (txn.resolved.has_value() && report->decision != Decision::kCommit)
    report->decision = txn.resolved;
  if (txn.heuristic.has_value()) {
    branch.state = std::string("heuristic ") + NameOf(txn.heuristic);
    report->is_unfinished |= !txn.forgotten && txn.resolved != txn.heuristic;
  } else if (txn.resolved == Decision::kAbort) {
    branch.state = "aborted";
  } else if (txn.resolved.has_value() &&
             (txn.applied || !txn.work.has_value())) {
    branch.state = "committed";
  } else {
    branch.is_prepared = !txn.resolved.has_value();
    branch.state = branch.is_prepared ? "prepared" : "committing";
    report->is_unfinished = true;
  }
}

class LogSource : public TxnSource {
 public:
  explicit LogSource(LogReader reader) : reader_(std::move(reader)) {}

  absl::Status Read(TxnReports* reports) override {
    LogContents log;
    absl::Status read = reader_([&](LogIndex, std::string_view bytes) {
      const auto record = internal::DecodeRecord(bytes, &log.peers);
      if (record.ok()) std::visit(log, *record);
      return record.status();
    });
    if (!read.ok()) return read;
    log_id_ = log.log_id;
    participant_ = log.participant;
    for (const auto& [key, txn] : log.txns) {
      const TxnId id = {log.peers.Name(key.coordinator), key.number};
      if (!txn.voters.empty()) {
        TxnReport& report = (*reports)[id];
        report.decision = Decision::kCommit;
        report.is_unfinished |= !txn.ended;
        for (const PeerId voter : txn.voters)
          report.branches.try_emplace(log.peers.Name(voter));
      } else if (txn.resolved.has_value() || txn.heuristic.has_value() ||
                 (txn.work.has_value() &&
                  key.number >= log.horizons[key.coordinator])) {
        AddBranch(participant_, txn, &(*reports)[id]);
      }
    }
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
  std::string log_id_;
  std::string participant_;
};

class FileLogSource final : public LogSource {
 public:
  explicit FileLogSource(const std::string& directory)
      : LogSource([directory](LogStore::Visitor visit) {
          return internal::LogFiles::Read(internal::FileOps::Posix(), directory,
                                          visit);
        }),
        directory_(directory) {}

  // A concurrent trim can look like damage, but not every time.
  absl::Status Read(TxnReports* reports) override {
    absl::Status status = LogSource::Read(reports);
    for (int retry = 0; retry < 10 && !status.ok(); ++retry)
      status = LogSource::Read(reports);
    return status;
  }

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

std::unique_ptr<TxnSource> NewFileLogSource(const std::string& directory) {
  return std::make_unique<FileLogSource>(directory);
}

std::unique_ptr<TxnSource> NewLogSource(LogReader reader) {
  return std::make_unique<LogSource>(std::move(reader));
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
