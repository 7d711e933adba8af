// SPDX-License-Identifier: Apache-2.0
//
// What the server's times decide: the end of a lease, copies, and tokens.

#include <cstdint>
#include <fstream>
#include <regex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/lock/cas/cas_register.h"
#include "tests/adapters/s3/s3_mock.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/http_answer.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace s3_mock_test {
namespace {

// Each object looks five minutes old, even the probe's after a write.
TEST_F(S3MockTest, ADateThatIsAheadOfTheStoreEndsNoLease) {
  const std::string written =
      "Last-Modified: Sat, 26 Dec 2026 11:55:00 GMT\r\n";
  const std::string lease =
      "trivet1 5 n k\n" +
      internal::EncodeCasRegister({"other", "host", absl::Seconds(15), 5});
  state.Update([&] {
    probe_headers = written;
    to_get = HttpAnswer(200, lease, kEtag + written);
  });
  EXPECT_FALSE(StoreClient(url).Take("job").value().has_value());
  EXPECT_TRUE(HolderOf(StoreClient(url).locks(), "job").value().has_value());
  state.Update([&] {
    probe_headers = "Last-Modified: Sat, 26 Dec 2026 12:00:00 GMT\r\n";
    probe_accepts = AcceptsEveryOther("If-Match: \"e\"");
    reads_writes = true;
  });
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), kNoonVersion + 500'000);
}

TEST_F(S3MockTest, WritesAndReadsTheGoldenLock) {
  std::ifstream file("tests/golden/s3_objects_v2.txt");
  std::string golden;
  for (std::string line; std::getline(file, line);)
    ASSERT_TRUE(absl::CUnescape(line, &golden));
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), kNoonVersion + 500'001);
  state.Update([&] {
    EXPECT_EQ(std::regex_replace(BodyOf(puts.at(0)), std::regex("[0-9a-f]{32}"),
                                 "0123456789abcdef0123456789abcdef"),
              golden);
    to_get = HttpAnswer(200, golden, kEtag + TimeHeader("Last-Modified", 0));
  });
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), kNoonVersion + 500'001);
}

TEST_F(S3MockTest, ACycleTakesFourRequests) {
  state.Update([&] { reads_writes = true; });
  StoreClient client(url);
  for (int cycle = 0; cycle < 2; ++cycle) {  // The first one probes.
    state.Update([&] { requests = 0; });
    ASSERT_GT(TokenOf(client.Take("job")), 0U);
    ASSERT_EQ(client.Free("job"), absl::OkStatus());
  }
  state.Update([&] { EXPECT_EQ(requests, 4); });
}

TEST_F(S3MockTest, AFreeCopyIsHeldUntilItIsOld) {
  const auto take = [&](int written, int modified) {
    state.Update([&] {
      probe_headers = TimeHeader("Last-Modified", 0);
      to_get = LockObject(5, absl::StrCat("n@", kNoon + written), modified);
      reads_writes = true;
    });
    return TokenOf(StoreClient(url).Take("job", absl::Seconds(30)));
  };
  EXPECT_EQ(take(-2, 0), kNoonVersion + 6) << "an ordinary write";
  EXPECT_EQ(take(-3, 0), 0U);
  EXPECT_EQ(take(-999, -90), 0U) << "the contender's ttl counts";
  EXPECT_GT(take(-999, -91), kNoonVersion - 91'000'000);
}

TEST_F(S3MockTest, AHeldCopyLastsForTheContendersTtl) {
  const auto take = [&](int written, int modified) {
    state.Update([&] {
      probe_headers = TimeHeader("Last-Modified", 0);
      to_get = LockObject(5, absl::StrCat("n@", kNoon + written), modified,
                          {"old", "host", absl::Seconds(15), 5});
      reads_writes = true;
    });
    return TokenOf(StoreClient(url).Take("job", absl::Seconds(90)));
  };
  EXPECT_GT(take(-150, -150), 0U) << "no copy";
  EXPECT_GT(take(-999, -151), 0U);
  EXPECT_EQ(take(-999, -150), 0U);

  // If the copy is of the present holder's lease, that holder goes on.
  EXPECT_EQ(TokenOf(Renew(StoreClient(url).locks(), {"job", "old", "host"},
                          absl::Seconds(15))),
            5U);
  state.Update([&] {
    EXPECT_TRUE(absl::EndsWith(
        puts.back(),
        internal::EncodeCasRegister({"old", "host", absl::Seconds(15), 5, 1})));
  });
}

// Deleting the newer versions of an object brings back its Last-Modified too.
TEST_F(S3MockTest, TokensRiseAfterARollback) {
  const auto roll_back = [&](const internal::CasRegister& lease,
                             int store_time) {
    state.Update([&] {
      probe_headers = TimeHeader("Last-Modified", store_time);
      to_get = LockObject(5, absl::StrCat("n@", kNoon - 999), -999, lease);
      reads_writes = true;
    });
  };
  roll_back({}, 0);
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), kNoonVersion + 1);
  state.Update([&] { EXPECT_EQ(puts.size(), 1U); });
  roll_back({"dead", "host", absl::Seconds(15), 5}, 0);
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), kNoonVersion + 500'000);
  roll_back({}, -300);  // The Date is ahead.
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), kNoonVersion - 299'500'000);
}

// These objects have no time inside, as those of release 0.7.
TEST_F(S3MockTest, AWaiterDoesNotBelieveAnEarlierVersion) {
  StoreClient waiter(url);
  state.Update([&] {
    to_get = LockObject(6, "n", -1, {"other", "host", absl::Seconds(15), 6});
  });
  ASSERT_EQ(TokenOf(waiter.Take("job")), 0U);
  state.Update([&] { to_get = LockObject(5, "n", 0); });
  for (int poll = 0; poll < 2; ++poll)
    EXPECT_EQ(TokenOf(waiter.Take("job")), 0U);
  state.Update([&] { to_get = LockObject(7, "n", 0); });
  EXPECT_EQ(TokenOf(waiter.Take("job")), kNoonVersion + 8);
}

TEST_F(S3MockTest, ALateGrantGetsANewTokenAndALateReleaseANewTime) {
  state.Update([&] {
    to_get = LockObject(5, "n", 0);
    reads_writes = true;
    put_headers = TimeHeader("Date", 3);
  });
  StoreClient client(url);
  EXPECT_EQ(TokenOf(client.Take("job")), kNoonVersion + 3'500'000);
  state.Update([&] { put_headers = TimeHeader("Date", 6); });
  ASSERT_EQ(client.Free("job"), absl::OkStatus());
  state.Update([&] {
    EXPECT_TRUE(absl::StrContains(puts.back(), absl::StrCat("@", kNoon + 6)));
  });
}

// Each write takes 5 s.
TEST_F(S3MockTest, AWriteAfterASlowProbeHasThePresentTime) {
  state.Update([&] {
    reads_writes = true;
    probe_accepts = [this, accepts = probe_accepts,
                     is_first = true](const std::string& request) mutable {
      if (std::exchange(is_first, false)) LetTimePass(absl::Milliseconds(1100));
      to_get = HttpAnswer(404, "<Error><Code>NoSuchKey</Code></Error>",
                          TimeHeader("Date", 4));
      return accepts(request);
    };
  });
  ASSERT_GT(TokenOf(StoreClient(url + "&answer_timeout=20s").Take("job")), 0U);
  state.Update([&] {
    EXPECT_TRUE(absl::StrContains(puts.at(0), absl::StrCat("@", kNoon + 4)));
  });
}

TEST_F(S3MockTest, ASlowReleaseIsNoCopy) {
  int now = 0;
  state.Update([&] {
    to_get = LockObject(5, "n", 0, {"own", "host", absl::Minutes(2), 5});
    reads_writes = true;
    on_put = [&] {
      now += 5;
      put_headers = TimeHeader("Date", now) + TimeHeader("Last-Modified", now);
    };
  });
  const StoreClient holder(url + "&answer_timeout=20s");
  ASSERT_TRUE(Release(holder.locks(), {"job", "own", "host"}).ok());
  EXPECT_FALSE(HolderOf(StoreClient(url).locks(), "job").value().has_value());
  state.Update([&] { EXPECT_EQ(puts.size(), 2U); });
}

TEST_F(S3MockTest, TheClockIsTheStoresDespiteAWrongDate) {
  for (const int store_time : {-3600, 0, 3600}) {
    state.Update([&] {
      probe_headers = TimeHeader("Last-Modified", store_time);
      to_get = LockObject(5, "n", store_time);
    });
    const StoreClient client(url);
    Awaiter<absl::StatusOr<absl::Time>> time;
    client.locks()->ReadClock({"job", "", ""}, MonotonicTime::InfiniteFuture(),
                              time.Done());
    EXPECT_EQ(time.Wait().value(), absl::FromUnixSeconds(kNoon + store_time));
  }
}

TEST_F(S3MockTest, ASlowDownIsRepeatedFourTimes) {
  StoreClient client(url);
  for (const bool of_reads : {false, true}) {
    state.Update([&] {
      slows_reads = of_reads;
      slow_downs = 4;
    });
    EXPECT_EQ(client.Set("a", 0, "").status(), absl::OkStatus());
  }
  state.Update([&] { slow_downs = 5; });
  EXPECT_TRUE(Says(client.Get("a").status(), Code::kUnavailable, {"SlowDown"}));

  // The server may have applied the write that it answered with 503.
  state.Update([&] {
    slows_reads = false;
    slow_downs = conflicts = 1;
    conflict = HttpAnswer(412, "");
  });
  EXPECT_TRUE(
      Says(client.Set("a", 0, "").status(), Code::kUnavailable, {"again"}));
}

TEST_F(S3MockTest, AWrongDateSetsNoVersionAndMakesNoCopy) {
  for (const int store_time : {-300, 300}) {
    state.Update(
        [&] { probe_headers = TimeHeader("Last-Modified", store_time); });
    EXPECT_EQ(TokenOf(StoreClient(url).Take("job")),
              static_cast<uint64_t>(kNoon + store_time) * 1'000'000 + 500'001);
  }
  state.Update([&] {
    EXPECT_TRUE(absl::StrContains(puts.back(), absl::StrCat("@", kNoon + 300)));
  });
}

TEST_F(S3MockTest, AFailedCheckOfTheDateIsReported) {
  state.Update([&] {
    to_get = LockObject(5, "n", -300, {"other", "host", absl::Seconds(15), 5});
    probe_body = "mine";
  });
  EXPECT_TRUE(Says(HolderOf(StoreClient(url).locks(), "job").status(),
                   Code::kDataLoss, {"_probe is not trivet's"}));
}

}  // namespace
}  // namespace s3_mock_test
}  // namespace trivet
