// SPDX-License-Identifier: Apache-2.0
//
// AsioService: holds trivet's state inside an Asio context, so that the state
// is destroyed with the context. It is not a public interface.
//
// Thread safety: thread-safe.

#ifndef TRIVET_INTERNAL_ASIO_SERVICE_H_
#define TRIVET_INTERNAL_ASIO_SERVICE_H_

#include <map>
#include <memory>
#include <mutex>

#include "boost/asio/execution_context.hpp"
#include "boost/asio/io_context.hpp"
#include "trivet/config.h"
#include "trivet/internal/ending.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The state that trivet shares with one Asio context. It may outlive the
// context. Once `is_open` is false, trivet no longer uses the context.
struct AsioLink {
  std::mutex mu;
  bool is_open = true;
  // The completion handlers of the ...Async calls that have no result yet,
  // keyed by their addresses.
  std::map<void*, std::shared_ptr<void>> handlers;
  // Each LockClient that OpenAsioLocks has created for this context, together
  // with its executor and backend. The key is the address of the client.
  std::map<const void*, std::shared_ptr<void>> owned;
  Ending ending;
};

class AsioService : public boost::asio::execution_context::service {
 public:
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name.
  static inline boost::asio::execution_context::id id;

  static std::shared_ptr<AsioLink> LinkOf(
      boost::asio::execution_context& context) {
    return boost::asio::use_service<AsioService>(context).link_;
  }

  explicit AsioService(boost::asio::execution_context& owner)
      : service(owner) {}

  // Destroys the LockClients in `owned`. That is safe here, because Asio has
  // already destroyed all handlers that could use those clients.
  ~AsioService() override { link_->owned.clear(); }

 private:
  void shutdown() override {
    // Declared outside the block below, so that the destructors of the handlers
    // run without the mutex.
    std::map<void*, std::shared_ptr<void>> dropped;
    {
      const std::lock_guard<std::mutex> lock(link_->mu);
      link_->is_open = false;
      dropped.swap(link_->handlers);
    }
    link_->ending.Announce(/*is_usable=*/true);
  }

  const std::shared_ptr<AsioLink> link_ = std::make_shared<AsioLink>();
};

// Returns a thread-local pointer. While this thread runs a task that was posted
// to trivet's AsioExecutor, the pointer refers to Asio's executor for the
// io_context that runs the task. At other times, the pointer is null.
inline const boost::asio::io_context::executor_type*& AsioOfThisTask() {
  thread_local const boost::asio::io_context::executor_type* io = nullptr;
  return io;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ASIO_SERVICE_H_
