// SPDX-License-Identifier: Apache-2.0
//
// The sources of credentials, and their renewal.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/adapters/s3/s3_settings.h"
#include "tests/adapters/s3/s3_mock.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/http_answer.h"
#include "tests/support/lease_calls.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/s3/s3_versioned_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace s3_mock_test {
namespace {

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

TEST_F(S3CredentialsTest, ReadsWholeValuesOfJsonAndXml) {
  SetVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI", issuer_url);
  const auto loaded_from = [&](const std::string& body) {
    state.Update([&] { refusal = HttpAnswer(200, body); });
    EXPECT_EQ(Complete(), absl::OkStatus());
    return Loaded();
  };
  EXPECT_EQ(loaded_from(R"({"Old":{"AccessKeyId":"x"},"Type":"Token",)"
                        R"("AccessKeyId":"a","SecretAccessKey":"b\"c",)"
                        R"("Token":"t","Expiration":null})"),
            "ab\"ct");
  EXPECT_EQ(loaded_from("<R><AccessKeyId>a</AccessKeyId><SecretAccessKey>"
                        "b&amp;lt;&#39;</SecretAccessKey></R>"),
            "ab&lt;'");
  const std::string error =
      loaded_from(R"({"AccessKeyId":"a","SecretAccessKey":"cut sho)");
  EXPECT_TRUE(absl::StrContains(error, "not valid JSON")) << error;
  EXPECT_FALSE(absl::StrContains(error, "cut sho")) << error;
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
