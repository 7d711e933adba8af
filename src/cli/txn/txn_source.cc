// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_source.h"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/postgres_inventory.h"
#include "src/adapters/postgres/postgres_keywords.h"
#include "src/cli/text.h"
#include "src/facades/backends/backend_url.h"
#include "src/facades/backends/url_options.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

class SourceOpener {
 public:
  absl::Status Add(const std::string& text) {
    if (!absl::StrContains(text, "://")) {
      inputs_.sources.push_back(NewFileLogSource(text));
      return absl::OkStatus();
    }
    auto url = internal::ParseBackendUrl(text);
    if (!url.ok()) return url.status();
    const std::string log = url->Option("log");
    [[maybe_unused]] const bool is_log = url->options.erase("log") > 0;
    const std::string& scheme = url->scheme;
    std::string forms = "the directory of a file log";
#ifdef TRIVET_HAS_SQLITE
    forms += ", sqlite:///FILE";
    if (scheme == "sqlite" && !is_log) return AddSqlite(*url);
#endif
#ifdef TRIVET_HAS_POSTGRES
    forms += ", postgres://...[?log=NAME]";
    if (url->is_postgres()) {
      const auto options =
          internal::PostgresOptionsOf(*url, internal::IsPostgresKeyword);
      if (!options.ok()) return options.status();
      const std::string server = absl::StrCat(url->servers, url->Option("host"),
                                              ":", url->Option("port"));
      const std::string place = server + url->path;
      if (!is_log) return AddPostgres(*options, server, place);
      named_.insert(LogKey(place, options->schema, log));
      return AddLog(options, log, ReadPostgresLog);
    }
#endif
#ifdef TRIVET_HAS_ETCD
    forms += ", etcd://...?log=NAME";
    if (is_log && url->is_etcd())
      return AddLog(internal::EtcdOptionsOf(*url), log, ReadEtcdLog);
#endif
    return absl::InvalidArgumentError("cannot read this " + Brief(scheme) +
                                      " URL; this build reads " + forms);
  }

  TxnInputs Finish() && {
    for (const auto& [key, text] : nearby_) {
      if (named_.count(key) == 0) inputs_.unread.push_back(text);
    }
    return std::move(inputs_);
  }

 private:
  template <typename Options, typename Read>
  absl::Status AddLog(const absl::StatusOr<Options>& options,
                      const std::string& log, Read read) {
    if (!options.ok()) return options.status();
    inputs_.sources.push_back(
        NewLogSource([store = *options, log, read](LogStore::Visitor visit) {
          return read(store, log, visit);
        }));
    return absl::OkStatus();
  }

#ifdef TRIVET_HAS_SQLITE
  absl::Status AddSqlite(const internal::BackendUrl& url) {
    const auto options = internal::SqliteOptionsOf(url);
    if (!options.ok()) return options.status();
    auto database = SqliteDatabase::OpenUnchanged(url.path);
    if (!database.ok()) return database.status();
    inputs_.sources.push_back(
        NewDatabaseSource(*std::move(database), /*is_named=*/true));
    return absl::OkStatus();
  }
#endif

#ifdef TRIVET_HAS_POSTGRES
  static std::string LogKey(const std::string& place, const std::string& schema,
                            const std::string& log) {
    return absl::StrCat(place, " ", schema, " ", log);
  }

  absl::Status AddPostgres(const PostgresOptions& options,
                           const std::string& server,
                           const std::string& place) {
    auto found = internal::TakePostgresInventory(options);
    if (!found.ok()) return found.status();
    const std::string name = found->databases.front()->display_name();
    named_.insert(place);
    for (const auto& [schema, log] : found->logs) {
      const std::string in_schema =
          schema == "public" ? "" : "&schema=" + schema;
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
    bool is_named = true;
    for (std::unique_ptr<Database>& database : found->databases) {
      inputs_.sources.push_back(NewDatabaseSource(
          std::move(database), std::exchange(is_named, false)));
    }
    return absl::OkStatus();
  }
#endif

  TxnInputs inputs_;
  // Logs and databases, by their place in a URL.
  std::set<std::string> named_;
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
