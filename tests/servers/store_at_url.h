// SPDX-License-Identifier: Apache-2.0
//
// What the tests of a store need if they open it by its URL. A Server has Url,
// Kill, Start, Pause and Continue.

#ifndef TRIVET_TESTS_SERVERS_STORE_AT_URL_H_
#define TRIVET_TESTS_SERVERS_STORE_AT_URL_H_

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/hold_up.h"
#include "tests/servers/locks_on.h"
#include "tests/servers/nemesis.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

namespace trivet {

// One client's locks and registers, as blocking calls.
class StoreClient {
 public:
  explicit StoreClient(const std::string& url)
      : locks_(OpenLockBackend(url, executor_.get()).value()),
        registers_(OpenVersionedStore(url).value()) {}

  LockBackend* locks() const { return locks_.get(); }

  Granted Take(const std::string& lock, absl::Duration ttl = absl::Minutes(5)) {
    return Acquire(locks(), {lock, lease_id_, "host"}, ttl);
  }
  Granted Keep(const std::string& lock, absl::Duration ttl = absl::Minutes(5)) {
    return Renew(locks(), {lock, lease_id_, "host"}, ttl);
  }
  Granted KeepWhenUp(const std::string& lock, absl::Duration ttl) {
    return WhenUp([&] { return Keep(lock, ttl); });
  }
  absl::Status Free(const std::string& lock) {
    return Release(locks(), {lock, lease_id_, "host"}).status();
  }

  absl::StatusOr<VersionedValue> Get(const std::string& key) {
    Awaiter<absl::StatusOr<VersionedValue>> answer;
    registers_->Get(key, answer.Done());
    return answer.Wait();
  }
  absl::StatusOr<uint64_t> Set(const std::string& key, uint64_t version,
                               const std::string& value) {
    Awaiter<absl::StatusOr<uint64_t>> answer;
    registers_->CompareAndSet(key, version, value, answer.Done());
    return answer.Wait();
  }

 private:
  const std::string lease_id_ = internal::UniqueId();
  const std::unique_ptr<Executor> executor_ = *ThreadExecutor::Create({1});
  const std::unique_ptr<LockBackend> locks_;
  const std::unique_ptr<VersionedStore> registers_;
};

// Whether `status` has that code, and each of `words` in its message.
inline ::testing::AssertionResult Says(const absl::Status& status,
                                       absl::StatusCode code,
                                       const std::vector<std::string>& words) {
  bool fits = status.code() == code;
  for (const std::string& word : words)
    fits = fits && absl::StrContains(status.message(), word);
  return ::testing::AssertionResult(fits) << status;
}

// Waits for a lock, which only an error that ends the wait can cut short.
// Returns that error, which must not show `secret`.
inline absl::Status ErrorOfWait(const std::string& url,
                                const std::string& secret = "secret") {
  const auto locks = Locks::Open(url);
  absl::Status error = locks.status();
  const absl::Time end = absl::Now() + kPatience;
  if (locks.ok()) error = (*locks)->Lock("job", kPatience).status();
  EXPECT_TRUE(!error.ok() && absl::Now() < end) << error;
  EXPECT_EQ(error, absl::Status(error.code(), error.message()));  // No payload.
  EXPECT_FALSE(absl::StrContains(error.ToString(), secret)) << error;
  return error;
}

// For LockBackendSuite. The first write, which may create tables or probe the
// server, precedes the suite's clock.
template <typename Server, typename... Arguments>
std::unique_ptr<LocksOn<Server>> LocksAtUrl(absl::Duration ttl,
                                            const std::string& url_end,
                                            Arguments... of_the_server) {
  const auto open = [url_end](const Server& server, Executor* executor) {
    auto backend = OpenLockBackend(server.Url() + url_end, executor).value();
    const LeaseKey key = {"warm-up", "first", "host"};
    Eventually(
        [&] { return Acquire(backend.get(), key, absl::Seconds(1)).ok(); });
    return backend;
  };
  return std::make_unique<LocksOn<Server>>(ttl, open, of_the_server...);
}

template <typename Server>
class RegistersAtUrl final : public testing::VersionedStoreSubject {
 public:
  template <typename... Arguments>
  explicit RegistersAtUrl(Arguments... of_the_server)
      : server_(of_the_server...) {}

  VersionedStore* store() override { return store_.get(); }
  VersionedStore* rival() override { return rival_.get(); }
  testing::Pace pace() const override { return pace_; }
  bool Restart() override {
    server_.Kill();
    server_.Start();
    store_ = Open();
    return true;
  }
  bool HoldUpStore(bool held) override { return HoldUp(server_, held); }

 private:
  std::unique_ptr<VersionedStore> Open() const {
    const std::string url = server_.Url();
    return OpenVersionedStore(url + (absl::StrContains(url, '?') ? "&" : "?") +
                              "answer_timeout=30s")
        .value();
  }

  const testing::Pace pace_;
  Server server_;
  std::unique_ptr<VersionedStore> store_ = Open();
  const std::unique_ptr<VersionedStore> rival_ = Open();
};

// For the nemesis. Add the store's own faults to `more_faults`.
template <typename Server>
class NemesisAtUrl final : public NemesisSubject {
 public:
  template <typename... Arguments>
  explicit NemesisAtUrl(Arguments... of_the_server)
      : server(of_the_server...) {}

  std::vector<int> ports() const override { return {server.port()}; }
  FenceStrength fence() const override { return FenceStrength::kMonotonic; }
  absl::Duration writer_ttl() const override { return ttl_of_writer; }

  // It runs in forked children, so the executor is made there, and is kept.
  std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
    executors_.push_back(*ThreadExecutor::Create({1}));
    setenv("no_proxy", kTestHost, 1);  // NOLINT(concurrency-mt-unsafe)
    std::string url = server.Url(ports[0]);
    url.replace(url.find("127.0.0.1"), 9, kTestHost);
    return OpenLockBackend(url + (absl::StrContains(url, '?') ? "&" : "?") +
                               "answer_timeout=500ms",
                           executors_.back().get())
        .value();
  }

  std::vector<Fault> faults() override {
    std::vector<Fault> all = more_faults;
    all.push_back({"the server is stopped", [this] { server.Pause(); },
                   [this] { server.Continue(); }});
    all.push_back({"the server is killed", [this] { server.Kill(); },
                   [this] { server.Start(); }});
    return all;
  }

  Server server;
  std::vector<Fault> more_faults;
  absl::Duration ttl_of_writer = 8 * kNemesisTtl;

 private:
  std::vector<std::unique_ptr<Executor>> executors_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_STORE_AT_URL_H_
