// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/stored_log.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/log_files.h"
#include "src/cli/text.h"
#include "src/facades/role_format.h"
#include "src/internal/wait.h"
#include "src/txn/codec.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

StoredLog StoredLog::InFolder(const std::string& directory) {
  const std::filesystem::path path =
      std::filesystem::path(directory + "/").lexically_normal();
  StoredLog log(
      path.parent_path().filename(),
      [directory](LogStore::Visitor visit) {
        return internal::LogFiles::Read(internal::FileOps::Posix(), directory,
                                        visit);
      },
      [directory]() -> absl::StatusOr<std::unique_ptr<LogStore>> {
        return FileLogStore::Open(directory);
      },
      [home = path.parent_path().string() +
              internal::kHomeSuffix](LogStore::Visitor visit) {
        return internal::LogFiles::Read(internal::FileOps::Posix(), home,
                                        visit);
      });
  log.directory_ = directory;
  return log;
}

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

absl::Status StoredLog::Load(const Reader& read) {
  records_.clear();
  absl::Status status = read([this](LogIndex index, std::string_view bytes) {
    auto record = internal::DecodeRecord(bytes, &peers_);
    if (!record.ok()) return record.status();
    records_.push_back({index, *std::move(record)});
    return absl::OkStatus();
  });
  is_read_ = status.ok();
  if (!is_read_) records_.clear();
  return status;
}

// A concurrent trim of files can look like damage, but not every time.
absl::Status StoredLog::Read() {
  constexpr int kRepeatsForFiles = 10;
  absl::Status status = Load(read_);
  for (int i = 0; i < kRepeatsForFiles && !status.ok() && !directory_.empty();
       ++i)
    status = Load(read_);
  return status;
}

internal::Home StoredLog::ReadHome() const {
  absl::StatusOr<internal::Home> home;
  const auto keep = [&home](LogIndex, std::string_view record) {
    home = internal::DecodeHome(record);
    return absl::OkStatus();
  };
  if (read_home_ == nullptr || !read_home_(keep).ok()) return {};
  return home.value_or(internal::Home());
}

absl::Status StoredLog::CheckIsStopped() {
  if (!directory_.empty()) return Lock("stop its role first");
  const std::string leader = read_leader_ == nullptr ? "" : read_leader_();
  if (leader.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      Brief(name_), " is running, as ", Shown(leader),
      "; stop all of its candidates first. After a crash, wait for lease_ttl"));
}

absl::Status StoredLog::Lock(const char* if_in_use) {
  if (store_ != nullptr) return absl::OkStatus();
  struct stat info {};
  if (!directory_.empty() && stat((directory_ + "/lock").c_str(), &info) == 0 &&
      info.st_uid != geteuid()) {
    return absl::FailedPreconditionError(absl::StrCat(
        Shown(directory_), " belongs to user ", info.st_uid,
        ", who could not read the new files; run this command as that user"));
  }
  auto store = open_();
  if (!directory_.empty() && absl::IsFailedPrecondition(store.status()))
    return absl::FailedPreconditionError(Shown(directory_) + " is in use; " +
                                         if_in_use);
  if (!store.ok()) return store.status();
  store_ = *std::move(store);
  return absl::OkStatus();
}

absl::Status StoredLog::Amend(
    Epoch epoch_min,
    absl::FunctionRef<absl::StatusOr<std::vector<TxnRecord>>()> amendment) {
  absl::StatusOr<Epoch> epoch;
  const auto claim = [&](Epoch wanted) {
    return Load([&](LogStore::Visitor visit) {
      epoch = store_->Claim(wanted, visit);
      return epoch.status();
    });
  };
  absl::Status status = Lock("stop its role first");
  if (status.ok()) status = claim(0);
  if (status.ok() && *epoch < epoch_min) status = claim(epoch_min);
  if (!status.ok()) return status;
  const absl::StatusOr<std::vector<TxnRecord>> records = amendment();
  if (!records.ok() || records->empty()) return records.status();
  std::vector<std::string> encoded;
  for (const TxnRecord& record : *records)
    encoded.push_back(internal::EncodeRecord(record, peers_));
  return internal::Block<absl::StatusOr<LogIndex>>([&](auto done) {
           store_->Append(*epoch, std::move(encoded), Durability::kForced,
                          std::move(done));
         })
      .status();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
