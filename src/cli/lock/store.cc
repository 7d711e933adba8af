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
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/stores.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/text.h"
#include "src/internal/status.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

std::string Variable(const char* name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the tool never sets a variable.
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// Returns the file of --all-users or --local.
std::filesystem::path FileOf(const StoreChoice& choice) {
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

std::string CheckChoice(const StoreChoice& choice) {
  if (choice.local && !FileOf(choice).is_absolute()) {
    return "--local needs an absolute path in XDG_STATE_HOME or HOME; set one "
           "of them, or pass --backend URL";
  }
  if (!StoreUrl(choice).empty()) return "";
  return absl::StrCat(
      choice.url.has_value() ? "the URL of --backend is empty"
                             : "no store is given",
      "; pass --backend URL, set TRIVET_LOCK_BACKEND (cron and sudo drop it), "
      "or pass --local to exclude only this user's commands on this machine");
}

bool StoreChoice::may_be_missing() const {
  if (all_users || (must_exist && !local)) return false;
  const std::string whole = StoreUrl(*this);
  if (internal::CheckStoreExists(whole).ok()) return false;
  // Only the file may be missing. A missing folder is an error, except with
  // --local.
  std::error_code ignored;
  return local || std::filesystem::exists(
                      std::filesystem::path(internal::ParseBackendUrl(whole)
                                                .value_or(trivet::StoreUrl())
                                                .path)
                          .parent_path(),
                      ignored);
}

std::string StoreUrl(const StoreChoice& choice) {
  if (!choice.local && !choice.all_users)
    return choice.url.value_or(Variable("TRIVET_LOCK_BACKEND"));
  return "sqlite://" +
         absl::StrReplaceAll(
             FileOf(choice).string(),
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

// The library's advice is about a URL or a path, but the user of --local or
// --all-users has given neither.
const char* WayOut(const StoreChoice& choice, const absl::Status& error) {
  if (choice.local) {
    return ". To move the file of --local, set XDG_STATE_HOME to a folder on a "
           "local disk; or pass --backend URL instead";
  }
  if (!choice.all_users) return "";
  if (absl::IsNotFound(error) || absl::IsPermissionDenied(error)) {
    return ". To set up the shared store, run once: sudo trivet lock status "
           "--all-users NAME";
  }
  return ". To move the file of --all-users, set TRIVET_SHARED_DIR to a folder "
         "on a local disk; or pass --backend URL instead";
}

// Calls `open` with the store's URL and a ConnectionLog.
template <typename T, typename Open>
absl::StatusOr<std::unique_ptr<T>> OpenChosen(const StoreChoice& choice,
                                              Reporter* reporter, Open open) {
  // Creation errors are ignored here, because OpenLockBackend then fails.
  const std::filesystem::path file = FileOf(choice);
  if (choice.all_users) {
    if (!file.is_absolute()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "TRIVET_SHARED_DIR is ", Brief(file.parent_path().string()),
          "; it must be an absolute path"));
    }
    CreateForAllUsers(file);
  } else if (choice.local) {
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
  if (opened.ok()) return opened;
  const absl::Status error = opened.status();
  return internal::WithMessage(
      error, absl::StrCat(error.message(), WayOut(choice, error)));
}

}  // namespace

absl::StatusOr<std::unique_ptr<LockBackend>> OpenStore(
    const StoreChoice& choice, Executor* executor, Reporter* reporter) {
  if (!choice.all_users) {
    absl::Status found = internal::CheckStoreExists(StoreUrl(choice));
    if (!found.ok() && choice.local)
      return absl::NotFoundError(Brief(FileOf(choice).string()) +
                                 " is created by the first `trivet lock run "
                                 "--local`");
    if (!found.ok()) return found;
  }
  return OpenChosen<LockBackend>(
      choice, reporter, [executor](const std::string& url, ConnectionLog log) {
        return OpenLockBackend(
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
        // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread sets a variable.
        if (std::getenv("TRIVET_LOG") == nullptr)
          options.client.event_log = reporter->event_log();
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
