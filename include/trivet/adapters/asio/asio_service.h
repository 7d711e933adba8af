// SPDX-License-Identifier: Apache-2.0
//
// AsioService: holds trivet's state inside an Asio context, so that the state
// is destroyed with the context. It is not a public interface.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_ASIO_ASIO_SERVICE_H_
#define TRIVET_ADAPTERS_ASIO_ASIO_SERVICE_H_

#include <map>
#include <memory>
#include <mutex>

#include "boost/asio/execution_context.hpp"
#include "boost/asio/io_context.hpp"
#include "trivet/config.h"
#include "trivet/host/ending.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The state that trivet shares with one Asio context. It may outlive the
// context. Once `is_open` is false, trivet no longer uses the context.
struct AsioLink {
  std::mutex mu;
  bool is_open = true;
  // The completion handlers of pending calls.
  std::map<void*, std::shared_ptr<void>> handlers;
  // The objects that OpenAsioLocks has created, keyed by their LockClient.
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

  // Destroying the owned clients is safe here, because Asio has already
  // destroyed all handlers that could use them.
  ~AsioService() override { link_->owned.clear(); }

 private:
  void shutdown() override {
    // The handlers are destroyed after the mutex is released.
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

// While this thread runs a task of an AsioExecutor, this points to the executor
// of that task's io_context. Otherwise it is null.
inline const boost::asio::io_context::executor_type*& AsioOfThisTask() {
  thread_local const boost::asio::io_context::executor_type* io = nullptr;
  return io;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ASIO_ASIO_SERVICE_H_
