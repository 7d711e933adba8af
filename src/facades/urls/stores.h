// SPDX-License-Identifier: Apache-2.0
//
// The table of stores. It maps a URL's scheme to the functions that open locks,
// registers, logs and databases in that store.

#ifndef TRIVET_SRC_FACADES_URLS_STORES_H_
#define TRIVET_SRC_FACADES_URLS_STORES_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/databases/inventory.h"
#include "src/store/remote_log.h"
#include "src/txn/resource_data.h"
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
    // The syntax after the scheme's colon, for --help. Null if the scheme is an
    // alias.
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

  // These two functions are for `trivet txn`. Neither writes to the store.
  std::function<absl::Status(const StoreUrl&, const std::string& name,
                             LogStore::Visitor)>
      read_log = {};
  std::function<absl::StatusOr<Inventory>(const StoreUrl&)> open_databases = {};
  // The URL's syntax for `trivet txn`. Set even if this build lacks the store.
  const char* txn_syntax = nullptr;

  // Opens the log of an elected role. With `create`, it fails if the log
  // exists.
  std::function<absl::StatusOr<std::unique_ptr<PlacedLog>>(
      const StoreUrl&, const std::string& name, bool create)>
      open_log = {};

  // Returns the folder with the logs of elected roles, if those logs are files.
  std::function<std::string(const StoreUrl&)> log_folder = {};
  // The URL's syntax for elected roles. Set even if this build lacks the store.
  const char* role_syntax = nullptr;

  // Lists the logs for `trivet txn`. Needed only if `open_databases` does not
  // list them.
  std::function<absl::StatusOr<std::vector<std::string>>(const StoreUrl&)>
      list_logs = {};

  // For `trivet txn`: opens the data of the participants in this store.
  // kNotFound: no participant has ever used the store.
  std::function<absl::StatusOr<ResourceDataList>(const StoreUrl&)>
      open_resources = {};

  // Whether the URL's path is a file, which is created when the store is
  // opened.
  bool path_is_file = false;

  // If this build lacks the store: how to build trivet with it.
  std::string how_to_build = {};
};

// The rows of the built-in stores.
TRIVET_EXPORT const std::vector<Store>& BuiltInStores();

// Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindBuiltInStore(const std::string& scheme);

// Like FindBuiltInStore, but also finds the stores that RegisterStore has
// added. Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindStore(const std::string& scheme);

// Returns a message that says that this build lacks the store, and how to add
// it.
TRIVET_EXPORT std::string NotBuilt(const Store& store,
                                   const std::string& scheme);

// Lets a command avoid creating a store. Returns kNotFound if opening the URL
// `text` would create a file. Returns OK for any other problem with the URL,
// because opening the store reports those.
TRIVET_EXPORT absl::Status CheckStoreExists(const std::string& text);

// The syntax of every store's URL, for --help.
TRIVET_EXPORT std::string BackendUrlHelp();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_URLS_STORES_H_
