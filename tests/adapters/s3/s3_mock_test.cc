// SPDX-License-Identifier: Apache-2.0
//
// What needs no S3 server: the options, the stored objects, and odd replies.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <regex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/adapters/s3/s3_settings.h"
#include "src/lock/cas/cas_register.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/http_answer.h"
#include "tests/support/lease_calls.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/s3/s3_versioned_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace s3_mock_test {
namespace {

using Code = absl::StatusCode;

constexpr char kEtag[] = "ETag: \"e\"\r\n";

std::string S3Failure(int status, const std::string& code) {
  return HttpAnswer(status, "<Error><Code>" + code +
                                "</Code><Token-0>secret</Token-0></Error>");
}

std::string BodyOf(const std::string& request) {
  return request.substr(request.find("\r\n\r\n") + 4);
}

// The Date of each reply is 12:00:00, unless a test sends another.
constexpr int64_t kNoon = 1798286400;
constexpr uint64_t kNoonVersion = uint64_t{kNoon} * 1'000'000;

std::string TimeHeader(const char* name, int seconds_after_noon) {
  return name +
         absl::FormatTime(": %a, %d %b %Y %H:%M:%S GMT\r\n",
                          absl::FromUnixSeconds(kNoon + seconds_after_noon),
                          absl::UTCTimeZone());
}

// The answer for the lock "job". `modified` counts seconds from noon.
std::string LockObject(int version, const std::string& nonce, int modified,
                       const internal::CasRegister& lease = {}) {
  return HttpAnswer(
      200,
      absl::StrCat("trivet1 ", version, " ", nonce, " trivet/lock/job\n",
                   internal::EncodeCasRegister(lease)),
      kEtag + TimeHeader("Last-Modified", modified));
}

struct S3MockTest : ::testing::Test {
  // No test may find the credentials or the endpoint of the machine's user.
  S3MockTest() {
    for (const char* const name :
         {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",
          "AWS_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL",
          "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL_STS", "AWS_CA_BUNDLE",
          "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
          "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
          "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"})
      SetVariable(name, "");
    SetVariable("AWS_SHARED_CREDENTIALS_FILE", folder.Sub("credentials"));
    SetVariable("AWS_CONFIG_FILE", folder.Sub("config"));
  }
  static void SetVariable(const char* name, const std::string& value) {
    setenv(name, value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  }

  std::string Answer(const std::string& heard) {
    // The probe sends bodies late, so one may precede the next request.
    const size_t start = std::min(heard.find("GET /"), heard.find("PUT /"));
    if (start == std::string::npos) return "";
    const std::string request = heard.substr(start);
    const bool is_get = absl::StartsWith(request, "GET ");
    std::string answer;
    state.Update([&] {
      ++requests;
      if (absl::StrContains(request, "/_probe ")) {
        answer = is_get ? HttpAnswer(200, probe_body, kEtag + probe_headers)
                        : AnswerProbe(request);
      } else if (slow_downs > 0 && is_get == slows_reads) {
        --slow_downs;
        answer = S3Failure(503, "SlowDown");
      } else if (is_get) {
        answer = to_get;
      } else {
        puts.push_back(request);
        if (on_put != nullptr) on_put();
        answer = conflicts-- > 0 ? conflict
                                 : HttpAnswer(200, "", kEtag + put_headers);
        if (reads_writes)
          to_get = HttpAnswer(200, BodyOf(request), kEtag + put_headers);
      }
    });
    return answer;
  }

  std::string AnswerProbe(const std::string& request) {
    if (!probe_errors.empty()) {
      const int status = probe_errors.back();
      probe_errors.pop_back();
      return S3Failure(status, "Busy");
    }
    return probe_accepts(request) ? HttpAnswer(200, "", kEtag)
                                  : HttpAnswer(412, "");
  }

  // Of two racing writes, the first wins.
  static std::function<bool(const std::string&)> AcceptsEveryOther(
      const std::string& condition) {
    return [condition, seen = 0](const std::string& request) mutable {
      return absl::StrContains(request, condition) && seen++ % 2 == 0;
    };
  }

  const TempDir folder;
  SharedState state;
  std::string to_get = S3Failure(404, "NoSuchKey");
  std::function<bool(const std::string&)> probe_accepts =
      AcceptsEveryOther("If-Match: \"e\"");
  std::vector<int> probe_errors;
  std::string probe_headers;
  std::string probe_body;
  std::string put_headers;
  bool reads_writes = false;
  int requests = 0;
  int conflicts = 0;
  std::string conflict = S3Failure(409, "ConditionalRequestConflict");
  int slow_downs = 0;
  bool slows_reads = false;
  std::function<void()> on_put;
  std::vector<std::string> puts;
  NonsenseServer server{1,
                        [this](auto*, int, std::string_view said) {
                          return Answer(std::string(said));
                        },
                        /*hangs_up=*/false};
  const std::string endpoint = absl::StrCat("http://127.0.0.1:", server.port());
  const std::string url = "s3://key:secret@locks/app?endpoint=" + endpoint;
};

// The first version is the reply's Date, and the nonce differs each time.
TEST_F(S3MockTest, WritesAndReadsTheGoldenObjects) {
  std::vector<std::string> golden;
  std::ifstream file("tests/golden/s3_objects_v1.txt");
  for (std::string line; std::getline(file, line);)
    ASSERT_TRUE(absl::CUnescape(line, &golden.emplace_back()));
  ASSERT_EQ(golden.size(), 5U);
  StoreClient client(url);
  EXPECT_EQ(client.Set("a b\n", 0, "value\n").value(), 1798286400000000U);
  state.Update([&] {
    EXPECT_TRUE(absl::StartsWith(puts[0], "PUT " + golden[1] + " ")) << puts[0];
    EXPECT_TRUE(absl::StrContains(puts[0], "If-None-Match: *\r\n"));
    EXPECT_TRUE(absl::StrContains(puts[0], "\r\nx-amz-content-sha256: "));
    EXPECT_EQ(std::regex_replace(puts[0].substr(puts[0].find("\r\n\r\n") + 4),
                                 std::regex("[0-9a-f]{32}"),
                                 "0123456789abcdef0123456789abcdef"),
              golden[2]);
    to_get = HttpAnswer(200, golden[2], kEtag);
  });
  EXPECT_EQ(client.Get("a b\n").value().value, "value\n");
  state.Update([&] { to_get = HttpAnswer(200, golden[4], kEtag); });
  EXPECT_EQ(TokenOf(Renew(client.locks(), {"job", "lease-1", "host"},
                          absl::Minutes(1))),
            42U);
  state.Update([&] {
    EXPECT_TRUE(absl::StartsWith(puts[1], "PUT " + golden[3] + " "));
    EXPECT_TRUE(absl::StrContains(puts[1], "If-Match: \"e\"\r\n"));
  });
}

TEST_F(S3MockTest, A409IsRepeatedFourTimes) {
  StoreClient client(url);
  state.Update([&] { conflicts = 4; });
  EXPECT_TRUE(client.Set("a", 0, "").ok());
  state.Update([&] { conflicts = 5; });
  EXPECT_TRUE(
      Says(client.Set("b", 0, "").status(), Code::kUnavailable, {"409"}));
  state.Update([&] { EXPECT_EQ(puts.size(), 10U); });
}

// Each read is within the time-out, but the five together are not.
TEST_F(S3MockTest, ASlowServerBuildsNoBacklog) {
  S3Options options;
  options.bucket = "locks";
  options.endpoint = endpoint;
  options.answer_timeout = absl::Seconds(1);
  options.credentials_function = [] {
    LetTimePass(absl::Milliseconds(300));
    return S3Credentials{"key", "secret"};
  };
  const auto store = S3VersionedStore::Open(options).value();
  Awaiter<absl::StatusOr<VersionedValue>> answers[5];
  for (auto& answer : answers) store->Get("key", answer.Done());
  EXPECT_TRUE(absl::IsUnavailable(answers[4].Wait().status()));
}

TEST_F(S3MockTest, TheProbeFindsEachFaultBeforeTheFirstWrite) {
  const std::vector<std::pair<std::string, std::string>> faults = {
      {"If-None-Match", "ignores If-None-Match"},
      {"If-Match", "ignores If-Match"},
      {"If-Match: \"e\"", "racing"},
      {"no such header", "refuses each If-Match"}};
  for (const auto& fault : faults) {
    state.Update([&] {
      probe_accepts = [&](const std::string& request) {
        return absl::StrContains(request, fault.first);
      };
    });
    EXPECT_TRUE(Says(ErrorOfWait(url), Code::kUnimplemented, {fault.second}));
  }
  state.Update([&] { EXPECT_TRUE(puts.empty()); });
}

TEST_F(S3MockTest, RefusesWhatItCannotUse) {
  const auto error_for = [&](const std::string& answer) {
    state.Update([&] { to_get = answer; });
    return ErrorOfWait(url);
  };
  EXPECT_TRUE(
      Says(error_for(HttpAnswer(404, "")), Code::kNotFound, {"not from S3"}));
  EXPECT_TRUE(Says(error_for(S3Failure(400, "ExpiredToken")),
                   Code::kUnauthenticated, {"ExpiredToken"}));
  EXPECT_TRUE(Says(error_for(S3Failure(301, "PermanentRedirect")),
                   Code::kInvalidArgument, {"region"}));
  EXPECT_TRUE(Says(error_for(HttpAnswer(200, "photo", kEtag)), Code::kDataLoss,
                   {"locks/job"}));
  EXPECT_TRUE(Says(error_for(HttpAnswer(200, "", "ETag: W/\"e\"\r\n")),
                   Code::kUnimplemented, {"ETag"}));
  EXPECT_TRUE(Says(error_for("-ERR unknown command\r\n"), Code::kUnavailable,
                   {"not speak HTTP"}));
  state.Update([&] { EXPECT_TRUE(puts.empty()); });
}

// These only complete the options, and contact nothing.
TEST_F(S3MockTest, AmazonsAddressComesFromTheRegion) {
  S3Options options;
  options.credentials = {"key", "secret"};
  options.bucket = "locks";
  EXPECT_TRUE(Says(internal::CompleteS3Options(options).status(),
                   Code::kInvalidArgument, {"region", "or set an endpoint"}));
  const auto bucket_url = [&] {
    return internal::BucketUrl(internal::CompleteS3Options(options).value());
  };
  SetVariable("AWS_REGION", "eu-west-1");
  EXPECT_EQ(bucket_url(), "https://locks.s3.eu-west-1.amazonaws.com");
  options.bucket = "a.b";
  EXPECT_EQ(bucket_url(), "https://s3.eu-west-1.amazonaws.com/a.b");
  SetVariable("AWS_ENDPOINT_URL", endpoint + "/");
  EXPECT_EQ(bucket_url(), endpoint + "/a.b");
}

TEST_F(S3MockTest, CredentialsComeFromEachSourceInOrder) {
  S3Options options;
  options.bucket = "locks";
  options.endpoint = endpoint;
  const auto loaded = [&]() -> std::string {
    const auto complete = internal::CompleteS3Options(options);
    if (!complete.ok()) return std::string(complete.status().message());
    const S3Credentials got = internal::LoadS3Credentials(*complete).value();
    return got.access_key_id + got.secret_access_key + got.session_token;
  };
  EXPECT_TRUE(absl::StrContains(loaded(), "set AWS_ACCESS_KEY_ID"));
  std::ofstream(folder.Sub("credentials"))
      << "\xEF\xBB\xBF[default]\r\naws_access_key_id = a\r\n"
         "# aws_access_key_id = old\r\naws_secret_access_key=b/+=\r\n\r\n"
         "[ci]\r\nAWS_ACCESS_KEY_ID=c\r\naws_secret_access_key=d\r\n"
         "aws_session_token=e\r\n";
  EXPECT_EQ(loaded(), "ab/+=");
  SetVariable("AWS_ACCESS_KEY_ID", "f");
  EXPECT_TRUE(absl::StrContains(loaded(), "and a secret access key"));
  SetVariable("AWS_SECRET_ACCESS_KEY", "g");
  EXPECT_EQ(loaded(), "fg");
  options.profile = "ci";
  EXPECT_EQ(loaded(), "cde");
  options.profile = "c";
  EXPECT_TRUE(absl::StrContains(loaded(), "in the profile \"c\""));
  options.credentials = {"h", "i"};
  EXPECT_EQ(loaded(), "hi");
  options.credentials_function = [] { return S3Credentials{"j", "k"}; };
  EXPECT_TRUE(absl::StrContains(loaded(), "set one"));
  options.credentials = {};
  EXPECT_EQ(loaded(), "jk");
}

TEST_F(S3MockTest, EachMistakeInAUrlIsNamed) {
  const std::string at = "?endpoint=" + endpoint;
  const std::vector<std::pair<std::string, std::string>> mistakes = {
      {"s3://key:secret@127.0.0.1:9/locks" + at, "s3://BUCKET/PREFIX?endpoint"},
      {"s3://key:secret@locks/a%20b" + at, "prefix is \"a b\""},
      {"s3://key:secret@locks/a/../b" + at, "prefix is"},
      {"s3://key:secret@locks" + at + "/locks", "endpoint is"},
      {"s3://key:secret/x@locks" + at, "%2F"},
      {"s3://key%0D%0A:secret@locks" + at, "line breaks"},
      {url + "&region=a:b", "region is"}};
  for (const auto& [wrong, words] : mistakes)
    EXPECT_TRUE(
        Says(ErrorOfWait(wrong, ":secret"), Code::kInvalidArgument, {words}));
}

TEST_F(S3MockTest, TheProbeRepeatsABusyWriteAndFindsOutAboutQuotes) {
  state.Update([&] {
    probe_errors = {429, 409};
    probe_accepts = AcceptsEveryOther("If-Match: e\r\n");
    to_get = HttpAnswer(200, "trivet1 5 n a\n", kEtag);
  });
  EXPECT_EQ(StoreClient(url).Set("a", 5, "").value(), 6U);
  state.Update(
      [&] { EXPECT_TRUE(absl::StrContains(puts.at(0), "If-Match: e\r\n")); });
}

TEST_F(S3MockTest, WritesCarryAChecksumAndTheEncryption) {
  ASSERT_TRUE(
      StoreClient("s3://key:secret@locks/env=prod/.locks?endpoint=" + endpoint +
                  "/s3&server_side_encryption=aws:kms&kms_key_id=alias/a")
          .Set("a", 0, "")
          .ok());
  state.Update([&] {
    for (const char* const part :
         {"PUT /s3/locks/env%3Dprod/.locks/registers/a ",
          "\nContent-MD5: ", "\nx-amz-server-side-encryption: aws:kms\r",
          "\nx-amz-server-side-encryption-aws-kms-key-id: alias/a\r"})
      EXPECT_TRUE(absl::StrContains(puts.at(0), part)) << puts[0];
  });
}

TEST_F(S3MockTest, RetryAfterHoldsBackAllButRenewals) {
  state.Update([&] { to_get = HttpAnswer(503, "", "Retry-After: 600\r\n"); });
  StoreClient client(url);
  EXPECT_TRUE(Says(client.Take("a").status(), Code::kUnavailable,
                   {"503", "overloaded"}));
  EXPECT_TRUE(
      Says(client.Take("b").status(), Code::kUnavailable, {"Retry-After"}));
  state.Update([&] { EXPECT_EQ(requests, 1); });
  EXPECT_TRUE(Says(client.Keep("c").status(), Code::kUnavailable, {"503"}));
}

TEST_F(S3MockTest, PassingErrorsAreRetriedAndARedirectNamesTheRegion) {
  const auto error_for = [&](const std::string& answer) {
    state.Update([&] { to_get = answer; });
    return StoreClient(url).Take("job").status();
  };
  EXPECT_TRUE(
      absl::IsUnavailable(error_for(S3Failure(400, "ThrottlingException"))));
  EXPECT_TRUE(
      absl::IsUnavailable(error_for(S3Failure(307, "TemporaryRedirect"))));
  EXPECT_TRUE(
      Says(error_for(HttpAnswer(301, "", "x-amz-bucket-region: eu-west-3\r\n")),
           Code::kInvalidArgument, {"eu-west-3"}));
}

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

TEST_F(S3MockTest, TheProbeLeavesAForeignObjectAlone) {
  state.Update([&] {
    probe_body = "mine";
    probe_accepts = [](const std::string& request) {
      ADD_FAILURE() << request;
      return false;
    };
  });
  EXPECT_TRUE(
      Says(ErrorOfWait(url), Code::kDataLoss, {"_probe is not trivet's"}));
}

// A token service or an agent. Its credentials last for `lifetime` seconds.
struct S3CredentialsTest : S3MockTest {
  std::string Issue(const std::string& request) {
    std::string answer;
    state.Update([&] {
      asked.push_back(request);
      const std::string id = absl::StrCat("id", asked.size());
      const std::string end = absl::StrCat("2026-12-26T12:00:0", lifetime, "Z");
      if (!refusal.empty()) {
        answer = refusal;
      } else if (absl::StartsWith(request, "POST")) {
        answer = HttpAnswer(
            200,
            absl::StrCat(
                "<R><AccessKeyId>", id,
                "</AccessKeyId><SecretAccessKey>s/+</"
                "SecretAccessKey><SessionToken>t</SessionToken><Expiration>",
                end, "</Expiration></R>"));
      } else {
        answer = HttpAnswer(
            200,
            absl::StrCat(
                R"({"AccessKeyId" : ")", id,
                R"(","SecretAccessKey":"s\/\u002B","Token":"t","Expiration":")",
                end, "\"}"));
      }
    });
    return answer;
  }
  absl::Status Complete() {
    S3Options given;
    given.bucket = "locks";
    given.endpoint = endpoint;
    const auto complete = internal::CompleteS3Options(given);
    if (complete.ok()) options = *complete;
    return complete.status();
  }
  std::string Loaded() const {
    const auto got = internal::LoadS3Credentials(options);
    if (!got.ok()) return got.status().ToString();
    return got->access_key_id + got->secret_access_key + got->session_token;
  }
  bool WasAsked(size_t index, const std::string& part) {
    bool found = false;
    state.Update([&] { found = absl::StrContains(asked.at(index), part); });
    return found;
  }

  int lifetime = 4;
  std::string refusal;
  std::vector<std::string> asked;
  NonsenseServer issuer{1,
                        [this](auto*, int, std::string_view said) {
                          return Issue(std::string(said));
                        },
                        /*hangs_up=*/false};
  const std::string issuer_url =
      absl::StrCat("http://127.0.0.1:", issuer.port());
  S3Options options;
};

TEST_F(S3CredentialsTest, AWebIdentityIsRenewedWithTheLatestToken) {
  std::ofstream(folder.Sub("jwt")) << "first\n";
  SetVariable("AWS_WEB_IDENTITY_TOKEN_FILE", folder.Sub("jwt"));
  SetVariable("AWS_ROLE_ARN", "arn:aws:iam::1:role/app");
  EXPECT_TRUE(
      Says(Complete(), Code::kInvalidArgument, {"AWS_ENDPOINT_URL_STS"}));
  SetVariable("AWS_ENDPOINT_URL_STS", issuer_url);
  ASSERT_EQ(Complete(), absl::OkStatus());
  EXPECT_EQ(Loaded(), "id1s/+t");
  EXPECT_TRUE(WasAsked(0, "RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fapp&"));
  EXPECT_TRUE(WasAsked(0, "WebIdentityToken=first"));
  std::ofstream(folder.Sub("jwt")) << "second";
  Eventually([&] { return Loaded() == "id2s/+t"; });
  EXPECT_TRUE(WasAsked(1, "WebIdentityToken=second"));

  SetVariable("AWS_ACCESS_KEY_ID", "released");
  SetVariable("AWS_SECRET_ACCESS_KEY", "first");
  ASSERT_EQ(Complete(), absl::OkStatus());
  EXPECT_EQ(Loaded(), "releasedfirst");
}

TEST_F(S3CredentialsTest,
       AContainersCredentialsOutlastItsAgentUntilTheyExpire) {
  SetVariable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2");
  EXPECT_TRUE(
      Says(Complete(), Code::kInvalidArgument, {"no built-in address"}));
  std::ofstream(folder.Sub("token")) << "pod\n";
  SetVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI",
              issuer_url + "/v1/credentials");
  SetVariable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", folder.Sub("token"));
  ASSERT_EQ(Complete(), absl::OkStatus());
  EXPECT_EQ(Loaded(), "id1s/+t");
  EXPECT_TRUE(WasAsked(0, "GET /v1/credentials "));
  EXPECT_TRUE(WasAsked(0, "\nAuthorization: pod\r"));
  state.Update([&] { refusal = HttpAnswer(403, R"({"message":"no role"})"); });
  Eventually([&] { return Loaded() != "id1s/+t"; });
  EXPECT_TRUE(absl::StrContains(Loaded(), "no role")) << Loaded();
  state.Update([&] { refusal.clear(); });
  Eventually([&] { return absl::StartsWith(Loaded(), "id"); });
}

TEST_F(S3CredentialsTest, AProfileOfTheConfigurationRunsAProcess) {
  const auto configure = [&](const std::string& lines) {
    std::ofstream(folder.Sub("config"))
        << "[default]\nregion=a\n[profile ci]\r\n"
        << lines;
    return Complete();
  };
  SetVariable("AWS_PROFILE", "ci");
  ASSERT_EQ(
      configure(
          R"(credential_process = echo '{"Version":1,"AccessKeyId":"a","SecretAccessKey":"b"}')"),
      absl::OkStatus());
  EXPECT_EQ(Loaded(), "ab");
  ASSERT_EQ(configure("credential_process = exit 3"), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(Loaded(), "credential_process: it failed"));
  ASSERT_EQ(configure("aws_access_key_id=c\naws_secret_access_key=d"),
            absl::OkStatus());
  EXPECT_EQ(Loaded(), "cd");
  EXPECT_TRUE(Says(configure("sso_session=x"), Code::kInvalidArgument,
                   {"SSO", "credential_process"}));
}

TEST_F(S3CredentialsTest, RefusedCredentialsAreFetchedAgain) {
  state.Update([&] {
    refusal = HttpAnswer(200, R"({"AccessKeyId":"a","SecretAccessKey":"b"})");
    to_get = S3Failure(403, "InvalidAccessKeyId");
  });
  SetVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI", issuer_url);
  StoreClient client("s3://locks/app?endpoint=" + endpoint);
  size_t fetches = 0;
  Eventually([&] {  // These credentials never expire.
    EXPECT_TRUE(absl::IsUnauthenticated(client.Get("key").status()));
    state.Update([&] { fetches = asked.size(); });
    return fetches > 1;
  });
}

TEST_F(S3CredentialsTest, ClosingTheStoreEndsAHungProcessAndItsChildren) {
  std::ofstream(folder.Sub("config"))
      << "[default]\ncredential_process = sleep 300 & echo $! >"
      << folder.Sub("pid") << "; wait";
  const LeaseKey key = {"job", "lease", "host"};
  Awaiter<Granted> answer;
  int pid = 0;
  {
    const StoreClient client("s3://locks/app?endpoint=" + endpoint);
    LockBackend& locks = *client.locks();
    locks.Acquire(key, absl::Minutes(1), MonotonicTime::InfiniteFuture(),
                  answer.Done());
    Eventually(
        [&] { return !(std::ifstream(folder.Sub("pid")) >> pid).fail(); });
    Eventually([&] { return locks.Progress() > 0; });
    // Locks would wait for this release as long as there is progress.
    locks.Release(key, MonotonicTime::InfiniteFuture(), [](const auto&) {});
    const uint64_t progress = locks.Progress();
    LetTimePass(absl::Milliseconds(500));
    EXPECT_LE(locks.Progress(), progress + 1);
  }
  EXPECT_TRUE(absl::IsUnavailable(answer.Wait().status()));
  Eventually([&] {  // A zombie has no program.
    return !std::filesystem::exists(absl::StrCat("/proc/", pid, "/exe"));
  });
}

TEST_F(S3CredentialsTest, ClosingTheStoreEndsTheWaitForAHungAgent) {
  std::atomic<bool> is_asked{false};
  const NonsenseServer agent(
      1,
      [&](auto*, int, std::string_view) {
        is_asked = true;
        return std::string();
      },
      /*hangs_up=*/false);
  SetVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI",
              absl::StrCat("http://127.0.0.1:", agent.port()));
  S3Options given;
  given.bucket = "locks";
  given.endpoint = endpoint;
  auto store = S3VersionedStore::Open(given).value();
  Awaiter<absl::StatusOr<VersionedValue>> answer;
  store->Get("key", answer.Done());
  Eventually([&] { return is_asked.load(); });
  store = nullptr;
  EXPECT_TRUE(Says(answer.Wait().status(), Code::kUnavailable, {"destroyed"}));
}

TEST_F(S3CredentialsTest, ReadsTheFormsThatAmazonsLibrariesRead) {
  SetVariable("HOME", folder.path());
  SetVariable("AWS_CONFIG_FILE", "~/config");
  SetVariable("AWS_PROFILE", "my p");
  for (const char* const end :
       {"2999-01-01T00:00:00UTC", "2999-01-01 00:00:00+00:00"}) {
    std::ofstream(folder.Sub("config"))
        << "[profile \"my p\"]\ncredential_process = echo '"
        << R"({"AccessKeyId":"a","SecretAccessKey":"b","Token":"t",)"
        << R"("SessionToken":"t","Expiration":")" << end << "\"}'";
    ASSERT_EQ(Complete(), absl::OkStatus());
    EXPECT_EQ(Loaded(), "abt");
  }
}

TEST_F(S3CredentialsTest, OnlyAProfileThatExistsFallsBackOnTheEnvironment) {
  std::ofstream(folder.Sub("config")) << "[profile prod]\nregion = a\n";
  SetVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI", issuer_url);
  SetVariable("AWS_PROFILE", "prd");
  EXPECT_TRUE(Says(Complete(), Code::kInvalidArgument,
                   {"the profile \"prd\"", folder.Sub("config")}));
  SetVariable("AWS_PROFILE", "prod");
  ASSERT_EQ(Complete(), absl::OkStatus());
  state.Update([&] { refusal = HttpAnswer(400, "the token is empty\n"); });
  EXPECT_TRUE(absl::StrContains(Loaded(), "HTTP 400: the token is empty"))
      << Loaded();
}

TEST_F(S3CredentialsTest, TheAuthorityComesFromTheEnvironmentOrTheProfile) {
  options.bucket = "locks";
  options.region = "a";
  options.credentials = {"key", "secret"};
  std::ofstream(folder.Sub("config")) << "[default]\nca_bundle = a.pem\n";
  EXPECT_EQ(internal::CompleteS3Options(options).value().ca_file, "a.pem");
  SetVariable("AWS_CA_BUNDLE", "b.pem");
  EXPECT_EQ(internal::CompleteS3Options(options).value().ca_file, "b.pem");
}

TEST_F(S3CredentialsTest, AProfilesEndpointCountsOnlyByOption) {
  std::ofstream(folder.Sub("config"))
      << "[default]\ns3 =\n  endpoint_url = " << endpoint
      << "\nregion = eu-west-1\n";
  options.bucket = "locks";
  options.credentials = {"key", "secret"};
  const auto bucket_url = [&] {
    return internal::BucketUrl(internal::CompleteS3Options(options).value());
  };
  EXPECT_EQ(bucket_url(), "https://locks.s3.eu-west-1.amazonaws.com");
  options.use_profile_endpoint = true;
  EXPECT_EQ(bucket_url(), endpoint + "/locks");
}

}  // namespace
}  // namespace s3_mock_test
}  // namespace trivet
