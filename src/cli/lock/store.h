// SPDX-License-Identifier: Apache-2.0
//
// Chooses and opens the store of `trivet lock`.

#ifndef TRIVET_SRC_CLI_LOCK_STORE_H_
#define TRIVET_SRC_CLI_LOCK_STORE_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/cli/lock/reporter.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct StoreChoice {
  std::optional<std::string> url;  // --backend
  bool local = false;
  bool all_users = false;
  bool verbose = false;
  // If set, a missing SQLite file is an error, because its name may be
  // mistyped.
  bool must_exist = false;

  // Whether a read-only command treats the store's missing file as an empty
  // store.
  bool may_be_missing() const;
};

// Returns an error message unless the user has chosen a store, and else "". The
// tool has no default, because two commands that end up in different stores
// would both run. The functions below require a choice that passes this check.
std::string CheckChoice(const StoreChoice& choice);

std::string StoreUrl(const StoreChoice& choice);

// Opens the store. Does not create a missing store, except the store of
// --all-users. `reporter` must outlive the store.
absl::StatusOr<std::unique_ptr<LockBackend>> OpenStore(
    const StoreChoice& choice, Executor* executor, Reporter* reporter);

// Like OpenStore, but adds a client, and creates whatever is missing. The store
// must support the client's ttl. With `waits_for_server`, every kind of store
// keeps trying to connect while the server's port is closed.
absl::StatusOr<std::unique_ptr<Locks>> OpenLocks(
    const StoreChoice& choice, const LockClientOptions& client,
    bool waits_for_server, Reporter* reporter);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_STORE_H_
