// SPDX-License-Identifier: Apache-2.0
//
// RegisterStore: gives a store of your own a URL scheme. Locks::Open,
// OpenLockBackend and OpenVersionedStore then open it like trivet's stores.
// src/manual/extend/host-interfaces.md has a complete example.

#ifndef TRIVET_ADAPTERS_BACKENDS_REGISTER_STORE_H_
#define TRIVET_ADAPTERS_BACKENDS_REGISTER_STORE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The percent-decoded parts of a URL (RFC 3986). A missing part is empty:
//
//   SCHEME://USER:PASSWORD@HOST:PORT/PATH?NAME=VALUE&NAME=VALUE
struct StoreUrl {
  std::string scheme;  // In lower case.
  std::string user;
  std::string password;
  std::string host;
  std::string port;
  // The URL's hosts and ports as they are written, without percent-decoding.
  // Use this field if a URL may list several servers.
  std::string servers;
  std::string path;  // Includes the leading '/'.
  std::map<std::string, std::string> options;

  // The caller's log for the store's connection events. It does not come from
  // the URL, and may be null. A call of `log` may block, so do not call `log`
  // on the thread that renews leases.
  ConnectionLog log = nullptr;

  // Returns the option's value, or "" if it is absent.
  std::string Option(const std::string& name) const {
    const auto found = options.find(name);
    return found == options.end() ? "" : found->second;
  }
};

// How to open the URLs of one scheme. Any thread may call the functions. They
// should return kInvalidArgument for a part of the URL that the store does not
// support, and must keep the password out of their errors.
struct StoreType {
  // A letter, then letters, digits, '+', '-' and '.'. Case is ignored.
  std::string scheme;

  // Opens the store's registers. This function may be empty if the store has
  // only locks.
  std::function<absl::StatusOr<std::unique_ptr<VersionedStore>>(
      const StoreUrl& url)>
      open_registers;

  // The names of the URL options that the store supports. A URL with any other
  // option is refused.
  std::vector<std::string> options = {};

  // Opens the store's own LockBackend. If this function is empty, trivet builds
  // the locks on the store's registers, with a CasLockBackend. `executor`
  // outlives the returned backend.
  std::function<absl::StatusOr<std::unique_ptr<LockBackend>>(
      const StoreUrl& url, Executor* executor)>
      open_locks = {};
};

// Adds `type` for the rest of the process's life. If a built-in store has the
// same scheme, `type` takes precedence. Your program therefore keeps its store
// if a later release of trivet adds the scheme. Errors:
//   kInvalidArgument  the scheme is malformed, or both functions are empty.
//   kAlreadyExists    an earlier call has already added the scheme.
//
// Thread safety: thread-safe.
TRIVET_EXPORT absl::Status RegisterStore(StoreType type);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_REGISTER_STORE_H_
