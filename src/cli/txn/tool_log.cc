// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/tool_log.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/log_files.h"
#include "src/cli/text.h"
#include "src/parts/roles/role_format.h"
#include "src/txn/log_writer.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

std::unique_ptr<ToolLog> ToolLog::InFolder(const std::string& directory) {
  const std::filesystem::path path =
      std::filesystem::path(directory + "/").lexically_normal();
  auto log = std::make_unique<ToolLog>(
      path.parent_path().filename(),
      [directory](LogStore::Visitor visit) {
        return internal::LogFiles::Read(internal::FileOps::Posix(), directory,
                                        visit);
      },
      [directory, path](const std::string& suffix)
          -> absl::StatusOr<std::unique_ptr<LogStore>> {
        return FileLogStore::Open(
            suffix.empty() ? directory : path.parent_path().string() + suffix);
      },
      [home = path.parent_path().string() +
              internal::kHomeSuffix](LogStore::Visitor visit) {
        return internal::LogFiles::Read(internal::FileOps::Posix(), home,
                                        visit);
      });
  log->directory_ = directory;
  return log;
}

// Reading a file log can fail as if the log were damaged when its role trims it
// at the same time. So a failed read of a file log is repeated.
absl::Status ToolLog::Read() {
  constexpr int kRepeatsForFiles = 10;
  absl::Status status = Load(read_);
  for (int i = 0; i < kRepeatsForFiles && !status.ok() && !directory_.empty();
       ++i)
    status = Load(read_);
  return status;
}

std::string ToolLog::ReadHome() const {
  std::string home;
  const auto keep = [&home](LogIndex, std::string_view record) {
    home = record;
    return absl::OkStatus();
  };
  if (read_home_ == nullptr || !read_home_(keep).ok()) return {};
  return home;
}

absl::Status ToolLog::WriteHome(const std::string& record) {
  // For files, this also checks that the role's user may read what is written.
  absl::Status status = is_exclusive() ? CheckIsStopped() : absl::OkStatus();
  if (!status.ok()) return status;
  const auto home = open_(internal::kHomeSuffix);
  if (!home.ok()) return home.status();
  const absl::StatusOr<Epoch> epoch = (*home)->Claim(
      0, [](LogIndex, std::string_view) { return absl::OkStatus(); });
  if (!epoch.ok()) return epoch.status();
  return internal::AppendAndWait(home->get(), *epoch, record, {}).status();
}

absl::Status ToolLog::CheckIsStopped() {
  if (!directory_.empty()) return Lock("stop its role first");
  const std::string leader = read_leader_ == nullptr ? "" : read_leader_();
  if (leader.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      Brief(name()), " is running, as ", Shown(leader),
      "; stop all of its candidates first. After a crash, wait for lease_ttl"));
}

absl::Status ToolLog::Lock(const char* if_in_use) {
  if (store_ != nullptr) return absl::OkStatus();
  struct stat info {};
  if (!directory_.empty() && stat((directory_ + "/lock").c_str(), &info) == 0 &&
      info.st_uid != geteuid()) {
    return absl::FailedPreconditionError(absl::StrCat(
        Shown(directory_), " belongs to user ", info.st_uid,
        ", who could not read the new files; run this command as that user"));
  }
  auto store = open_("");
  if (!directory_.empty() && absl::IsFailedPrecondition(store.status()))
    return absl::FailedPreconditionError(Shown(directory_) + " is in use; " +
                                         if_in_use);
  if (!store.ok()) return store.status();
  store_ = *std::move(store);
  return absl::OkStatus();
}

absl::StatusOr<LogStore*> ToolLog::TakeOver() {
  absl::Status status = Lock("stop its role first");
  if (status.ok()) status = Claim(store_.get(), 0);
  if (!status.ok()) return status;
  return store_.get();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
