// SPDX-License-Identifier: Apache-2.0
//
// The options, the stored objects, the probe, and odd replies.

#include "tests/adapters/s3/s3_mock.h"

#include <fstream>
#include <regex>
#include <string>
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
#include "tests/servers/store_at_url.h"
#include "tests/support/http_answer.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time_passing.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/s3/s3_versioned_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
namespace s3_mock_test {
namespace {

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

TEST_F(S3MockTest, TheCallersOfOneLockShareTheirReads) {
  constexpr int kCallers = 20;
  state.Update([&] { reads_writes = true; });
  StoreClient client(url);
  ASSERT_GT(TokenOf(client.Take("job")), 0U);
  ASSERT_EQ(client.Free("job"), absl::OkStatus());
  int replies = 0;
  int grants = 0;
  const auto count = [&](const auto& grant) {
    state.Update([&] {
      ++replies;
      grants += grant.value().has_value() ? 1 : 0;
    });
  };
  // This callback keeps the lock's thread busy until all have called.
  client.locks()->Inspect(
      {"job", "", ""}, MonotonicTime::InfiniteFuture(), [&](const auto&) {
        state.Update([&] { requests = 0; });
        for (int i = 0; i < kCallers; ++i)
          client.locks()->Acquire({"job", absl::StrCat(i), "host"},
                                  absl::Minutes(5),
                                  MonotonicTime::InfiniteFuture(), count);
      });
  state.WaitFor([&] { return replies == kCallers; });
  state.Update([&] {
    EXPECT_EQ(grants, 1);
    EXPECT_EQ(requests, 3);  // A read, the grant, and the losers' second read.
  });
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

}  // namespace
}  // namespace s3_mock_test
}  // namespace trivet
