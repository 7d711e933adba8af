// SPDX-License-Identifier: Apache-2.0
//
// The table of stores, with one row for each kind of store. It maps a URL's
// scheme to the functions that open locks, registers, logs and databases in
// that store.

#ifndef TRIVET_SRC_ADAPTERS_BACKENDS_STORES_H_
#define TRIVET_SRC_ADAPTERS_BACKENDS_STORES_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/databases/inventory.h"
#include "src/store/remote_log.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// One row of the table. A function is empty if the store does not support that
// operation, or if this build lacks the store.
struct Store {
  struct Scheme {
    std::string name;
    // The syntax of the URL after the scheme's colon, for --help. It is null if
    // --help gives the scheme no line of its own, as for an alias.
    const char* syntax = nullptr;
  };

  bool has_leases() const {
    return open_locks || open_registers || !how_to_build.empty();
  }

  std::vector<Scheme> schemes;

  // Validates a URL. The functions below require a URL that has passed this
  // check.
  std::function<absl::Status(const StoreUrl&)> check;

  decltype(StoreType::open_locks) open_locks = {};
  decltype(StoreType::open_registers) open_registers = {};

  // `read_log` passes each record of the log `name` to the visitor.
  // `open_databases` opens the store's databases for `trivet txn`. Neither
  // function writes to the store.
  std::function<absl::Status(const StoreUrl&, const std::string& name,
                             LogStore::Visitor)>
      read_log = {};
  std::function<absl::StatusOr<Inventory>(const StoreUrl&)> open_databases = {};
  // The form of URL that `trivet txn` accepts for this store, for error
  // messages. It is null if the command does not support the store. It is set
  // even if this build lacks the store.
  const char* txn_syntax = nullptr;

  // Opens the log of an elected role. With `create`, it fails if the log
  // exists.
  std::function<absl::StatusOr<std::unique_ptr<PlacedLog>>(
      const StoreUrl&, const std::string& name, bool create)>
      open_log = {};

  // Returns the folder with the logs of elected roles, if those logs are files.
  std::function<std::string(const StoreUrl&)> log_folder = {};
  // The form of URL that ElectedOptions::store accepts for this store, for
  // error messages. It is null if the store cannot keep a role's log. It is set
  // even if this build lacks the store.
  const char* role_syntax = nullptr;

  // Returns the names of the store's logs, for `trivet txn`. A store needs this
  // function only if the result of `open_databases` does not list the logs.
  std::function<absl::StatusOr<std::vector<std::string>>(const StoreUrl&)>
      list_logs = {};

  // Opens the data that participants keep in this store, for `trivet txn`.
  // Fails with kNotFound if no participant has ever used the store.
  std::function<absl::StatusOr<ResourceDataList>(const StoreUrl&)>
      open_resources = {};

  // Whether the URL's path is a file, which is created when the store is
  // opened.
  bool path_is_file = false;

  // Instructions for building trivet with this store. The text is empty if this
  // build has the store.
  std::string how_to_build = {};
};

// The rows of the built-in stores.
TRIVET_EXPORT const std::vector<Store>& BuiltInStores();

// Returns the row of the built-in store for `scheme`, or null if there is none.
TRIVET_EXPORT const Store* FindBuiltInStore(const std::string& scheme);

// Like FindBuiltInStore, but also finds the stores that RegisterStore has
// added. Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindStore(const std::string& scheme);

// Returns a message that says that this build lacks the store, and how to add
// it.
TRIVET_EXPORT std::string NotBuilt(const Store& store,
                                   const std::string& scheme);

// Returns kNotFound if opening the URL `text` would create a file, as for a
// missing SQLite database. A command calls this function to avoid creating a
// store by accident. Returns OK for any other problem with the URL, because
// opening the store reports that problem.
TRIVET_EXPORT absl::Status CheckStoreExists(const std::string& text);

// The syntax of every store's URL, for --help.
TRIVET_EXPORT std::string BackendUrlHelp();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_BACKENDS_STORES_H_
