// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_source.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/url_options.h"
#include "src/adapters/postgres/postgres_keywords.h"
#include "src/cli/text.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/host/log_store.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {
namespace {

using OpenedSource = absl::StatusOr<std::unique_ptr<TxnSource>>;

[[maybe_unused]] OpenedSource SourceOf(
    absl::StatusOr<std::unique_ptr<Database>> database) {
  if (!database.ok()) return database.status();
  return NewDatabaseSource(*std::move(database));
}

template <typename Options, typename Read>
OpenedSource SourceOf(const absl::StatusOr<Options>& options,
                      const std::string& log, Read read) {
  if (!options.ok()) return options.status();
  return NewLogSource([store = *options, log, read](LogStore::Visitor visit) {
    return read(store, log, visit);
  });
}

}  // namespace

OpenedSource OpenTxnSource(const std::string& text) {
  if (!absl::StrContains(text, "://")) return NewFileLogSource(text);
  auto url = internal::ParseBackendUrl(text);
  if (!url.ok()) return url.status();
  const std::string log = url->Option("log");
  [[maybe_unused]] const bool is_log = url->options.erase("log") > 0;
  const std::string& scheme = url->scheme;
  std::string forms = "the directory of a file log";
#ifdef TRIVET_HAS_SQLITE
  forms += ", sqlite:///FILE";
  if (scheme == "sqlite" && !is_log) {
    const auto options = internal::SqliteOptionsOf(*url);
    if (!options.ok()) return options.status();
    return SourceOf(SqliteDatabase::OpenUnchanged(url->path));
  }
#endif
#ifdef TRIVET_HAS_POSTGRES
  forms += ", postgres://...[?log=NAME]";
  if (url->is_postgres()) {
    const auto options =
        internal::PostgresOptionsOf(*url, internal::IsPostgresKeyword);
    if (options.ok() && !is_log)
      return SourceOf(PostgresDatabase::Open(*options));
    return SourceOf(options, log, ReadPostgresLog);
  }
#endif
#ifdef TRIVET_HAS_ETCD
  forms += ", etcd://...?log=NAME";
  if (is_log && url->is_etcd()) {
    return SourceOf(internal::EtcdOptionsOf(*url), log, ReadEtcdLog);
  }
#endif
  return absl::InvalidArgumentError("cannot read this " + Brief(scheme) +
                                    " URL; this build reads " + forms);
}

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet
