// SPDX-License-Identifier: Apache-2.0
//
// An io_context and the parts on it may end in any order.

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "boost/asio/awaitable.hpp"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "boost/asio/io_context.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/asio/asio_executor.h"
#include "trivet/adapters/asio/asio_locks.h"
#include "trivet/adapters/asio/asio_token.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace asio_shutdown_test {
namespace {

namespace asio = boost::asio;

// Takes a lock, and then stays suspended: it stops `io` and waits for itself.
template <typename Pointer>
asio::awaitable<void> HoldAndStop(Pointer client, asio::io_context* io) {
  const AsioToken resume(asio::use_awaitable);
  const auto held = co_await client->LockAsync("job", absl::Hours(1), resume);
  EXPECT_TRUE(held.ok());
  io->stop();
  const auto again = co_await client->LockAsync("job", absl::Hours(1), resume);
  ADD_FAILURE() << "it was resumed with " << again.status();
}

struct AsioShutdownTest : ::testing::Test {
  AsioShutdownTest() { options.lease.ttl = absl::Hours(24); }
  bool IsFree() const {
    return Locks::Open(url).value()->Lock("job", absl::Seconds(5)).ok();
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::string url = "sqlite://" + folder.Sub("locks.db");
  LockClientOptions options;
};

TEST_F(AsioShutdownTest, EachOrderOfDestructionReleasesTheLock) {
  std::array<size_t, 4> order = {0, 1, 2, 3};
  do {
    auto io = std::make_shared<asio::io_context>();
    std::shared_ptr<AsioExecutor> executor = AsioExecutor::Create(*io).value();
    std::shared_ptr<LockBackend> backend =
        OpenLockBackend(url, executor.get()).value();
    std::shared_ptr<LockClient> client =
        LockClient::Create(executor.get(), backend.get(), "me", options)
            .value();
    asio::co_spawn(*io, HoldAndStop(client.get(), io.get()), asio::detached);
    io->run();
    std::array<std::shared_ptr<void>, 4> parts = {
        std::move(io), std::move(executor), std::move(backend),
        std::move(client)};
    for (const size_t part : order) parts.at(part) = nullptr;
    ASSERT_TRUE(IsFree()) << ::testing::PrintToString(order);
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST_F(AsioShutdownTest, TheContextOwnsAClientAndReleasesItsLocks) {
  {
    // [open]
    asio::io_context io;
    const std::shared_ptr<LockClient> client =
        OpenAsioLocks(io, url, "web-1", options).value();
    // [/open]
    asio::co_spawn(io, HoldAndStop(client, &io), asio::detached);
    io.run();
  }
  EXPECT_TRUE(IsFree());
}

asio::awaitable<void> HoldAndClose(std::shared_ptr<LockClient> client,
                                   asio::io_context* io) {
  const AsioToken resume(asio::use_awaitable);
  const auto held = co_await client->LockAsync("job", absl::Hours(1), resume);
  absl::Status waited;
  client->LockAsync("job", absl::Hours(1),
                    [&](const auto& lease) { waited = lease.status(); });
  CloseAsioLocks(*io, client);
  CloseAsioLocks(*io, client);
  EXPECT_TRUE(absl::IsCancelled(waited));
  EXPECT_FALSE(held.value().CheckHeld().ok());
  const auto later = co_await client->LockAsync("job", absl::Hours(1), resume);
  EXPECT_TRUE(absl::IsCancelled(later.status()));
}

TEST_F(AsioShutdownTest, AClosedClientKeepsNoLockAndNoDescriptor) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"),
                         {});
  };
  asio::io_context io;
  std::set<std::ptrdiff_t> counts;
  for (int i = 0; i < 3; ++i) {
    asio::co_spawn(
        io, HoldAndClose(OpenAsioLocks(io, url, "me", options).value(), &io),
        asio::detached);
    io.run();
    io.restart();
    EXPECT_TRUE(IsFree());
    counts.insert(descriptors());
  }
  EXPECT_EQ(counts.size(), 1U);
}

TEST_F(AsioShutdownTest, LocksMayOutliveTheContextOrBelongToACoroutine) {
  for (const bool outlives : {true, false}) {
    std::shared_ptr<Locks> locks = Locks::Open(url).value();
    {
      asio::io_context io;
      std::shared_ptr<LockClient> client(locks, locks->client());
      if (!outlives) locks = nullptr;
      asio::co_spawn(io, HoldAndStop(std::move(client), &io), asio::detached);
      io.run();
    }
    EXPECT_TRUE(IsFree()) << outlives;
  }
}

TEST_F(AsioShutdownTest, ALambdaRunsOnTheContext) {
  asio::io_context io;
  std::shared_ptr<LockClient> client = OpenAsioLocks(io, url, "me").value();
  std::optional<bool> was_inside;
  client->LockAsync("job", absl::Hours(1),
                    AsioToken([&](const absl::StatusOr<Lease>&) {
                      was_inside = io.get_executor().running_in_this_thread();
                      client = nullptr;
                    }));
  io.run();
  EXPECT_EQ(was_inside, true);
}

}  // namespace
}  // namespace asio_shutdown_test
}  // namespace trivet
