// SPDX-License-Identifier: Apache-2.0

#include "src/facades/elected/role_log.h"

#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/log_files.h"
#include "src/facades/log_folder.h"
#include "src/facades/role_format.h"
#include "src/facades/urls/backend_url.h"
#include "src/facades/urls/stores.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/store/remote_log.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

std::string UrlsWithLogs() {
  std::vector<std::string> forms;
  for (const Store& store : BuiltInStores()) {
    if (store.role_syntax != nullptr) forms.emplace_back(store.role_syntax);
  }
  return absl::StrJoin(forms, ", ");
}

absl::StatusOr<std::string> PlaceInFolder(const std::string& folder,
                                          const std::string& name) {
  std::error_code error;
  std::string path = std::filesystem::canonical(folder + "/" + name, error);
  if (!error) return path;
  return absl::UnavailableError(
      absl::StrCat("its log in '", folder, "': ", error.message()));
}

}  // namespace

absl::StatusOr<RoleLog> RoleLog::At(const std::string& store,
                                    std::string name) {
  if (absl::EndsWith(name, kHomeSuffix)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "name is ", Quoted(name), "; it must not end in ", kHomeSuffix));
  }
  if (!absl::StrContains(store, ':')) {
    return absl::InvalidArgumentError("ElectedOptions.store must be a URL: " +
                                      UrlsWithLogs());
  }
  absl::StatusOr<StoreUrl> url = ParseBackendUrl(store);
  if (!url.ok()) return WithContext("ElectedOptions.store", url.status());
  const Store* const row = FindBuiltInStore(url->scheme);
  if (row == nullptr || row->role_syntax == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("ElectedOptions.store: this trivet has no log in ",
                     Quoted(url->scheme), "; use one of ", UrlsWithLogs(),
                     ". Any store can elect through ElectedOptions.locks"));
  }
  if (!row->open_log && !row->log_folder) {
    return absl::InvalidArgumentError("ElectedOptions.store: " +
                                      NotBuilt(*row, url->scheme));
  }
  const absl::Status valid = row->check(*url);
  if (!valid.ok()) return WithContext("ElectedOptions.store", valid);
  return RoleLog(row, *std::move(url), std::move(name));
}

absl::Status RoleLog::SetUp(bool create) const {
  const absl::Status status = Open(name_, create).status();
  const bool exists = IsInUse(status) || absl::IsAlreadyExists(status);
  return exists ? absl::OkStatus() : status;
}

absl::StatusOr<std::unique_ptr<LogStore>> RoleLog::OpenHomeLog() const {
  auto log = Open(name_ + kHomeSuffix, false);
  if (absl::IsNotFound(log.status())) log = Open(name_ + kHomeSuffix, true);
  if (!log.ok()) return log.status();
  return std::move(log->store);
}

absl::Status RoleLog::ReadHomeLog(LogStore::Visitor visit) const {
  return Read(name_ + kHomeSuffix, visit);
}

absl::Status RoleLog::Read(const std::string& name,
                           LogStore::Visitor visit) const {
  if (is_shared()) return row_->read_log(url_, name, visit);
  return LogFiles::Read(FileOps::Posix(), folder_ + "/" + name, visit);
}

absl::Status RoleLog::CheckFilesRemain() const {
  return is_shared() ? absl::OkStatus()
                     : PlaceInFolder(folder_, name_).status();
}

absl::StatusOr<OpenedLog> RoleLog::Open(const std::string& name,
                                        bool create) const {
  if (is_shared()) {
    auto log = row_->open_log(url_, name, create);
    if (!log.ok()) return log.status();
    PlacedLog* const placed = log->get();
    return OpenedLog{*std::move(log), [placed] { return placed->Place(); },
                     [placed](LogStore::AppendDone done) {
                       placed->Probe(std::move(done));
                     }};
  }
  auto log =
      OpenLogInFolder(folder_, name, create, "ElectedOptions.create", {});
  if (!log.ok()) return log.status();
  return OpenedLog{*std::move(log), [folder = folder_, name] {
                     return PlaceInFolder(folder, name);
                   }};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
