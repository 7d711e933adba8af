// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/backends/open_versioned_store.h"

#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/postgres_keywords.h"
#include "src/facades/backends/backend_url.h"
#include "src/facades/backends/url_options.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/etcd/etcd_versioned_store.h"
#include "trivet/adapters/postgres/postgres_versioned_store.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

absl::StatusOr<std::unique_ptr<VersionedStore>> OpenVersionedStore(
    std::string_view text) {
  const auto url = internal::ParseBackendUrl(text);
  if (!url.ok()) return url.status();
#ifdef TRIVET_HAS_SQLITE
  if (url->scheme == "sqlite") {
    const auto options = internal::SqliteOptionsOf(*url);
    if (!options.ok()) return options.status();
    return SqliteVersionedStore::Open(url->path, *options);
  }
#endif
#ifdef TRIVET_HAS_POSTGRES
  if (url->is_postgres()) {
    const auto options =
        internal::PostgresOptionsOf(*url, internal::IsPostgresKeyword);
    if (!options.ok()) return options.status();
    return PostgresVersionedStore::Open(*options);
  }
#endif
#ifdef TRIVET_HAS_ETCD
  if (url->is_etcd()) {
    const auto options = internal::EtcdOptionsOf(*url);
    if (!options.ok()) return options.status();
    return EtcdVersionedStore::Open(*options);
  }
#endif
  return absl::UnimplementedError(
      "this trivet has no registers for " + internal::Quoted(url->scheme) +
      "; use sqlite, postgres or etcd, in a build with that adapter");
}

TRIVET_NAMESPACE_END
}  // namespace trivet
