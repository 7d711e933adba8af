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

// One row of the table. A function is empty if the store does not support it,
// or if this build lacks the store.
struct Store {
  struct Scheme {
    std::string name;
    const char* syntax = nullptr;  // What follows the colon; null for an alias.
  };

  bool has_leases() const {
    return open_locks || open_registers || !how_to_build.empty();
  }

  std::vector<Scheme> schemes;

  // Validates a URL. The functions below require a URL that has passed.
  std::function<absl::Status(const StoreUrl&)> check;

  decltype(StoreType::open_locks) open_locks = {};
  decltype(StoreType::open_registers) open_registers = {};

  // These two are for `trivet txn`. Neither writes anything.
  std::function<absl::Status(const StoreUrl&, const std::string& name,
                             LogStore::Visitor)>
      read_log = {};
  std::function<absl::StatusOr<Inventory>(const StoreUrl&)> open_databases = {};
  // The URL's syntax for `trivet txn`. Set even if this build lacks the store.
  const char* txn_syntax = nullptr;

  // For elected roles. With `create`, it fails if the log exists.
  std::function<absl::StatusOr<std::unique_ptr<PlacedLog>>(
      const StoreUrl&, const std::string& name, bool create)>
      open_log = {};

  // For elected roles whose logs are files. It returns their folder.
  std::function<std::string(const StoreUrl&)> log_folder = {};
  // The URL's syntax for elected roles. Set even if this build lacks the store.
  const char* role_syntax = nullptr;

  // For `trivet txn`, if open_databases does not list the logs.
  std::function<absl::StatusOr<std::vector<std::string>>(const StoreUrl&)>
      list_logs = {};

  // For `trivet txn`: opens the data of the participants in this store.
  // kNotFound: no participant has ever used the store.
  std::function<absl::StatusOr<ResourceDataList>(const StoreUrl&)>
      open_resources = {};

  bool path_is_file = false;  // Opening creates the file if it is missing.

  // If this build lacks the store: how to build trivet with it.
  std::string how_to_build = {};
};

// The rows of the built-in stores.
TRIVET_EXPORT const std::vector<Store>& BuiltInStores();

// Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindBuiltInStore(const std::string& scheme);

// Also finds the rows of RegisterStore. Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindStore(const std::string& scheme);

// Says that the store is not in this build, and how to add it.
TRIVET_EXPORT std::string NotBuilt(const Store& store,
                                   const std::string& scheme);

// For a command that must not create a store. Returns kNotFound if opening the
// URL `text` would create a file. All other errors are left for the opening to
// report.
TRIVET_EXPORT absl::Status CheckStoreExists(const std::string& text);

// The syntax of every store's URL, for --help.
TRIVET_EXPORT std::string BackendUrlHelp();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_URLS_STORES_H_
