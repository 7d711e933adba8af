// SPDX-License-Identifier: Apache-2.0
//
// trivet on an io_context, with callbacks and coroutines.

#include <csignal>
#include <exception>
#include <memory>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "boost/asio/awaitable.hpp"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "boost/asio/io_context.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/signal_set.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "gtest/gtest.h"
#include "trivet/adapters/asio/asio_executor.h"
#include "trivet/adapters/asio/asio_token.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
namespace asio_test {
namespace {

namespace asio = boost::asio;

class OnAsio final : public testing::ExecutorSubject {
 public:
  ~OnAsio() override { OnAsio::Destroy(); }
  Executor* executor() override { return executor_.get(); }
  testing::Pace pace() const override { return pace_; }
  bool Destroy() override {
    if (io_ == nullptr) return true;
    io_->stop();
    thread_.join();
    work_ = nullptr;
    executor_ = nullptr;
    io_ = nullptr;
    return true;
  }

 private:
  const testing::Pace pace_;
  std::unique_ptr<asio::io_context> io_ = std::make_unique<asio::io_context>();
  std::unique_ptr<AsioExecutor> executor_ = AsioExecutor::Create(*io_).value();
  std::shared_ptr<void> work_ = executor_->KeepRunning();
  std::thread thread_{[this] { io_->run(); }};
};

TEST(AsioExecutorTest, KeepsThePromisesOfAnExecutor) {
  for (const auto& tried : testing::TryAll<testing::ExecutorSuite>(
           [] { return std::make_unique<OnAsio>(); })) {
    EXPECT_EQ(tried.finding.kind, testing::Finding::kKept)
        << tried.name << ": " << tried.finding.text;
  }
}

struct AsioLockTest : ::testing::Test {
  // With a day's ttl, a timer that kept run() going would time the test out.
  std::unique_ptr<LockClient> NewClient() {
    LockClientOptions options;
    options.lease.ttl = absl::Hours(24);
    return LockClient::Create(executor.get(), &backend, "me", options).value();
  }

  asio::io_context io;
  const std::unique_ptr<AsioExecutor> executor =
      AsioExecutor::Create(io).value();
  MemoryLockBackend backend{executor.get()};
};

TEST_F(AsioLockTest, RunLastsAsLongAsTheClient) {
  std::unique_ptr<LockClient> client = NewClient();
  std::optional<Lease> held;
  absl::Status second;
  client->LockAsync("job", absl::Hours(1), [&](absl::StatusOr<Lease> lease) {
    held = std::move(lease).value();
    // Only a timer ends this wait.
    client->LockAsync("job", absl::Milliseconds(20),
                      [&](const absl::StatusOr<Lease>& again) {
                        second = again.status();
                        held.reset();
                        client = nullptr;
                      });
  });
  io.run();
  EXPECT_TRUE(absl::IsDeadlineExceeded(second));
}

TEST_F(AsioLockTest, TheClientGoesOnAfterACallbackHasThrown) {
  std::unique_ptr<LockClient> client = NewClient();
  absl::Status second = absl::UnknownError("not called");
  client->LockAsync("a", absl::Hours(1), [](const absl::StatusOr<Lease>&) {
    throw std::runtime_error("from a callback");
  });
  client->LockAsync(
      "b", absl::Hours(1),
      [&](const absl::StatusOr<Lease>& lease) { second = lease.status(); });
  EXPECT_THROW(io.poll(), std::runtime_error);
  io.poll();
  EXPECT_EQ(second, absl::OkStatus());
}

// [await]
asio::awaitable<absl::Status> Report(LockClient& client, std::stop_token stop) {
  const AsioToken resume(asio::use_awaitable);
  const Cancellable unless_stopped(resume, std::move(stop));
  absl::StatusOr<Lease> lease =
      co_await client.LockAsync("report", absl::Minutes(5), unless_stopped);
  if (!lease.ok()) co_return lease.status();
  // Work here, and pass lease->fencing_token() along.
  co_return co_await lease->ReleaseAsync(resume);
}
// [/await]

// [serve]
absl::Status Serve(asio::io_context& io, std::unique_ptr<LockClient> client) {
  std::stop_source stop;
  asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&](const auto&, int) { stop.request_stop(); });
  absl::Status result;
  asio::co_spawn(io, Report(*client, stop.get_token()),
                 [&](const std::exception_ptr& error, absl::Status status) {
                   if (error) std::rethrow_exception(error);
                   result = std::move(status);
                   signals.cancel();
                   client = nullptr;  // Now run() has no more work.
                 });
  io.run();
  return result;
}
// [/serve]

TEST_F(AsioLockTest, SigtermEndsAWaitAndThenRun) {
  const auto threads = ThreadExecutor::Create().value();
  const auto other =
      LockClient::Create(threads.get(), &backend, "other", {}).value();
  const Lease held = other->Lock("report", absl::Hours(1)).value();
  asio::post(io, [] { EXPECT_EQ(std::raise(SIGTERM), 0); });
  EXPECT_TRUE(absl::IsCancelled(Serve(io, NewClient())));
}

asio::awaitable<void> ReportTwice(std::unique_ptr<LockClient> client,
                                  std::vector<absl::Status>* results) {
  const std::stop_source stop;
  const absl::Status first = co_await Report(*client, stop.get_token());
  results->push_back(first);
  const auto held = co_await client->LockAsync("report", absl::Minutes(5),
                                               AsioToken(asio::use_awaitable));
  std::stop_source(stop).request_stop();
  const absl::Status second = co_await Report(*client, stop.get_token());
  results->push_back(second);
}

TEST_F(AsioLockTest, ACoroutineAwaitsALockAndCanBeStopped) {
  std::vector<absl::Status> results;
  asio::co_spawn(io, ReportTwice(NewClient(), &results), asio::detached);
  io.run();
  ASSERT_EQ(results.size(), 2U);
  EXPECT_EQ(results[0], absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(results[1]));
}

}  // namespace
}  // namespace asio_test
}  // namespace trivet
