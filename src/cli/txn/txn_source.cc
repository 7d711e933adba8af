// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_source.h"

#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/stores.h"
#include "src/cli/text.h"
#include "src/cli/txn/tool_log.h"
#include "src/internal/wait.h"
#include "src/parts/databases/inventory.h"
#include "src/parts/roles/role_format.h"
#include "src/txn/repair/source.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/log_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

using internal::repair::NewLogSource;
using internal::repair::NewResourceSource;

bool IsUrl(const std::string& text) {
  const std::string scheme = text.substr(0, text.find(":/"));
  return absl::StrContains(text, "://") ||
         (scheme != text && internal::FindStore(scheme) != nullptr);
}

// Returns the names of the subfolders, in order.
absl::StatusOr<std::set<std::string>> FoldersIn(const std::string& folder) {
  std::set<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end;
       !error && at != end; at.increment(error)) {
    // An entry of unknown type counts as a folder, so that reading it reports
    // the cause.
    std::error_code unknown;
    if (at->is_directory(unknown) || unknown)
      names.insert(at->path().filename());
  }
  if (!error) return names;
  return absl::Status(absl::ErrnoToStatusCode(error.value()),
                      Shown(folder) + ": " + error.message());
}

// Returns the holder of the role's lease, or "" if there is no holder or the
// holder cannot be read.
std::string LeaderOf(const std::string& store, const std::string& role) {
  constexpr absl::Duration kTimeout = absl::Seconds(5);
  const auto locks = Locks::Open(store);
  if (!locks.ok()) return "";
  LeaseKey key;
  key.lock = internal::LockOfRole(role);
  const std::optional<LeaseHolder> holder =
      internal::Block<absl::StatusOr<std::optional<LeaseHolder>>>(
          [&](auto done) {
            (*locks)->backend()->Inspect(
                key, (*locks)->executor()->Now() + kTimeout, std::move(done));
          })
          .value_or(std::nullopt);
  return holder.has_value() ? holder->owner : "";
}

class SourceOpener {
 public:
  absl::Status Add(const std::string& text) {
    if (!IsUrl(text)) {
      AddFileLog(text, "");
      return absl::OkStatus();
    }
    auto url = internal::ParseBackendUrl(text);
    if (!url.ok()) return url.status();
    const std::string log = url->Option("log");
    url->options.erase("log");
    text_ = log.empty() ? text : "";
    const internal::Store* const store = internal::FindStore(url->scheme);
    if (store == nullptr || store->txn_syntax == nullptr)
      return Unreadable(*url);
    if (!store->how_to_build.empty())
      return absl::InvalidArgumentError(
          internal::NotBuilt(*store, url->scheme));
    if (!log.empty() && !store->read_log && !store->log_folder)
      return Unreadable(*url);
    if (absl::Status valid = store->check(*url); !valid.ok()) return valid;
    if (log.empty()) return AddEverything(*store, *url);
    AddLog(*store, *url, log, /*is_named=*/true);
    return absl::OkStatus();
  }

  TxnInputs Finish() && {
    for (const auto& [key, text] : nearby_) {
      if (named_.count(key) + logs_.count(key) == 0)
        inputs_.unread.push_back(text);
    }
    for (auto& [key, source] : logs_)
      inputs_.sources.push_back(std::move(source));
    return std::move(inputs_);
  }

 private:
  static constexpr char kDefaultSchema[] = "public";

  static absl::Status Unreadable(const StoreUrl& url) {
    std::string forms = "the directory of a file log";
    for (const internal::Store& store : internal::BuiltInStores()) {
      if (store.txn_syntax != nullptr && store.how_to_build.empty())
        absl::StrAppend(&forms, ", ", store.txn_syntax);
    }
    return absl::InvalidArgumentError("cannot read this " + Brief(url.scheme) +
                                      " URL; this build reads " + forms);
  }

  static std::string LogKey(const std::string& place, const std::string& schema,
                            const std::string& log) {
    return absl::StrCat(place, " ", schema, " ", log);
  }

  static std::string ServerOf(const internal::Store& store,
                              const StoreUrl& url) {
    return absl::StrCat(store.schemes[0].name, url.servers, url.Option("host"),
                        ":", url.Option("port"));
  }

  static std::string SchemaOf(const StoreUrl& url) {
    const std::string schema = url.Option("schema");
    return schema.empty() ? kDefaultSchema : schema;
  }

  // Adds each log only once, even under several paths, because `resolve` locks
  // the log.
  void AddFileLog(const std::string& directory, const std::string& found_as) {
    std::error_code error;
    const std::string real = std::filesystem::canonical(directory, error);
    auto& source = logs_[error ? directory : real];
    if (source == nullptr || found_as.empty())
      source = NewLogSource(ToolLog::InFolder(directory), found_as);
  }

  void AddLog(const internal::Store& store, const StoreUrl& url,
              const std::string& log, bool is_named) {
    if (!is_named && absl::EndsWith(log, internal::kHomeSuffix)) return;
    const std::string found_as = is_named ? "" : "the log " + Shown(log);
    if (store.log_folder)
      return AddFileLog(store.log_folder(url) + "/" + log, found_as);
    auto& source =
        logs_[LogKey(ServerOf(store, url) + url.path + url.Option("prefix"),
                     SchemaOf(url), log)];
    if (source != nullptr && !is_named) return;
    source = NewLogSource(
        std::make_unique<ToolLog>(
            log,
            [read = store.read_log, url, log](LogStore::Visitor visit) {
              return read(url, log, visit);
            },
            [open = store.open_log, url, log](const std::string& suffix)
                -> absl::StatusOr<std::unique_ptr<LogStore>> {
              return open(url, log + suffix, /*create=*/false);
            },
            [read = store.read_log, url, log](LogStore::Visitor visit) {
              return read(url, log + internal::kHomeSuffix, visit);
            },
            [text = text_, log] { return LeaderOf(text, log); },
            [open = store.open_log, url, log]() -> absl::StatusOr<std::string> {
              const auto opened = open(url, log, /*create=*/false);
              return opened.ok() ? (*opened)->Place() : opened.status();
            }),
        found_as);
  }

  // Adds all that a service with this URL stores.
  absl::Status AddEverything(const internal::Store& store,
                             const StoreUrl& url) {
    std::vector<std::string> logs;
    if (store.list_logs) {
      auto listed = store.list_logs(url);
      if (!listed.ok()) return listed.status();
      logs = *std::move(listed);
    } else if (store.log_folder) {
      const auto found = FoldersIn(store.log_folder(url));
      if (found.ok()) {
        logs.assign(found->begin(), found->end());
      } else if (!absl::IsNotFound(found.status()) || !store.open_databases) {
        return found.status();
      }
    }
    for (const std::string& log : logs)
      AddLog(store, url, log, /*is_named=*/false);
    if (store.open_databases) {
      absl::Status added = AddDatabases(store, url);
      if (!added.ok() && !absl::IsNotFound(added)) return added;
      const absl::StatusOr<bool> has_resources = AddResources(store, url);
      if (!has_resources.ok()) return has_resources.status();
      // A SQLite file of a service has no tables of DatabaseTransaction.
      return *has_resources || !logs.empty() ? absl::OkStatus() : added;
    }
    if (!logs.empty()) return absl::OkStatus();
    return absl::NotFoundError(
        "this " + url.scheme +
        " URL has no logs; use the one in ElectedOptions.store");
  }

  absl::StatusOr<bool> AddResources(const internal::Store& store,
                                    const StoreUrl& url) {
    if (!store.open_resources) return false;
    auto found = store.open_resources(url);
    if (absl::IsNotFound(found.status())) return false;
    if (!found.ok()) return found.status();
    for (auto& data : *found) {
      if (resources_.insert(data->place() + " " + data->participant()).second)
        inputs_.sources.push_back(NewResourceSource(std::move(data)));
    }
    return true;
  }

  absl::Status AddDatabases(const internal::Store& store, const StoreUrl& url) {
    absl::StatusOr<internal::Inventory> found = store.open_databases(url);
    if (!found.ok()) return found.status();
    const std::string server = ServerOf(store, url);
    const std::string place = server + url.path;
    const std::string name = found->databases.front()->display_name();
    named_.insert(place);
    if (found->is_replica)
      inputs_.unread.push_back("the primary of " + name + " that may lag");
    for (const auto& [schema, log] : found->logs) {
      if (absl::EndsWith(log, internal::kHomeSuffix)) continue;
      if (schema == SchemaOf(url) && !log.empty())
        AddLog(store, url, log, /*is_named=*/false);
      const std::string in_schema =
          schema == kDefaultSchema ? "" : "&schema=" + schema;
      nearby_[LogKey(place, schema, log)] =
          log.empty()
              ? absl::StrCat("the logs in schema ", schema, " of ", name,
                             "; this user may not read trivet_log")
              : absl::StrCat("the log ", Shown(log), " in ", name,
                             "; add its URL with ?log=", Shown(log), in_schema);
    }
    for (const std::string& neighbor : found->neighbors) {
      nearby_[absl::StrCat(server, "/", neighbor)] =
          absl::StrCat("the database ", Shown(neighbor), " next to ", name,
                       ", which has prepared branches; add its URL");
    }
    for (std::unique_ptr<Database>& database : found->databases) {
      inputs_.sources.push_back(NewDatabaseSource(std::move(database)));
    }
    return absl::OkStatus();
  }

  TxnInputs inputs_;
  // The URL that is being added, or "" if it does not name a whole store.
  std::string text_;
  // The locations of the databases that the user has named.
  std::set<std::string> named_;
  std::set<std::string> resources_;
  std::map<std::string, std::unique_ptr<TxnSource>> logs_;
  std::map<std::string, std::string> nearby_;
};

}  // namespace

absl::StatusOr<TxnInputs> OpenTxnSources(
    const std::vector<std::string>& texts) {
  SourceOpener opener;
  for (const std::string& text : std::set(texts.begin(), texts.end())) {
    if (absl::Status added = opener.Add(text); !added.ok()) return added;
  }
  return std::move(opener).Finish();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
