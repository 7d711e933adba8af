// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <initializer_list>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/text.h"
#include "src/facades/urls/backend_url.h"
#include "src/facades/urls/stores.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

std::string Variable(const char* name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the tool never sets a variable.
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string GivenUrl(const StoreChoice& choice) {
  if (choice.all_users) return "";
  return choice.url.empty() ? Variable("TRIVET_LOCK_BACKEND") : choice.url;
}

std::filesystem::path DefaultFile(const StoreChoice& choice) {
  if (choice.all_users) {
    const std::filesystem::path folder = Variable("TRIVET_SHARED_DIR");
    return (folder.empty() ? "/var/lib/trivet" : folder) / "locks.db";
  }
  std::filesystem::path state = Variable("XDG_STATE_HOME");
  if (state.empty())
    state = std::filesystem::path(Variable("HOME")) / ".local/state";
  return state / "trivet/locks.db";
}

// The file is world-writable, but the folder is not. Otherwise a user could
// plant a symbolic link and have root write through it.
void CreateForAllUsers(const std::filesystem::path& file) {
  const mode_t mask = umask(0);
  mkdir(file.parent_path().c_str(), 0755);
  const int fd =
      open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
  if (fd >= 0) close(fd);
  umask(mask);
}

}  // namespace

bool IsDefaultStore(const StoreChoice& choice) {
  return GivenUrl(choice).empty();
}

bool HasEmptyUrl(const StoreChoice& choice) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the tool never sets a variable.
  const bool has_variable = std::getenv("TRIVET_LOCK_BACKEND") != nullptr;
  return !choice.all_users && (choice.has_url_option || has_variable) &&
         GivenUrl(choice).empty();
}

bool StoreChoice::may_be_missing() const {
  if (all_users || (must_exist && !IsDefaultStore(*this))) return false;
  const std::string whole = StoreUrl(*this);
  if (internal::CheckStoreExists(whole).ok()) return false;
  // Only the file may be missing. A missing folder is an error, except for the
  // default store.
  std::error_code ignored;
  return IsDefaultStore(*this) ||
         std::filesystem::exists(
             std::filesystem::path(internal::ParseBackendUrl(whole)
                                       .value_or(trivet::StoreUrl())
                                       .path)
                 .parent_path(),
             ignored);
}

std::string StoreUrl(const StoreChoice& choice) {
  if (std::string url = GivenUrl(choice); !url.empty()) return url;
  const std::filesystem::path file = DefaultFile(choice);
  if (!file.is_absolute() && !choice.all_users) return "";
  return "sqlite://" +
         absl::StrReplaceAll(
             file.string(),
             {{"%", "%25"}, {"?", "%3F"}, {"\n", "%0A"}, {"\r", "%0D"}});
}

namespace {

// Adds an option to a URL of one of `schemes`, unless the user has set it.
std::string WithOption(std::string url,
                       std::initializer_list<const char*> schemes,
                       const std::string& option, const char* value = "false") {
  const bool applies =
      std::any_of(schemes.begin(), schemes.end(), [&](const char* scheme) {
        return absl::StartsWithIgnoreCase(url, scheme);
      });
  const bool is_plain = absl::StripAsciiWhitespace(url).size() == url.size();
  if (applies && is_plain && !absl::StrContains(url, option + "="))
    absl::StrAppend(&url, absl::StrContains(url, '?') ? "&" : "?", option, "=",
                    value);
  return url;
}

// Calls `open` with the store's URL and a ConnectionLog.
template <typename T, typename Open>
absl::StatusOr<std::unique_ptr<T>> OpenChosen(const StoreChoice& choice,
                                              Reporter* reporter, Open open) {
  // Creation errors are ignored here, because OpenLockBackend then fails.
  const std::filesystem::path file = DefaultFile(choice);
  if (choice.all_users) {
    if (!file.is_absolute()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "TRIVET_SHARED_DIR is ", Brief(file.parent_path().string()),
          "; it must be an absolute path"));
    }
    CreateForAllUsers(file);
  } else if (GivenUrl(choice).empty()) {
    std::error_code ignored;
    std::filesystem::create_directories(file.parent_path(), ignored);
  }
  ConnectionLog log;
  if (choice.verbose) {
    log = [reporter](const ConnectionEvent& event) {
      reporter->Print(event.message);
    };
  }
  auto opened = open(StoreUrl(choice), std::move(log));
  const absl::Status error = opened.status();
  if (choice.all_users &&
      (absl::IsNotFound(error) || absl::IsPermissionDenied(error))) {
    return absl::Status(
        error.code(), absl::StrCat(error.message(),
                                   ". To set up the shared store, run once: "
                                   "sudo trivet lock status --all-users NAME"));
  }
  return opened;
}

}  // namespace

absl::StatusOr<std::unique_ptr<LockBackend>> OpenStore(
    const StoreChoice& choice, Executor* executor, Reporter* reporter) {
  if (!choice.all_users) {
    absl::Status found = internal::CheckStoreExists(StoreUrl(choice));
    if (!found.ok() && IsDefaultStore(choice))
      return absl::NotFoundError(Brief(DefaultFile(choice).string()) +
                                 " is created by the first `trivet lock run`");
    if (!found.ok()) return found;
  }
  return OpenChosen<LockBackend>(
      choice, reporter, [executor](const std::string& url, ConnectionLog log) {
        return OpenLockBackendWithLog(
            WithOption(url,
                       {"postgres://", "postgresql://", "mysql://", "mysqls://",
                        "mariadb://"},
                       "create_lease_table"),
            executor, std::move(log));
      });
}

absl::StatusOr<std::unique_ptr<Locks>> OpenLocks(
    const StoreChoice& choice, const LockClientOptions& client,
    bool waits_for_server, Reporter* reporter) {
  return OpenChosen<Locks>(
      choice, reporter, [&](std::string url, ConnectionLog log) {
        if (waits_for_server)
          url = WithOption(url, {"mysql", "mariadb:", "kubernetes", "s3:"},
                           "wait_for_server", "true");
        LocksOptions options;
        options.client = client;
        // Silence the library's event log, because the tool prints its own
        // messages for the same events.
        static const EventLog silent(nullptr);
        // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread sets a variable.
        if (std::getenv("TRIVET_LOG") == nullptr)
          options.client.event_log = &silent;
        options.log = std::move(log);
        // Turn `listen` off, because each waiting process would otherwise take
        // two of PostgreSQL's 100 connections.
        return Locks::Open(
            WithOption(url, {"postgres://", "postgresql://"}, "listen"),
            std::move(options));
      });
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
