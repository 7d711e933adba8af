// SPDX-License-Identifier: Apache-2.0
//
// AsioToken: lets trivet's asynchronous functions, such as
// LockClient::LockAsync, take a Boost.Asio completion token in place of a
// callback. With use_awaitable, an asio::awaitable can co_await the result. See
// src/manual/locks/coroutines.md.
//
// Thread safety: a token is an immutable value.

#ifndef TRIVET_ADAPTERS_ASIO_ASIO_TOKEN_H_
#define TRIVET_ADAPTERS_ASIO_ASIO_TOKEN_H_

#include <memory>
#include <mutex>
#include <type_traits>
#include <utility>

#include "boost/asio/associated_executor.hpp"
#include "boost/asio/async_result.hpp"
#include "boost/asio/execution/context.hpp"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/query.hpp"
#include "boost/asio/system_executor.hpp"
#include "trivet/config.h"
#include "trivet/host/completion.h"  // IWYU pragma: export
#include "trivet/internal/asio_service.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {

// Holds a completion handler until the result of its asynchronous call arrives.
// The handler's Asio context owns this object, just as the context owns the
// handlers of Asio's own operations. The handler therefore never runs after the
// context has been destroyed.
template <typename Handler>
class AsioPending {
 public:
  using IoExecutor = boost::asio::associated_executor_t<Handler>;

  // Stores `handler` in its Asio context. Returns a callback that takes the
  // call's result, and posts `handler` with that result.
  template <typename Result>
  static auto Add(Handler handler) {
    auto owned = std::make_shared<AsioPending>(std::move(handler));
    AsioPending* const pending = owned.get();
    const std::shared_ptr<AsioLink> link =
        AsioService::LinkOf(pending->Context());
    {
      const std::lock_guard<std::mutex> lock(link->mu);
      if (link->is_open) link->handlers[pending] = std::move(owned);
    }
    return [link, pending](Result result) {
      const std::lock_guard<std::mutex> lock(link->mu);
      const auto entry = link->handlers.extract(pending);
      if (!entry.empty()) pending->Post(std::move(result));
    };
  }

  explicit AsioPending(Handler handler)
      : handler_(std::move(handler)),
        work_(boost::asio::get_associated_executor(handler_)) {}

 private:
  boost::asio::execution_context& Context() const {
    if constexpr (boost::asio::can_query<
                      IoExecutor, boost::asio::execution::context_t>::value) {
      return boost::asio::query(work_.get_executor(),
                                boost::asio::execution::context);
    } else {
      return work_.get_executor().context();
    }
  }

  template <typename Result>
  void Post(Result result) {
    auto task = [handler = std::move(handler_),
                 result = std::move(result)]() mutable {
      std::move(handler)(std::move(result));
    };
    constexpr bool kIsUnbound =
        std::is_same_v<IoExecutor, boost::asio::system_executor>;
    if (kIsUnbound && AsioOfThisTask() != nullptr) {
      boost::asio::post(*AsioOfThisTask(), std::move(task));
    } else {
      boost::asio::post(work_.get_executor(), std::move(task));
    }
  }

  Handler handler_;
  boost::asio::executor_work_guard<IoExecutor> work_;
};

}  // namespace internal

// Wraps a completion token of Asio, such as use_awaitable, for trivet's
// asynchronous functions.
template <typename Token>
class AsioToken {
 public:
  using IsCompletionToken = void;

  explicit AsioToken(Token token) : token_(std::move(token)) {}

  // Starts `call`, and passes its result to the token's completion handler. The
  // handler runs as a separate task on its associated executor. Until the
  // handler runs, that executor has outstanding work, so its run() does not
  // return. A handler without an associated executor runs on the io_context of
  // the AsioExecutor that delivers the result. The handler is dropped if its
  // Asio context is destroyed before the handler runs.
  template <typename Result, typename Call>
  auto Start(Call call) const {
    // `start` is a copy of `call`. A reference could dangle: the coroutine that
    // awaits the result may resume, and destroy the original, while `start` is
    // still running.
    // NOLINTNEXTLINE(performance-unnecessary-value-param)
    const auto initiate = [](auto handler, Call start) {
      start(internal::AsioPending<decltype(handler)>::template Add<Result>(
          std::move(handler)));
    };
    Token token = token_;
    return boost::asio::async_initiate<Token, void(Result)>(initiate, token,
                                                            std::move(call));
  }

 private:
  Token token_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ASIO_ASIO_TOKEN_H_
