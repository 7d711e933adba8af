// SPDX-License-Identifier: Apache-2.0
//
// OpenAsioLocks: creates a LockClient that a Boost.Asio io_context owns. To use
// this header, also link the CMake target trivet::backends. See
// src/manual/locks/coroutines.md.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_ASIO_ASIO_LOCKS_H_
#define TRIVET_ADAPTERS_ASIO_ASIO_LOCKS_H_

#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "boost/asio/io_context.hpp"
#include "trivet/adapters/asio/asio_executor.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/config.h"
#include "trivet/internal/asio_service.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {

struct AsioLocks {
  static absl::StatusOr<std::shared_ptr<LockClient>> Open(
      boost::asio::io_context& io, std::string_view url, std::string owner,
      const LockClientOptions& options) {
    const auto parts = std::make_shared<AsioLocks>();
    auto own_executor = AsioExecutor::Create(io);
    if (!own_executor.ok()) return own_executor.status();
    parts->executor = *std::move(own_executor);
    // `io` will own the executor. If the executor counted as outstanding work
    // of `io`, io.run() would never return. So only the shared_ptr that Open
    // returns counts as outstanding work.
    parts->executor->keeps_running_ = false;
    auto own_backend = OpenLockBackend(url, parts->executor.get());
    if (!own_backend.ok()) return own_backend.status();
    parts->backend = *std::move(own_backend);
    auto own_client = LockClient::Create(
        parts->executor.get(), parts->backend.get(), std::move(owner), options);
    if (!own_client.ok()) return own_client.status();
    parts->client = *std::move(own_client);
    const auto handle = std::make_shared<
        std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(
        parts, parts->executor->NewWork());
    AsioLink& link = *parts->executor->link_;
    const std::lock_guard<std::mutex> lock(link.mu);
    link.owned.emplace(parts->client.get(), parts);
    return std::shared_ptr<LockClient>(handle, parts->client.get());
  }

  static void Close(boost::asio::io_context& io, const LockClient* closed) {
    const std::shared_ptr<AsioLink> link = AsioService::LinkOf(io);
    std::shared_ptr<AsioLocks> parts;
    {
      const std::lock_guard<std::mutex> lock(link->mu);
      const auto found = link->owned.extract(closed);
      if (found.empty()) return;
      parts = std::static_pointer_cast<AsioLocks>(found.mapped());
    }
    parts->backend = nullptr;  // Destroying the backend shuts the client down.
  }

  std::unique_ptr<AsioExecutor> executor;
  std::unique_ptr<LockBackend> backend;
  std::unique_ptr<LockClient> client;
};

}  // namespace internal

// Opens the lock store at `url`, and returns a client whose callbacks run on
// `io`. `io` owns the client, with its threads and connections, until you call
// CloseAsioLocks. A coroutine may therefore keep a plain pointer to the client.
// Destroying `io` releases the client's locks. io.run() does not return while a
// copy of the returned shared_ptr exists. Fails like OpenLockBackend and
// LockClient::Create.
inline absl::StatusOr<std::shared_ptr<LockClient>> OpenAsioLocks(
    boost::asio::io_context& io, std::string_view url, std::string owner,
    const LockClientOptions& options = {}) {
  return internal::AsioLocks::Open(io, url, std::move(owner), options);
}

// Closes a client from OpenAsioLocks: ends its waits for locks with kCancelled,
// releases its locks and closes its connections. Later calls of the client
// fail. The client is destroyed with the last copy of its shared_ptr. Blocks
// until the lock store has answered the release requests, for up to
// LeaseOptions.request_timeout. Does nothing if `io` does not own `client`.
// REQUIRES: no other thread is inside a call of the client.
inline void CloseAsioLocks(boost::asio::io_context& io,
                           const std::shared_ptr<LockClient>& client) {
  internal::AsioLocks::Close(io, client.get());
}

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ASIO_ASIO_LOCKS_H_
