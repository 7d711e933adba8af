// SPDX-License-Identifier: Apache-2.0
//
// ElectedCoordinator::Start and ElectedParticipant::Start, which take a store's
// URL. A program that uses them links the adapters of all stores. They are in a
// file of their own, so that other programs need not link those adapters.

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
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/stores.h"
#include "src/adapters/file/directory.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/log_files.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/roles/role_log.h"
#include "src/store/remote_log.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"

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

// Opens the log `folder`/`name`. With `create`, it creates a missing log and
// `folder`, but not the folder's parents.
absl::StatusOr<std::unique_ptr<FileLogStore>> OpenLogInFolder(
    const std::string& folder, const std::string& name, bool create) {
  if (name.empty() || name.size() > 255 || name.front() == '.' ||
      absl::StrContains(name, '/') || absl::StrContains(name, '\0')) {
    return absl::InvalidArgumentError(
        "the name is also that of its log's directory, so it must have 1 to "
        "255 bytes, no '/' or NUL, and no leading '.'");
  }
  const std::string path = folder + "/" + name;
  auto log = FileLogStore::Open(path);
  if (!absl::IsNotFound(log.status())) return log;
  if (!create) {
    return absl::NotFoundError("there is no log in '" + path +
                               "'; check that its disk is mounted, or set "
                               "ElectedOptions.create for the first start");
  }
  const auto parent = Directory::OpenOrMake(FileOps::Posix(), folder);
  if (!parent.ok()) return parent.status();
  return FileLogStore::Create(path);
}

absl::StatusOr<std::string> PlaceInFolder(const std::string& folder,
                                          const std::string& name) {
  std::error_code error;
  std::string path = std::filesystem::canonical(folder + "/" + name, error);
  if (!error) return path;
  return absl::UnavailableError(
      absl::StrCat("its log in '", folder, "': ", error.message()));
}

class UrlRoleLog final : public RoleLog {
 public:
  UrlRoleLog(const Store* row, StoreUrl url)
      : row_(row),
        url_(std::move(url)),
        folder_(row->log_folder ? row->log_folder(url_) : "") {}

  absl::StatusOr<OpenedLog> Open(const std::string& name,
                                 bool create) const override {
    if (is_shared()) {
      auto log = row_->open_log(url_, name, create);
      if (!log.ok()) return log.status();
      PlacedLog* const placed = log->get();
      return OpenedLog{*std::move(log), [placed] { return placed->Place(); },
                       [placed](LogStore::AppendDone done) {
                         placed->Probe(std::move(done));
                       }};
    }
    auto log = OpenLogInFolder(folder_, name, create);
    if (!log.ok()) return log.status();
    return OpenedLog{*std::move(log), [folder = folder_, name] {
                       return PlaceInFolder(folder, name);
                     }};
  }

  absl::Status Read(const std::string& name,
                    LogStore::Visitor visit) const override {
    if (is_shared()) return row_->read_log(url_, name, visit);
    return LogFiles::Read(FileOps::Posix(), folder_ + "/" + name, visit);
  }

  absl::Status CheckFilesRemain(const std::string& name) const override {
    return is_shared() ? absl::OkStatus()
                       : PlaceInFolder(folder_, name).status();
  }

  bool is_shared() const override { return folder_.empty(); }

 private:
  const Store* const row_;
  const StoreUrl url_;
  const std::string folder_;  // Empty unless the logs are files.
};

absl::StatusOr<RoleStore> FindRoleStore(const ElectedOptions& options) {
  const std::string& store = options.store;
  RoleStore found;
  if (!store.empty()) {
    found.open_locks = [store](const LocksOptions& how) {
      return Locks::Open(store, how);
    };
  }
  if (options.open_log != nullptr) return found;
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
                     ", or pass your own log as ElectedOptions.open_log. Any "
                     "store can elect through ElectedOptions.locks"));
  }
  if (!row->open_log && !row->log_folder) {
    return absl::InvalidArgumentError("ElectedOptions.store: " +
                                      NotBuilt(*row, url->scheme));
  }
  const absl::Status valid = row->check(*url);
  if (!valid.ok()) return WithContext("ElectedOptions.store", valid);
  if (!row->has_leases()) found.open_locks = nullptr;
  found.log = std::make_unique<UrlRoleLog>(row, *std::move(url));
  return found;
}

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<ElectedCoordinator>> ElectedCoordinator::Start(
    RoleNetwork network, std::string name, ElectedOptions elected,
    CoordinatorOptions options) {
  return StartWith(internal::FindRoleStore, std::move(network), std::move(name),
                   std::move(elected), std::move(options));
}

absl::StatusOr<std::unique_ptr<ElectedParticipant>> ElectedParticipant::Start(
    RoleNetwork network, std::string name, Resource* resource,
    ElectedOptions elected, ParticipantOptions options) {
  return StartWith(internal::FindRoleStore, std::move(network), std::move(name),
                   resource, std::move(elected), options);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
