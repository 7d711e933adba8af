// SPDX-License-Identifier: Apache-2.0
//
// RegisterStore: gives a store of your own a URL scheme. Locks::Open,
// OpenLockBackend and OpenVersionedStore then open it like trivet's stores.
// src/manual/stores/own-store.md shows a whole store.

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
  std::string servers;  // Not decoded. Use it if a URL may list several.
  std::string path;     // Includes the leading '/'.
  std::map<std::string, std::string> options;

  // Not part of the text: where the caller wants the store's connection events
  // to go. May be null. It may block, so keep it off the thread that renews.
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

  // May be empty for a store that has only locks.
  std::function<absl::StatusOr<std::unique_ptr<VersionedStore>>(
      const StoreUrl& url)>
      open_registers;

  // The names of the options that it supports. A URL with any other is refused.
  std::vector<std::string> options = {};

  // For a store that has leases of its own. If it is empty, the locks are a
  // CasLockBackend over the registers. The executor outlives the result.
  std::function<absl::StatusOr<std::unique_ptr<LockBackend>>(
      const StoreUrl& url, Executor* executor)>
      open_locks = {};
};

// Adds `type` for the rest of the process's life. It takes precedence over a
// store of trivet's with the same scheme, so a later release that adds the
// scheme does not change your program. Errors:
//   kInvalidArgument  the scheme is malformed, or both functions are empty.
//   kAlreadyExists    this function has already added the scheme.
//
// Thread safety: thread-safe.
TRIVET_EXPORT absl::Status RegisterStore(StoreType type);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_REGISTER_STORE_H_
