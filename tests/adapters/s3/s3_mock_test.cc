// SPDX-License-Identifier: Apache-2.0
//
// What needs no S3 server: the options, the stored objects, and odd replies.

#include <cstdlib>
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
#include "tests/servers/store_at_url.h"
#include "tests/support/http_answer.h"
#include "tests/support/lease_calls.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/s3/s3_versioned_store.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
namespace s3_mock_test {
namespace {

using Code = absl::StatusCode;

constexpr char kEtag[] = "ETag: \"e\"\r\n";

std::string S3Failure(int status, const std::string& code) {
  return HttpAnswer(status, "<Error><Code>" + code +
                                "</Code><Token-0>secret</Token-0></Error>");
}

struct S3MockTest : ::testing::Test {
  // No test may find the credentials or the endpoint of the machine's user.
  S3MockTest() {
    for (const char* const name :
         {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",
          "AWS_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL",
          "AWS_ENDPOINT_URL_S3"})
      SetVariable(name, "");
    SetVariable("AWS_SHARED_CREDENTIALS_FILE", folder.Sub("credentials"));
  }
  static void SetVariable(const char* name, const std::string& value) {
    setenv(name, value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  }

  std::string Answer(const std::string& request) {
    const bool is_get = absl::StartsWith(request, "GET ");
    if (!is_get && !absl::StartsWith(request, "PUT "))
      return "";  // A late body.
    std::string answer;
    state.Update([&] {
      if (absl::StrContains(request, "/_probe ")) {
        answer = is_get || probe_accepts(request) ? HttpAnswer(200, "", kEtag)
                                                  : HttpAnswer(412, "");
      } else if (is_get) {
        answer = to_get;
      } else {
        puts.push_back(request);
        answer = conflicts-- > 0 ? S3Failure(409, "ConditionalRequestConflict")
                                 : HttpAnswer(200, "", kEtag);
      }
    });
    return answer;
  }

  const TempDir folder;
  SharedState state;
  std::string to_get = S3Failure(404, "NoSuchKey");
  std::function<bool(const std::string&)> probe_accepts =
      [](const std::string&) { return false; };
  int conflicts = 0;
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
                          absl::Seconds(1))),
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
      {"If-Match: \"e\"", "racing"}};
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

}  // namespace
}  // namespace s3_mock_test
}  // namespace trivet
