// SPDX-License-Identifier: Apache-2.0
//
// A process compares its role's home (see home.h) with the locations that it
// uses, to notice that it was started on a copy, such as a restored backup.

#include "src/parts/roles/home.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/runbooks.h"
#include "src/parts/roles/role_format.h"
#include "src/parts/roles/role_log.h"
#include "src/txn/log_writer.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// `path` is the stored location of a log or of data, and `now` is the current
// location. Returns true if `path` is a file path, and the file was only moved
// or mounted elsewhere, so that `now` is not a copy. That is the case if `path`
// no longer exists, or names the same file as `now`.
bool HasNoOriginal(const std::string& path, const std::string& now) {
  std::error_code error;
  return absl::StartsWith(path, "/") &&
         (std::filesystem::exists(path, error)
              ? std::filesystem::equivalent(path, now, error)
              : !error);
}

absl::Status CheckPlace(const char* what, const std::string& home,
                        const std::string& now,
                        const std::vector<std::string>& moved_to) {
  if (home == now || home.empty() || now.empty() || HasNoOriginal(home, now) ||
      std::find(moved_to.begin(), moved_to.end(), now) != moved_to.end())
    return absl::OkStatus();
  return absl::DataLossError(WithRunbook(
      runbook::kRoleMoved,
      absl::StrCat("its ", what, " in '", now, "' is a copy of that in '", home,
                   "'; use the original, or, if this copy has replaced it, ",
                   absl::StartsWith(now, "/") ? "remove the original"
                                              : "run `trivet txn move`",
                   " or add '", now, "' to ElectedOptions.moved_to")));
}

}  // namespace

absl::StatusOr<HomeLog> HomeLog::Check(
    const RoleLog& logs, const std::string& role, const Home& here,
    const std::vector<std::string>& moved_to) {
  if (here.log.empty() && here.data.empty()) return HomeLog(nullptr);
  auto log = logs.Open(role + kHomeSuffix, /*create=*/false);
  if (absl::IsNotFound(log.status()))
    log = logs.Open(role + kHomeSuffix, /*create=*/true);
  if (!log.ok()) return log.status();
  std::string last = EncodeHome({});
  const absl::StatusOr<Epoch> epoch =
      log->store->Claim(0, [&last](LogIndex, std::string_view record) {
        last = record;
        return absl::OkStatus();
      });
  const auto home = epoch.ok() ? DecodeHome(last) : epoch.status();
  if (!home.ok()) return home.status();
  absl::Status status = CheckPlace("log", home->log, here.log, moved_to);
  // A participant's data stores an id, which a copy shares with the original.
  // So look for a copy only if the ids match. Data with a different id is
  // unrelated data, which Participant::Open refuses later.
  const absl::Status data =
      home->data_id == here.data_id
          ? CheckPlace("data", home->data, here.data, moved_to)
          : absl::OkStatus();
  if (!status.ok() && !data.ok())
    return absl::DataLossError(
        WithRunbookLast(absl::StrCat(status.message(), "; ", data.message())));
  status.Update(data);
  if (!status.ok()) return status;
  HomeLog checked(std::move(log->store));
  checked.epoch_ = *epoch;
  if (EncodeHome(here) != last) checked.unwritten_ = EncodeHome(here);
  return checked;
}

absl::Status HomeLog::CheckData(const RoleLog& logs, const std::string& role,
                                const Resource::Identity& data,
                                const std::vector<std::string>& moved_to) {
  std::string last = EncodeHome({});
  const absl::Status read =
      logs.Read(role + kHomeSuffix, [&last](LogIndex, std::string_view record) {
        last = record;
        return absl::OkStatus();
      });
  const absl::StatusOr<Home> home = read.ok() ? DecodeHome(last) : read;
  if (!home.ok() || home->data_id.empty()) return absl::OkStatus();
  if (home->data_id == data.id)
    return CheckPlace("data", home->data, data.place, moved_to);
  return absl::DataLossError(
      WithRunbook(runbook::kParticipantDataLost,
                  absl::StrCat("its data in '", data.place,
                               "' is not that of its log, which is in '",
                               home->data, "'; check the location of both")));
}

absl::Status HomeLog::Settle(const AppendWait& wait) {
  const std::shared_ptr<LogStore> log = std::move(log_);
  if (unwritten_.empty()) return absl::OkStatus();
  return AppendAndWait(log.get(), epoch_, unwritten_, wait).status();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
