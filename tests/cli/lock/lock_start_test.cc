// SPDX-License-Identifier: Apache-2.0
//
// `trivet lock run` starts its command only while the lease has time left.

#include <sys/types.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/reporter.h"
#include "src/lock/grace_period.h"
#include "tests/support/fork.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace lock_start_test {
namespace {

// A store that grants every lease, and a clock that skips the delays.
class DelayedStore final : public Executor, public LockBackend {
 public:
  struct Delays {
    absl::Duration of_grant;
    absl::Duration after_grant;
    absl::Duration of_fork;  // Only the new process sees it.
    int grace_refusals = 0;  // Before the first grant.
  };

  // It creates the file `renewed` before it answers a renewal.
  DelayedStore(Delays delays, std::string renewed)
      : delays_(delays), renewed_(std::move(renewed)) {}

  MonotonicTime Now() const override { return threads_->Now() + skipped(); }
  void Post(Task task) override { threads_->Post(std::move(task)); }
  void PostAt(MonotonicTime when, Task task) override {
    threads_->PostAt(when - skipped(), std::move(task));
  }
  bool MayBlock() const override { return threads_->MayBlock(); }

  LockBackendTraits Traits() const override { return {}; }
  uint64_t Progress() const override { return skipped_seconds_; }
  void Acquire(const LeaseKey&, absl::Duration ttl, MonotonicTime,
               Done<std::optional<LeaseGrant>> done) override {
    if (acquires_++ < delays_.grace_refusals) {
      return std::move(done)(
          internal::GraceRefusal("a failover", absl::Milliseconds(1)));
    }
    Skip(delays_.of_grant);
    std::move(done)(LeaseGrant{{0, 1}, ttl});
  }
  // It is slow, so that a command that starts too early misses the file.
  void Renew(const LeaseKey&, absl::Duration ttl, MonotonicTime,
             Done<std::optional<LeaseGrant>> done) override {
    PostAt(Now() + absl::Milliseconds(300),
           [this, ttl, done = std::move(done)]() mutable {
             std::ofstream(renewed_).close();
             std::move(done)(LeaseGrant{{0, 1}, ttl});
           });
  }
  void Release(const LeaseKey&, MonotonicTime, Done<bool> done) override {
    std::move(done)(true);
  }
  // The tool calls this between the grant and the start of the command.
  std::vector<std::string> SafetyWarnings() const override {
    Skip(delays_.after_grant);
    return {};
  }

 private:
  absl::Duration skipped() const {
    return absl::Seconds(skipped_seconds_.load()) +
           (getpid() == pid_ ? absl::ZeroDuration() : delays_.of_fork);
  }
  void Skip(absl::Duration time) const {
    skipped_seconds_ += static_cast<uint64_t>(absl::ToInt64Seconds(time));
  }

  const Delays delays_;
  const std::string renewed_;
  const pid_t pid_ = getpid();
  std::atomic<int> acquires_{0};
  mutable std::atomic<uint64_t> skipped_seconds_{0};
  const std::unique_ptr<Executor> threads_ = *ThreadExecutor::Create({1});
};

struct LockStartTest : ::testing::Test {
  // The ttl is an hour. It runs in a child, because the tool takes the signals.
  bool EndsWith(int status, DelayedStore::Delays delays,
                std::vector<std::string> command) const {
    cli::LockRun run;
    run.lock = "job";
    run.ttl = run.grace = absl::Hours(1);
    run.wait = wait;
    run.command = std::move(command);
    const auto open = [&](LockClientOptions options, cli::Reporter* reporter) {
      options.event_log = reporter->event_log();
      const auto store = std::make_shared<DelayedStore>(delays, renewed);
      LockClient* const client =
          LockClient::Create(store.get(), store.get(), "me", options)
              .value()
              .release();
      return cli::OpenedClient{
          store.get(), store.get(), client,
          std::shared_ptr<LockClient>(
              client, [store](LockClient* last) { delete last; })};
    };
    return InChild([&] { return cli::RunUnderLockOf(open, run) == status; });
  }

  absl::Duration wait = absl::InfiniteDuration();
  const TempDir folder;
  const std::string renewed = folder.Sub("renewed");
};

TEST_F(LockStartTest, AfterAQuickGrantItWaitsForNoRenewal) {
  EXPECT_TRUE(EndsWith(1, {}, {"test", "-e", renewed}));
}

// After a crash of the store, a caller with the default ttl waits only for 15
// s. So a holder with a longer ttl must learn of its loss just as soon.
TEST_F(LockStartTest, ALongLeaseIsRenewedAsOftenAsADefaultOne) {
  const auto open = [](const LockClientOptions& options, cli::Reporter*) {
    EXPECT_EQ(options.lease.renew_after, LockClientOptions().lease.renew_after);
    return absl::CancelledError("only the options matter");
  };
  cli::LockRun run;
  run.ttl = absl::Hours(1);
  EXPECT_TRUE(InChild(
      [&] { return cli::RunUnderLockOf(open, run) != 0 && !HasFailure(); }));
}

TEST_F(LockStartTest, ARunThatDoesNotWaitOutlastsAGracePeriod) {
  wait = absl::ZeroDuration();
  EXPECT_TRUE(EndsWith(0, {{}, {}, {}, /*grace_refusals=*/3}, {"true"}));
}

TEST_F(LockStartTest, AfterASlowGrantItWaitsForARenewal) {
  EXPECT_TRUE(
      EndsWith(0, {absl::Minutes(50), {}, {}}, {"test", "-e", renewed}));
}

// A command that it tried to start would give the status 127.
TEST_F(LockStartTest, AfterAPauseOfMoreThanTheTtlItStartsNothing) {
  const std::string missing = folder.Sub("missing");
  EXPECT_TRUE(EndsWith(cli::kLockLost, {{}, absl::Hours(2), {}}, {missing}));
  EXPECT_TRUE(EndsWith(cli::kLockLost, {{}, {}, absl::Hours(2)}, {missing}));
}

}  // namespace
}  // namespace lock_start_test
}  // namespace trivet
