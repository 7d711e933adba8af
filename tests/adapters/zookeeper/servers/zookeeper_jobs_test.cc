// SPDX-License-Identifier: Apache-2.0
//
// Cron jobs on real servers.

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/queue_checks.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace zookeeper_jobs_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;
using JobRun = absl::StatusOr<std::optional<Lease>>;

constexpr absl::Duration kDay = absl::Hours(24);

// A process with a session of its own.
class Host {
 public:
  explicit Host(const ZooKeeperOptions& options) : backend_(Open(options)) {}

  LockBackend* backend() const { return backend_.get(); }
  LockClient& locks() const { return *locks_; }

  JobRun Start(const std::string& job, int day, bool until_success) const {
    return locks_->LockOncePer(job, kDay, kPatience,
                               {until_success, absl::UnixEpoch() + day * kDay});
  }

  // Returns "ran", "skipped" or an error.
  std::string Run(const std::string& job, int day) const {
    JobRun run = Start(job, day, /*until_success=*/true);
    if (!run.ok()) return run.status().ToString();
    std::optional<Lease>& lease = *run;
    if (!lease.has_value()) return "skipped";
    absl::Status status = lease->MarkDone();
    status.Update(lease->Release());
    return status.ok() ? "ran" : status.ToString();
  }

 private:
  const std::unique_ptr<ThreadExecutor> executor_ =
      ThreadExecutor::Create({1}).value();
  const std::unique_ptr<LockBackend> backend_;
  const std::unique_ptr<LockClient> locks_ =
      LockClient::Create(executor_.get(), backend_.get(), "host", {}).value();
};

class ZooKeeperJobsTest : public ::testing::Test {
 protected:
  ZooKeeperOptions Options(const std::string& password = "") const {
    ZooKeeperOptions options = At(shared_.server().ports());
    options.base = base_;
    options.username = password.empty() ? "" : "app";
    options.password = password;
    return options;
  }

  SharedServer<ZooKeeperServers> shared_;
  const std::string base_ = "/" + shared_.name();
};

TEST_F(ZooKeeperJobsTest, OneRecordOutlivesEachProcess) {
  for (const auto layout :
       {ZooKeeperLayout::kTrivet, ZooKeeperLayout::kPlain}) {
    ZooKeeperOptions options = Options();
    options.base += layout == ZooKeeperLayout::kPlain ? "/plain" : "/escaped";
    options.layout = layout;
    for (int day = 1; day <= 4; ++day) {
      EXPECT_EQ(Host(options).Run("billing/report", day), "ran");
      EXPECT_EQ(Host(options).Run("billing/report", day), "skipped");
    }
    EXPECT_EQ(Host(options).Run("billing/report", 1), "skipped");
    EXPECT_THAT(HeldLocks(Host(options).backend(), "billing/report#"),
                ElementsAre(HasSubstr("#once.86400s.")));
  }
}

// Without the store's clock, OnceOptions::at is a host's present time.
TEST_F(ZooKeeperJobsTest, AWrongClockOfAHostRepeatsNoJob) {
  const auto runs = [&](const std::string& job, absl::Duration clock_error) {
    const Host host(Options());
    return host.locks()
        .LockAtMostEvery(job, kDay, kPatience,
                         {/*until_success=*/false, absl::Now() + clock_error})
        .value()
        .has_value();
  };
  EXPECT_TRUE(runs("ahead", absl::ZeroDuration()));
  EXPECT_FALSE(runs("ahead", 2 * kDay));
  EXPECT_TRUE(runs("behind", -2 * kDay));
  EXPECT_FALSE(runs("behind", absl::ZeroDuration()));
}

TEST_F(ZooKeeperJobsTest, OnlyUntilSuccessRepeatsARunThatNeverEnded) {
  for (const bool until_success : {false, true}) {
    const std::string job = until_success ? "repeated" : "single";
    EXPECT_TRUE(
        Host(Options()).Start(job, 1, until_success).value().has_value());
    EXPECT_EQ(Host(Options()).Run(job, 1), until_success ? "ran" : "skipped");
  }
}

TEST_F(ZooKeeperJobsTest, AnIntervalCountsFromTheLastRun) {
  const auto runs = [&](absl::Duration interval) {
    return Host(Options())
        .locks()
        .LockAtMostEvery("report", interval, kPatience)
        .value()
        .has_value();
  };
  EXPECT_TRUE(runs(kDay));
  EXPECT_FALSE(runs(kDay));
  EXPECT_TRUE(Eventually([&] { return runs(absl::Seconds(1)); }));
}

TEST_F(ZooKeeperJobsTest, ARecordHasTheAclOfItsLock) {
  const RawZooKeeper raw(shared_.server().port());
  raw.Create(base_);
  raw.Create(base_ + "/report");
  AllowPasswords(shared_.server().port(), base_ + "/report", {"one", "two"});
  EXPECT_EQ(Host(Options("one")).Run("report", 1), "ran");
  EXPECT_EQ(Host(Options("two")).Run("report", 1), "skipped");
  EXPECT_EQ(Host(Options("two")).Run("report", 2), "ran");
  EXPECT_THAT(HeldLocks(Open(Options("one")).get(), "report#"), SizeIs(1));
  EXPECT_THAT(HeldLocks(Open(Options("stranger")).get(), "report#"),
              ElementsAre(HasSubstr("PERMISSION_DENIED")));
}

// Follows the steps of the manual.
TEST_F(ZooKeeperJobsTest, HostsWithAndWithoutALoginShareAJobWhileItIsAdded) {
  EXPECT_EQ(Host(Options()).Run("report", 1), "ran");
  const RawZooKeeper admin(shared_.server().port());
  admin.LogIn("app:secret");
  admin.OpenToAllAndToLogins(base_);
  for (const int day : {2, 4}) {
    EXPECT_EQ(Host(Options("secret")).Run("report", day), "ran");
    EXPECT_EQ(Host(Options()).Run("report", day), "skipped");
    EXPECT_EQ(Host(Options()).Run("report", day + 1), "ran");
  }
  // A host without a login creates a lock's node that is open to everyone.
  admin.Create(base_ + "/backup");
  EXPECT_EQ(Host(Options("secret")).Run("backup", 1), "ran");
  EXPECT_EQ(Host(Options()).Run("backup", 2), "ran");
  admin.RestrictTreeToLogins(base_);
  EXPECT_EQ(Host(Options("secret")).Run("report", 6), "ran");
  EXPECT_THAT(Host(Options()).Run("report", 7), HasSubstr("has a login"));
}

TEST_F(ZooKeeperJobsTest, ALockCannotHaveTheNameOfARecord) {
  const absl::Status status =
      Host(Options()).locks().Lock("report#once.60s.0", kPatience).status();
  EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("reserved"));
}

// What the hosts of the next test have done.
struct Audit {
  SharedState state;
  std::set<int> begun;
  std::set<int> succeeded;  // These days must never begin again.
  std::atomic<bool> is_over{false};
};

// Every host tries every day in turn, until that day is done.
void RunDayAfterDay(const ZooKeeperOptions& options, Audit* audit) {
  const Host host(options);
  for (int day = 1; !audit->is_over;) {
    JobRun run = host.Start("report", day, /*until_success=*/true);
    if (!run.ok()) {
      ASSERT_FALSE(absl::IsPermissionDenied(run.status())) << run.status();
      continue;
    }
    std::optional<Lease>& lease = *run;
    if (!lease.has_value()) {
      audit->state.Update([&] { EXPECT_EQ(audit->begun.count(day), 1U); });
      ++day;
      continue;
    }
    audit->state.Update([&] {
      EXPECT_EQ(audit->succeeded.count(day), 0U) << day;
      audit->begun.insert(day);
    });
    if (lease->MarkDone().ok())
      audit->state.Update([&] { audit->succeeded.insert(day); });
  }
}

TEST(ZooKeeperEnsembleJobsTest, NoDayIsRepeatedOrLostInAFailoverOrARotation) {
  ZooKeeperServers servers(3);
  std::atomic<const char*> password{"old"};
  Audit audit;
  std::vector<std::thread> hosts;
  for (size_t first = 0; first < servers.size(); ++first) {
    ZooKeeperOptions options =
        At({servers.port(first), servers.port((first + 1) % servers.size())});
    options.username = "app";
    options.password_function = [&] { return password.load(); };
    hosts.emplace_back(RunDayAfterDay, options, &audit);
  }
  const auto await_more_days = [&] {
    size_t goal = 0;
    audit.state.Update([&] { goal = audit.succeeded.size() + 5; });
    audit.state.WaitFor([&] { return audit.succeeded.size() >= goal; });
  };

  await_more_days();
  servers.Kill(servers.Leader().value_or(0));
  await_more_days();
  servers.Start();
  await_more_days();
  AllowPasswords(servers.port(), "/trivet", {"old", "new"});
  password = "new";
  await_more_days();
  AllowPasswords(servers.port(), "/trivet", {"new"});
  await_more_days();
  audit.is_over = true;
  for (std::thread& host : hosts) host.join();
}

}  // namespace
}  // namespace zookeeper_jobs_test
}  // namespace trivet
