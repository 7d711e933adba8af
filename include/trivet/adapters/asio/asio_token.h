// SPDX-License-Identifier: Apache-2.0
//
// AsioToken: lets an ...Async function take a completion token of Boost.Asio.
// With use_awaitable, an asio::awaitable can co_await the result. See
// src/adapters/asio/README.md.
//
// Thread safety: a token is an immutable value.

#ifndef TRIVET_ADAPTERS_ASIO_ASIO_TOKEN_H_
#define TRIVET_ADAPTERS_ASIO_ASIO_TOKEN_H_

#include <utility>

#include "boost/asio/associated_executor.hpp"
#include "boost/asio/async_result.hpp"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/post.hpp"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

template <typename Token>
class AsioToken {
 public:
  using IsCompletionToken = void;

  explicit AsioToken(Token token) : token_(std::move(token)) {}

  // The handler takes the function's result. It runs as a separate task of its
  // own executor, which counts as busy until then.
  template <typename Result, typename Call>
  auto Start(Call call) const {
    // The coroutine may resume and free its own copy before `start` returns.
    // NOLINTNEXTLINE(performance-unnecessary-value-param)
    const auto initiate = [](auto handler, Call start) {
      auto work = boost::asio::make_work_guard(
          boost::asio::get_associated_executor(handler));
      start([handler = std::move(handler),
             work = std::move(work)](Result result) mutable {
        boost::asio::post(work.get_executor(),
                          [handler = std::move(handler),
                           result = std::move(result)]() mutable {
                            std::move(handler)(std::move(result));
                          });
        work.reset();
      });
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
