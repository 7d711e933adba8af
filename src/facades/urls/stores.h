// SPDX-License-Identifier: Apache-2.0
//
// The table that maps a URL to everything that its store opens.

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

// A row. A function is empty if the store, or this build, lacks what it opens.
struct Store {
  struct Scheme {
    std::string name;
    const char* syntax = nullptr;  // What follows the colon; null for an alias.
  };

  bool has_leases() const {
    return open_locks || open_registers || !how_to_build.empty();
  }

  std::vector<Scheme> schemes;

  // The functions below REQUIRE a URL that passes this one.
  std::function<absl::Status(const StoreUrl&)> check;

  decltype(StoreType::open_locks) open_locks = {};
  decltype(StoreType::open_registers) open_registers = {};

  // For `trivet txn`. Neither writes anything.
  std::function<absl::Status(const StoreUrl&, const std::string& name,
                             LogStore::Visitor)>
      read_log = {};
  std::function<absl::StatusOr<Inventory>(const StoreUrl&)> open_databases = {};
  const char* txn_syntax = nullptr;  // Also if this build lacks the store.

  // For elected roles. With `create`, it fails if the log exists.
  std::function<absl::StatusOr<std::unique_ptr<PlacedLog>>(
      const StoreUrl&, const std::string& name, bool create)>
      open_log = {};

  // For elected roles whose logs are files. It returns their folder.
  std::function<std::string(const StoreUrl&)> log_folder = {};
  const char* role_syntax = nullptr;  // Also if this build lacks the store.

  // For `trivet txn`, if open_databases does not list the logs.
  std::function<absl::StatusOr<std::vector<std::string>>(const StoreUrl&)>
      list_logs = {};

  // For `trivet txn`: the participants whose data is here. kNotFound: none
  // has ever been.
  std::function<absl::StatusOr<ResourceDataList>(const StoreUrl&)>
      open_resources = {};

  bool path_is_file = false;  // Opening creates the file if it is missing.

  // For a store that is not in this build: what to do about that.
  std::string how_to_build = {};
};

// trivet's own rows.
TRIVET_EXPORT const std::vector<Store>& BuiltInStores();

// Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindBuiltInStore(const std::string& scheme);

// Also finds the rows of RegisterStore. Returns null for an unknown scheme.
TRIVET_EXPORT const Store* FindStore(const std::string& scheme);

// Says that the store is not in this build, and how to add it.
TRIVET_EXPORT std::string NotBuilt(const Store& store,
                                   const std::string& scheme);

// For a tool that only looks. kNotFound: opening that URL would create a file.
// Opening reports all other faults.
TRIVET_EXPORT absl::Status CheckStoreExists(const std::string& text);

// The syntax of every store's URL, for --help.
TRIVET_EXPORT std::string BackendUrlHelp();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_URLS_STORES_H_
