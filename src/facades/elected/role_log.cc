// SPDX-License-Identifier: Apache-2.0

#include "src/facades/elected/role_log.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/facades/backends/backend_url.h"
#include "src/facades/backends/stores.h"
#include "src/facades/log_folder.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::StatusOr<RoleLog> RoleLog::At(const std::string& store,
                                    std::string name) {
  absl::StatusOr<StoreUrl> url = ParseBackendUrl(store);
  if (!url.ok()) return WithContext("ElectedOptions.store", url.status());
  if (url->scheme == "file") {
    if (url->path.empty() || absl::StrContains(url->path, '\0') ||
        !url->servers.empty() || !url->user.empty() || !url->options.empty()) {
      return absl::InvalidArgumentError(
          "ElectedOptions.store must be file:///FOLDER, with three slashes "
          "before an "
          "absolute path, and without options");
    }
    return RoleLog(*url, url->path, std::move(name));
  }
  const Store* const row = FindStore(url->scheme);
  const bool is_sqlite = url->scheme == "sqlite";
  if (row == nullptr || (!row->open_log && !is_sqlite)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "ElectedOptions.store: this trivet has no log in ", Quoted(url->scheme),
        "; use postgres, etcd, sqlite or file, in a build with that adapter. "
        "Any store "
        "can elect through ElectedOptions.locks"));
  }
  const absl::Status valid = row->check(*url);
  if (!valid.ok()) return WithContext("ElectedOptions.store", valid);
  return RoleLog(*url, is_sqlite ? url->path + ".logs" : "", std::move(name));
}

absl::Status RoleLog::SetUp(bool create) const {
  absl::Status status = Open(create).status();
  const bool exists = IsInUse(status) || absl::IsAlreadyExists(status);
  const bool may_pass =
      !create && absl::IsUnavailable(status) && !IsPermanent(status);
  return exists || may_pass ? absl::OkStatus() : status;
}

absl::StatusOr<std::unique_ptr<LogStore>> RoleLog::Open(bool create) const {
  if (!is_shared())
    return OpenLogInFolder(folder_, name_, create, "ElectedOptions.create", {});
  return FindStore(url_.scheme)->open_log(url_, name_, create);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
