// SPDX-License-Identifier: Apache-2.0
//
// The code shown in src/manual/locks/take-a-lock.md.

#include <signal.h>
#include <spawn.h>
#include <sqlite3.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <future>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/notification.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/locks.h"

namespace trivet {
namespace lock_guide_test {
namespace {

constexpr absl::Duration kTimeout = absl::Seconds(30);

absl::Status Exec(sqlite3* db, const char* sql) {
  return sqlite3_exec(db, sql, nullptr, nullptr, nullptr) == SQLITE_OK
             ? absl::OkStatus()
             : absl::UnavailableError(sqlite3_errmsg(db));
}

// [fence]
absl::Status WriteReport(sqlite3* db, FencingToken token) {
  absl::Status status = Exec(db, "BEGIN IMMEDIATE");
  if (!status.ok()) return status;
  status = AdmitInSqlite(db, "report", token);
  // Read and write only now.
  if (status.ok())
    status = Exec(db, "INSERT INTO report SELECT count(*) FROM report");
  if (status.ok()) status = Exec(db, "COMMIT");
  if (!status.ok()) Exec(db, "ROLLBACK").IgnoreError();
  return status;
}
// [/fence]

absl::Status RunJob(const std::string& url, sqlite3* db) {
  // [take]
  const auto opened = Locks::Open(url);
  if (!opened.ok()) return opened.status();
  Locks& locks = **opened;

  const auto work = [db](const HeldLock& held) {
    return held.Finished(WriteReport(db, held.fencing_token()));
  };
  return locks.RunLocked("report", absl::Seconds(30), work);
  // [/take]
}

absl::Status ReadReport(sqlite3* db, FencingToken token) {
  absl::Status status = Exec(db, "BEGIN IMMEDIATE");
  if (!status.ok()) return status;
  status = AdmitInSqlite(db, "report", token);
  if (status.ok()) status = Exec(db, "SELECT * FROM report");
  status.Update(Exec(db, "ROLLBACK"));  // A commit would refuse other readers.
  return status;
}

absl::Status RunOneStep(const Lease& lease, sqlite3* db) {
  if (absl::Status held = lease.CheckHeld(); !held.ok()) return held;
  return WriteReport(db, lease.fencing_token());
}

// One database holds both the locks and the report.
struct LockGuideTest : ::testing::Test {
  void SetUp() override {
    ASSERT_EQ(sqlite3_open(path.c_str(), &db), SQLITE_OK);
    sqlite3_busy_timeout(db, 30'000);
    ASSERT_EQ(Exec(db, "CREATE TABLE report (line TEXT)"), absl::OkStatus());
  }
  void TearDown() override { sqlite3_close(db); }

  std::unique_ptr<Locks> Open(LocksOptions options = {}) const {
    options.client.lease.request_timeout = kTimeout;  // For busy machines.
    return Locks::Open(url, options).value();
  }

  int ReportLines() const {
    sqlite3_stmt* query = nullptr;
    sqlite3_prepare_v2(db, "SELECT count(*) FROM report", -1, &query, nullptr);
    EXPECT_EQ(sqlite3_step(query), SQLITE_ROW);
    const int lines = sqlite3_column_int(query, 0);
    sqlite3_finalize(query);
    return lines;
  }

  TempDir dir{WhereSyncsAreCheap()};
  std::string path = dir.Sub("locks.db");
  std::string url = "sqlite://" + path;
  std::unique_ptr<Locks> opened = Open();
  Locks& locks = *opened;
  sqlite3* db = nullptr;
};

TEST_F(LockGuideTest, JobWritesAndReleases) {
  EXPECT_EQ(RunJob(url, db), absl::OkStatus());
  EXPECT_EQ(ReportLines(), 1);
  EXPECT_NE(locks.TryLock("report").value(), std::nullopt);
}

TEST_F(LockGuideTest, OnlyAnAdmittedReadKeepsAFormerHolderOut) {
  for (const bool admits : {false, true}) {
    const FencingToken former =
        locks.Lock("report", kTimeout).value().fencing_token();
    const Lease successor = locks.Lock("report", kTimeout).value();
    absl::Status status = Exec(db, "BEGIN IMMEDIATE");
    if (admits)
      status.Update(AdmitInSqlite(db, "report", successor.fencing_token()));
    const int read = ReportLines();
    status.Update(Exec(db, "COMMIT"));
    ASSERT_EQ(status, absl::OkStatus());
    EXPECT_EQ(WriteReport(db, former).ok(), !admits);
    EXPECT_EQ(ReportLines() == read, admits);
    EXPECT_EQ(WriteReport(db, successor.fencing_token()), absl::OkStatus());
  }
}

TEST_F(LockGuideTest, AJobRunsOnce) {
  const auto work = [this](const HeldLock& held) {
    return held.Finished(WriteReport(db, held.fencing_token()));
  };
  // [once]
  const absl::StatusOr<bool> ran_here =
      locks.RunOncePer("report", absl::Hours(1), absl::Minutes(5), work);
  // [/once]
  EXPECT_TRUE(ran_here.value());
  EXPECT_EQ(ReportLines(), 1);
}

TEST_F(LockGuideTest, ADailyJobRunsOnce) {
  int runs = 0;
  const auto work = [&](const HeldLock& held) {
    ++runs;
    return held.CheckHeld();
  };
  for (const bool is_first : {true, false}) {
    // [daily]
    OnceOptions options;
    options.until_success = true;
    const absl::StatusOr<bool> ran_here = locks.RunAtMostEvery(
        "report", absl::Hours(20), absl::Minutes(5), work, options);
    // [/daily]
    EXPECT_EQ(ran_here.value(), is_first);
  }
  EXPECT_EQ(runs, 1);
}

TEST_F(LockGuideTest, APermitFencesOnlyItsSlot) {
  const auto use_gpu = [this](int slot, FencingToken token) {
    absl::Status status = Exec(db, "BEGIN IMMEDIATE");
    status.Update(AdmitInSqlite(db, "gpu " + std::to_string(slot), token));
    status.Update(Exec(db, "COMMIT"));
    return status;
  };
  const Lease earlier = locks.LockShared("gpu#shared", kTimeout, 4).value();
  // [permit]
  const auto train = [&](const HeldLock& held) {
    // The slot is 0 to 3.
    return held.Finished(use_gpu(held.slot(), held.fencing_token()));
  };
  const absl::Status status =
      locks.RunShared("gpu#shared", absl::Minutes(5), train, /*limit=*/4);
  // [/permit]
  EXPECT_EQ(status, absl::OkStatus());
  EXPECT_EQ(use_gpu(earlier.slot(), earlier.fencing_token()), absl::OkStatus());
}

TEST_F(LockGuideTest, AWriterFencesEarlierReadersAndReadersDoNot) {
  const auto read = [this](const HeldLock& held) {
    return held.Finished(ReadReport(db, held.fencing_token()));
  };
  const auto write = [this](const HeldLock& held) {
    return held.Finished(WriteReport(db, held.fencing_token()));
  };
  const FencingToken paused =
      locks.LockShared("report#shared", kTimeout).value().fencing_token();
  EXPECT_EQ(locks.RunShared("report#shared", kTimeout, read), absl::OkStatus());
  EXPECT_EQ(ReadReport(db, paused), absl::OkStatus());
  // [readers]
  absl::Status status = locks.RunShared("report#shared", kTimeout, read);
  if (status.ok()) status = locks.RunLocked("report#shared", kTimeout, write);
  // [/readers]
  EXPECT_EQ(status, absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(ReadReport(db, paused)));
}

TEST_F(LockGuideTest, LocalFileHasNoSafetyWarnings) {
  EXPECT_TRUE(locks.backend()->SafetyWarnings().empty());
}

TEST_F(LockGuideTest, SigtermEndsTheWaits) {
  // [stop]
  static std::atomic<Locks*> to_stop;
  to_stop = &locks;
  std::signal(SIGTERM, [](int) { to_stop.load()->RequestStop(); });
  // [/stop]
  std::raise(SIGTERM);
  std::signal(SIGTERM, SIG_DFL);
  EXPECT_TRUE(absl::IsCancelled(locks.Lock("report", kTimeout).status()));
}

TEST_F(LockGuideTest, OpensWithALog) {
  LocksOptions options;
  options.log = [](const ConnectionEvent& event) {
    std::cerr << event.message << "\n";
  };
  EXPECT_EQ(Locks::Open(url, options).status(), absl::OkStatus());
}

TEST_F(LockGuideTest, AWorkersChildCanReceiveSignals) {
  Awaiter<int> ended;
  const auto spawn = [&](const HeldLock& held) {
    std::string program = "sleep";
    std::string seconds = "100";
    char* const argv[] = {program.data(), seconds.data(), nullptr};
    // [spawn]
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    pid_t child = 0;
    const int error =
        posix_spawnp(&child, argv[0], nullptr, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    // [/spawn]
    int status = 0;
    if (error == 0 && kill(child, SIGTERM) == 0) waitpid(child, &status, 0);
    ended.Done()(status);
    held.SleepFor(kPatience);
    return absl::OkStatus();
  };
  const LockedWorker worker(&locks, "report", spawn);
  EXPECT_EQ(WTERMSIG(ended.Wait()), SIGTERM);
}

TEST_F(LockGuideTest, StaleTokenCannotWrite) {
  const FencingToken stale =
      locks.Lock("report", kTimeout).value().fencing_token();
  ASSERT_EQ(RunJob(url, db), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(WriteReport(db, stale)));
  EXPECT_EQ(ReportLines(), 1);
}

TEST_F(LockGuideTest, LostLeaseStopsTheWork) {
  LocksOptions options;
  options.client.lease.renew_after = absl::Milliseconds(50);
  const std::unique_ptr<Locks> renewing = Open(options);
  Lease lease = renewing->Lock("report", kTimeout).value();
  const auto lost = std::make_shared<internal::Notification>();
  lease.OnLost([lost](const absl::Status& why) {
    std::cerr << why << "\n";
    lost->Notify();
  });
  EXPECT_EQ(RunOneStep(lease, db), absl::OkStatus());

  // The store loses the lease, so it refuses the next renewal.
  ASSERT_EQ(Exec(db, "DELETE FROM trivet_lease"), absl::OkStatus());
  ASSERT_TRUE(lost->WaitForNotificationWithTimeout(kTimeout));
  EXPECT_TRUE(absl::IsFailedPrecondition(RunOneStep(lease, db)));
  EXPECT_EQ(ReportLines(), 1);
}

TEST_F(LockGuideTest, TtlBoundsTheValidity) {
  // [ttl]
  LocksOptions options;
  options.client.lease.ttl = absl::Seconds(60);
  // [/ttl]
  const std::unique_ptr<Locks> patient = Open(options);
  const Lease lease = patient->Lock("report", kTimeout).value();
  EXPECT_GT(lease.ValidFor(), absl::Seconds(15));
  EXPECT_LT(lease.ValidFor(), absl::Seconds(60) / 1.01);
}

TEST_F(LockGuideTest, LockAllHoldsEveryLock) {
  const absl::StatusOr<LeaseSet> accounts =
      LockAll(locks.client(), {"account/7", "account/3"}, absl::Seconds(30));
  ASSERT_EQ(accounts.status(), absl::OkStatus());
  for (const char* const name : {"account/3", "account/7"}) {
    EXPECT_GT(accounts->fencing_token(name).value, 0U);
    EXPECT_EQ(locks.TryLock(name).value(), std::nullopt);
  }
}

struct Scheduler : LeaderEvents {
  void OnElected(FencingToken) override { elected.Notify(); }
  void OnDeposed(absl::Status why) override { error = std::move(why); }
  void OnCampaignFailed(absl::Status why) override { error = std::move(why); }

  internal::Notification elected;
  absl::Status error;
};

TEST_F(LockGuideTest, StandbyLeadsAfterResignation) {
  // [elect]
  Scheduler scheduler;  // Your subclass of LeaderEvents.
  LeaderElection election(locks.client(), "scheduler", &scheduler);
  election.Campaign();
  // [/elect]
  ASSERT_TRUE(scheduler.elected.WaitForNotificationWithTimeout(kTimeout));
  EXPECT_EQ(election.CheckLeading(), absl::OkStatus());
  const FencingToken first_term = election.term();

  Scheduler standby;
  LeaderElection second(locks.client(), "scheduler", &standby);
  second.Campaign();
  EXPECT_TRUE(absl::IsFailedPrecondition(second.CheckLeading()));
  EXPECT_EQ(election.Resign(), absl::OkStatus());
  ASSERT_TRUE(standby.elected.WaitForNotificationWithTimeout(kTimeout));
  EXPECT_GT(second.term().value, first_term.value);
  EXPECT_EQ(scheduler.error, absl::OkStatus());
}

TEST_F(LockGuideTest, CodeShowsWhyTheWaitEnded) {
  const Lease held = locks.Lock("report", kTimeout).value();
  EXPECT_EQ(locks.Lock("report", absl::ZeroDuration()).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(locks.Lock("", kTimeout).status().code(),
            absl::StatusCode::kInvalidArgument);
}

TEST_F(LockGuideTest, WorkerRunsUntilDestroyed) {
  {
    // [worker]
    const LockedWorker worker(&locks, "report", [&](const HeldLock& held) {
      absl::Status status;
      do {
        status = WriteReport(db, held.fencing_token());
      } while (status.ok() && held.SleepFor(absl::Minutes(10)));
      return status;
    });
    // [/worker]
    EXPECT_TRUE(Eventually([&] { return ReportLines() == 1; }));
  }
  // [future]
  std::future<absl::StatusOr<Lease>> pending =
      locks.client()->LockAsync("report", absl::Seconds(30), kFuture);
  // [/future]
  EXPECT_TRUE(pending.get().ok());
}

}  // namespace
}  // namespace lock_guide_test
}  // namespace trivet
