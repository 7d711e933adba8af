// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/etcd/etcd_lock_backend.h"

#include <cstdint>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/etcd/etcdctl_lock.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/queue_checks.h"
#include "tests/servers/server_process.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace etcd_lock_backend_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

constexpr absl::Duration kTtl = absl::Seconds(30);

class EtcdLockBackendTest : public ::testing::Test {
 protected:
  absl::StatusOr<std::optional<LeaseHolder>> Inspect(const std::string& lock) {
    Awaiter<absl::StatusOr<std::optional<LeaseHolder>>> answer;
    const LeaseKey key = {lock, "", ""};
    backend_->Inspect(key, MonotonicTime::InfiniteFuture(), answer.Done());
    return answer.Wait();
  }

  // What stands in line for a lock, by etcdctl.
  std::vector<std::string> Line(const std::string& lock) const {
    return absl::StrSplit(
        server_.Run({"get", "--prefix", lock + "/", "--keys-only"}), '\n',
        absl::SkipEmpty());
  }
  void AwaitLine(const std::string& lock, size_t length) const {
    while (Line(lock).size() != length) {
    }
  }

  // Which lease a key has.
  std::string LeaseOf(const std::string& key) const {
    const std::string said = server_.Run({"get", key, "-w", "fields"});
    const size_t at = said.find("\"Lease\" : ");
    EXPECT_NE(at, std::string::npos) << said;
    return said.substr(at, said.find('\n', at) - at);
  }

  // How many writes etcd has seen.
  int64_t Revision() const {
    const std::string said = server_.Run({"get", "x", "-w", "fields"});
    const std::vector<std::string> parts =
        absl::StrSplit(said, absl::ByAnyChar(" :\n"), absl::SkipEmpty());
    for (size_t i = 0; i + 1 < parts.size(); ++i) {
      int64_t revision = 0;
      if (parts[i] == "\"Revision\"" &&
          absl::SimpleAtoi(parts[i + 1], &revision)) {
        return revision;
      }
    }
    ADD_FAILURE() << said;
    return 0;
  }

  std::unique_ptr<EtcdLockBackend> OpenPlain() const {
    EtcdOptions options = At(server_);
    options.prefix = "/jobs/";
    options.layout = EtcdLayout::kPlain;
    return Open(options);
  }

  EtcdServer server_;
  std::unique_ptr<EtcdLockBackend> backend_ = Open(At(server_));
  const LeaseKey a_ = {"job", "lease a", "host a"};
  const LeaseKey b_ = {"job", "lease b", "host b"};
};

TEST_F(EtcdLockBackendTest, ALockIsOneWriteAndItsReleaseAnother) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_TRUE(*Release(backend_.get(), a_));
  const int64_t before = Revision();
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)),
            static_cast<uint64_t>(before) + 1);
  EXPECT_TRUE(*Release(backend_.get(), b_));
  EXPECT_EQ(Revision(), before + 2);
  // Both had the same lease.
  EXPECT_THAT(server_.Run({"lease", "list"}), StartsWith("found 1 leases"));
}

TEST_F(EtcdLockBackendTest, TheMarksOfAJobShareALeaseAcrossProcesses) {
  const absl::Duration year = absl::Hours(24 * 365);
  for (int run = 0; run < 6; ++run) {
    const auto process = Open(At(server_));
    const LeaseKey mark = {absl::StrCat("job#once.60s.", run % 3), "id", "m"};
    EXPECT_NE(TokenOf(Acquire(process.get(), mark, kTtl)), 0U);
    EXPECT_GE(
        Renew(process.get(), mark, year)->value_or(LeaseGrant()).granted_ttl,
        year);
    if (run < 5) {
      EXPECT_TRUE(*Release(process.get(), mark));
    }
  }
  const std::vector<std::string> leases =
      absl::StrSplit(server_.Run({"lease", "list"}), '\n', absl::SkipEmpty());
  std::string long_ones;
  int count = 0;
  for (size_t i = 1; i < leases.size(); ++i) {
    const std::string shown =
        server_.Run({"lease", "timetolive", "--keys", leases[i]});
    if (!absl::StrContains(shown, "TTL(34689600s)")) continue;
    long_ones += shown;
    ++count;
  }
  EXPECT_EQ(count, 1);
  EXPECT_THAT(long_ones, HasSubstr("job#once.60s.2"));
}

// Of one that was free and of one that was waited for, after renewals too.
TEST_F(EtcdLockBackendTest, AnotherProcessGetsTheSameTokens) {
  const auto other = Open(At(server_));
  const uint64_t first = TokenOf(Acquire(backend_.get(), a_, kTtl));
  EXPECT_NE(first, 0U);
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Renew(backend_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(other.get(), a_, kTtl)), first);
  EXPECT_EQ(TokenOf(Renew(other.get(), a_, kTtl)), first);
  EXPECT_TRUE(*Release(other.get(), a_));
  const auto released = static_cast<uint64_t>(Revision());
  const uint64_t second = TokenOf(Acquire(backend_.get(), b_, kTtl));
  EXPECT_GE(second, released);  // Since then it was the first.
  EXPECT_EQ(TokenOf(Renew(backend_.get(), b_, kTtl)), second);
  EXPECT_EQ(TokenOf(Acquire(other.get(), b_, kTtl)), second);
  EXPECT_EQ(TokenOf(Renew(other.get(), b_, kTtl)), second);
  const auto holder = Inspect("job");
  ASSERT_TRUE(holder.ok() && holder->has_value());
  EXPECT_EQ((*holder)->token.value, second);
  EXPECT_EQ((*holder)->owner, "host b");
}

// One of each stands in line behind the other, and tokens rise over both.
TEST_F(EtcdLockBackendTest, EtcdctlStandsInTheSameLine) {
  EtcdctlLock first(server_, "job");
  uint64_t last = first.Revision();
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  const auto holder = Inspect("job");
  ASSERT_TRUE(holder.ok() && holder->has_value());
  EXPECT_EQ((*holder)->token, FencingToken());
  Event freed;
  backend_->AwaitRelease(a_, [&freed] { freed.Notify(); });
  EtcdctlLock second(server_, "job");
  AwaitLine("job", 3);
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  first.Release();
  EXPECT_TRUE(freed.Wait());
  const uint64_t ours = TokenOf(Acquire(backend_.get(), a_, kTtl));
  EXPECT_GT(ours, last);
  EXPECT_TRUE(*Release(backend_.get(), a_));
  last = second.Revision();
  EXPECT_GT(last, ours);
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  second.Release();
  EXPECT_GT(TokenOf(Acquire(backend_.get(), b_, kTtl)), last);
}

// A number in a file, which both read and write for as long as etcdctl takes.
TEST_F(EtcdLockBackendTest, TogetherWithEtcdctlWeCount) {
  constexpr int kTheirs = 20;
  const TempDir folder;
  const std::string file = folder.Sub("number");
  std::ofstream(file) << "0\n";
  std::vector<std::string> words = {
      "/bin/sh", "-c",
      absl::StrCat("for i in $(seq ", kTheirs, "); do \"$@\"; done; echo over"),
      "sh"};
  for (std::string& word :
       server_.Command({"lock", "job", "--", "sh", "-c",
                        "number=$(cat $0); expr $number + 1 >$0", file})) {
    words.push_back(std::move(word));
  }
  ServerProcess theirs(words);
  ASSERT_TRUE(theirs.Start(""));
  const auto executor = *ThreadExecutor::Create();
  const auto locks =
      *LockClient::Create(executor.get(), backend_.get(), "us", {});
  int number = 0;
  int ours = 0;
  for (; !absl::StrContains(theirs.said(), "over"); ++ours) {
    const absl::StatusOr<Lease> lease = locks->Lock("job", kPatience);
    ASSERT_TRUE(lease.ok()) << lease.status();
    std::ifstream(file) >> number;
    std::ofstream(file) << number + 1 << "\n";
  }
  std::ifstream(file) >> number;
  EXPECT_EQ(number, ours + kTheirs) << theirs.said();
  EXPECT_GT(ours, 0);
}

TEST_F(EtcdLockBackendTest, ALockOfEtcdctlsWithSlashesIsOneBelowAPrefix) {
  EtcdOptions options = At(server_);
  options.prefix = "/jobs/";
  const auto below = Open(options);
  EtcdctlLock theirs(server_, "/jobs/nightly");
  EXPECT_NE(theirs.Revision(), 0U);
  EXPECT_EQ(TokenOf(Acquire(below.get(), {"nightly", "a", ""}, kTtl)), 0U);
  EXPECT_NE(TokenOf(Acquire(below.get(), {"hourly", "a", ""}, kTtl)), 0U);
  // As a name it is another lock.
  const LeaseKey name = {"/jobs/nightly", "a", ""};
  EXPECT_NE(TokenOf(Acquire(backend_.get(), name, kTtl)), 0U);
  EXPECT_EQ(Line("%2Fjobs%2Fnightly").size(), 1U);
}

TEST_F(EtcdLockBackendTest, AFreeLockGoesToOneOfACrowd) {
  CheckAFreeLockGoesToOneOfACrowd([&] { return Open(At(server_)); }, kTtl);
}

TEST_F(EtcdLockBackendTest, ThePlainLayoutExcludesEtcdctl) {
  const auto plain = OpenPlain();
  for (const std::string name : {"account/7", "50%"}) {
    const LeaseKey key = {name, "a", ""};
    EtcdctlLock first(server_, "/jobs/" + name);
    EXPECT_NE(first.Revision(), 0U);
    EXPECT_EQ(TokenOf(TryOnce(plain.get(), key, kTtl)), 0U);
    EXPECT_EQ(HeldLocks(plain.get(), ""), std::vector{name});
    first.Release();
    EXPECT_NE(TokenOf(TryOnce(plain.get(), key, kTtl)), 0U);
    EtcdctlLock second(server_, "/jobs/" + name);
    AwaitLine("/jobs/" + name, 2);
    const auto while_held = static_cast<uint64_t>(Revision());
    EXPECT_TRUE(Release(plain.get(), key).ok());
    EXPECT_GT(second.Revision(), while_held);
    second.Release();
  }
}

TEST_F(EtcdLockBackendTest, PlainNamesCanNest) {
  const auto plain = OpenPlain();
  CheckNestedNamesAreSeparateLocks(plain.get(), kTtl);
  const auto holder = [&](const char* lock) {
    return HolderOf(plain.get(), lock).value().value_or(LeaseHolder());
  };
  const LeaseKey outer = {"account", "", ""};
  Awaiter<absl::StatusOr<bool>> broken;
  plain->BreakLease(outer, holder("account").token,
                    MonotonicTime::InfiniteFuture(), broken.Done());
  EXPECT_TRUE(broken.Wait().value());
  EXPECT_TRUE(holder("account").is_broken);
  EXPECT_FALSE(holder("account/0000000000").is_broken);
  CheckASharedLockWithASlash(plain.get());
}

TEST_F(EtcdLockBackendTest, APlainJobRunsOnceAndItsMarksBlockNoOuterLock) {
  const auto plain = OpenPlain();
  const auto executor = *ThreadExecutor::Create();
  const auto locks = *LockClient::Create(executor.get(), plain.get(), "us", {});
  int runs = 0;
  for (int i = 0; i < 2; ++i) {
    std::optional<Lease> run =
        locks->LockAtMostEvery("account/7", absl::Hours(1), kPatience).value();
    if (!run.has_value()) continue;
    ++runs;
    EXPECT_TRUE(run->MarkDone().ok());
  }
  EXPECT_EQ(runs, 1);
  EXPECT_NE(EtcdctlLock(server_, "/jobs/account").Revision(), 0U);
}

TEST_F(EtcdLockBackendTest, PlainKeysAreGoldenOrRefused) {
  const auto plain = OpenPlain();
  std::ifstream golden("tests/golden/etcd_plain_keys_v1.txt");
  ASSERT_TRUE(golden.is_open());
  for (std::string name, key; golden >> name >> key;) {
    EXPECT_NE(TokenOf(Acquire(plain.get(), {name, "id", ""}, kTtl)), 0U);
    EXPECT_THAT(server_.Run({"get", key}), StartsWith(key));
    EXPECT_EQ(HeldLocks(plain.get(), name), std::vector{name});
  }
  for (const LeaseKey& key :
       {LeaseKey{"/trivet/register", "id", ""}, LeaseKey{"job", "a/b", ""}}) {
    EXPECT_TRUE(
        absl::IsInvalidArgument(Acquire(plain.get(), key, kTtl).status()));
  }
}

TEST_F(EtcdLockBackendTest, WhoseLeaseWasRevokedIsToldAndServedAgain) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  const std::vector<std::string> leases =
      absl::StrSplit(server_.Run({"lease", "list"}), '\n');
  ASSERT_EQ(leases.size(), 2U);
  server_.Run({"lease", "revoke", leases[1]});
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, kTtl)), 0U);
  // Others would have had the same lease. It is asked for anew.
  EXPECT_TRUE(absl::IsUnavailable(Acquire(backend_.get(), a_, kTtl).status()));
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
}

TEST_F(EtcdLockBackendTest, SomebodyElsesKeyIsLeftAlone) {
  EXPECT_EQ(server_.Run({"put", "job/lease a", "theirs"}), "OK");
  EXPECT_TRUE(absl::IsDataLoss(Acquire(backend_.get(), a_, kTtl).status()));
  EXPECT_TRUE(absl::IsDataLoss(Renew(backend_.get(), a_, kTtl).status()));
  EXPECT_TRUE(absl::IsDataLoss(Release(backend_.get(), a_).status()));
  const std::string key = server_.Run({"get", "job/lease a", "-w", "fields"});
  EXPECT_THAT(key, AllOf(HasSubstr("\"theirs\""), HasSubstr("\"Version\" : 1"),
                         HasSubstr("\"Lease\" : 0")));
  EXPECT_EQ(server_.Run({"put", "job/lease a", "trivet since ever x"}), "OK");
  EXPECT_TRUE(absl::IsDataLoss(Renew(backend_.get(), a_, kTtl).status()));
}

// The value is golden, and earlier releases neither extend nor delete it.
TEST_F(EtcdLockBackendTest, ABrokenEntryKeepsItsLeaseAndOtherKeysAreNotListed) {
  const LeaseKey key = {"job", "a", "host"};
  ASSERT_NE(TokenOf(Acquire(backend_.get(), key, kTtl)), 0U);
  server_.Run({"put", "config/color", "red"});
  const std::string lease = LeaseOf("job/a");
  Awaiter<absl::StatusOr<bool>> broken;
  backend_->BreakLease(key, Inspect("job").value().value().token,
                       MonotonicTime::InfiniteFuture(), broken.Done());
  EXPECT_TRUE(broken.Wait().value());
  EXPECT_EQ(LeaseOf("job/a"), lease);
  std::ifstream file("tests/golden/shared_locks_v1.txt");
  const std::string golden((std::istreambuf_iterator<char>(file)), {});
  EXPECT_NE(golden.find("etcd-broken " +
                        server_.Run({"get", "job/a", "--print-value-only"})),
            golden.npos);
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  backend_->ListHeld("", MonotonicTime::InfiniteFuture(), held.Done());
  EXPECT_EQ(held.Wait().value().size(), 1U);
}

TEST_F(EtcdLockBackendTest, ListsMoreLocksThanItReadsAtATime) {
  std::vector<std::string> locks;
  for (int i = 100; i < 200; ++i) {
    locks.push_back(absl::StrCat("job", i));
    const LeaseKey key = {locks.back(), "a", "host"};
    ASSERT_NE(TokenOf(Acquire(backend_.get(), key, absl::Hours(1))), 0U);
  }
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  backend_->ListHeld("", MonotonicTime::InfiniteFuture(), held.Done());
  const std::vector<HeldLease> leases = held.Wait().value();
  std::vector<std::string> listed;
  for (const HeldLease& lease : leases) {
    listed.push_back(lease.lock);
    EXPECT_GT(lease.holder.remaining, absl::Minutes(30));
  }
  EXPECT_EQ(listed, locks);
}

TEST_F(EtcdLockBackendTest, AShorterTtlShortensNothing) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, 2 * kTtl));
  const std::string lease = LeaseOf("job/lease a");
  for (const absl::Duration ttl : {kTtl, absl::Seconds(1)}) {
    EXPECT_EQ(TokenOf(RenewWhenUp(backend_.get(), a_, ttl)), token);
    EXPECT_EQ(TokenOf(Acquire(backend_.get(), a_, ttl)), token);
    EXPECT_EQ(LeaseOf("job/lease a"), lease);
  }
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, 3 * kTtl)), token);
  EXPECT_NE(LeaseOf("job/lease a"), lease);
}

// It would move the place back to a lease that ends earlier.
TEST_F(EtcdLockBackendTest, ARenewalThatComesLateShortensNothing) {
  constexpr absl::Duration kLong = absl::Hours(1);  // One lease lasts for long.
  TcpProxy proxy(server_.ports()[0]);
  const auto slow = Open(At(std::vector<int>{proxy.port()}));
  const uint64_t token = TokenOf(Acquire(slow.get(), a_, kLong));
  const std::string old = LeaseOf("job/lease a");
  proxy.Hold(/*to_server=*/true, /*to_client=*/false);
  Awaiter<Granted> late;
  slow->Renew(a_, kLong, MonotonicTime::InfiniteFuture(), late.Done());
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, kLong)), token);
  const std::string newer = LeaseOf("job/lease a");
  EXPECT_NE(newer, old);
  proxy.Hold(false, false);
  EXPECT_EQ(TokenOf(late.Wait()), token);
  EXPECT_EQ(LeaseOf("job/lease a"), newer);
}

TEST_F(EtcdLockBackendTest, WithoutAServerItFailsAtOnceAndSaysWhich) {
  server_.Kill();
  const absl::Status status = Acquire(backend_.get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()),
              HasSubstr(absl::StrCat("127.0.0.1:", server_.ports()[0])));
  server_.Start();
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
}

TEST_F(EtcdLockBackendTest, AServerThatSaysNothingIsGivenUp) {
  EtcdOptions options = At(server_);
  options.answer_timeout = absl::Milliseconds(200);
  const auto backend = Open(options);
  const uint64_t token = TokenOf(AcquireWhenUp(backend.get(), a_, kTtl));
  server_.Pause();
  const absl::Status status = Renew(backend.get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  server_.Continue();
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, kTtl)), token);
}

// Nobody waits for the answer.
TEST_F(EtcdLockBackendTest, WhatIsReleasedAtItsEndIsReleased) {
  for (int i = 0; i < 20; ++i) {
    EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
    EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
    for (const LeaseKey* const key : {&a_, &b_}) {
      backend_->Release(*key, MonotonicTime::InfiniteFuture(),
                        [](const absl::StatusOr<bool>& released) {
                          EXPECT_TRUE(released.ok()) << released.status();
                        });
    }
    backend_ = Open(At(server_));
  }
  EXPECT_THAT(Line("job"), IsEmpty());
}

TEST_F(EtcdLockBackendTest, ItsEndWaitsForNoServerForLong) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  backend_->AwaitRelease(b_, [] {});
  server_.Pause();
  Awaiter<Granted> answer;
  backend_->Renew(a_, kTtl, MonotonicTime::InfiniteFuture(), answer.Done());
  backend_ = nullptr;
  EXPECT_TRUE(answer.IsReady());
  EXPECT_TRUE(absl::IsUnavailable(answer.Wait().status()));
  server_.Continue();
}

TEST_F(EtcdLockBackendTest, L8_AForkedChildAsksForNothing) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kTtl));
  EXPECT_TRUE(InChild([&] {
    const absl::Status renewed = Renew(backend_.get(), a_, kTtl).status();
    const absl::Status opened = EtcdLockBackend::Open(At(server_)).status();
    return absl::IsFailedPrecondition(renewed) &&
           absl::IsFailedPrecondition(opened);
  }));
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, kTtl)), token);
}

TEST_F(EtcdLockBackendTest, AnotherClusterIsAnotherGeneration) {
  const EtcdServer other;
  const Granted here = Acquire(backend_.get(), a_, kTtl);
  const Granted there = Acquire(Open(At(other)).get(), a_, kTtl);
  ASSERT_NE(TokenOf(here), 0U);
  ASSERT_NE(TokenOf(there), 0U);
  EXPECT_TRUE(absl::IsAborted(CheckFence((*here)->token, (*there)->token)));
}

TEST(EtcdOptionsTest, WhatIsOutOfBoundsIsRefusedByName) {
  const auto error = [](void (*change)(EtcdOptions * options)) {
    EtcdOptions options;
    change(&options);
    const absl::Status status = EtcdLockBackend::Open(options).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    return std::string(status.message());
  };
  EXPECT_EQ(error([](EtcdOptions* o) { o->endpoints.clear(); }),
            "EtcdOptions.endpoints is empty");
  for (const char* const endpoint : {"", "host", ":1", "h:0", "h:65536", "h:x",
                                     "h:1,i:2", "::1:2", "ftp://h:1"}) {
    EtcdOptions options;
    options.endpoints = {"127.0.0.1:2379", endpoint};
    EXPECT_EQ(EtcdLockBackend::Open(options).status().message(),
              absl::StrCat("EtcdOptions.endpoints has \"", endpoint,
                           "\"; it must be HOST:PORT"));
  }
  EXPECT_THAT(error([](EtcdOptions* o) { o->username = "me"; }),
              HasSubstr("one of username and password"));
  EXPECT_THAT(error([](EtcdOptions* o) { o->ca_file = "ca.pem"; }),
              HasSubstr("tls is false"));
  EXPECT_THAT(error([](EtcdOptions* o) { o->tls = true, o->key_file = "k"; }),
              HasSubstr("one of cert_file and key_file"));
  EXPECT_EQ(
      error([](EtcdOptions* o) { o->tls = true, o->ca_file = "nowhere"; }),
      "EtcdOptions.ca_file is \"nowhere\", which cannot be read: No such file "
      "or directory");
  EXPECT_EQ(error([](EtcdOptions* o) { o->prefix = std::string(513, 'x'); }),
            "EtcdOptions.prefix has 513 bytes; it must have 0 to 512");
  EXPECT_EQ(
      error([](EtcdOptions* o) { o->answer_timeout = absl::ZeroDuration(); }),
      "EtcdOptions.answer_timeout is 0; it must be 1ms to 1m");
}

}  // namespace
}  // namespace etcd_lock_backend_test
}  // namespace trivet
