// SPDX-License-Identifier: Apache-2.0
//
// The rules of the S3 store, on MinIO; and the servers that it must refuse.

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/servers/queue_checks.h"
#include "tests/servers/rewriting_proxy.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/store_rules.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/s3/s3_lock_backend.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace s3_store_test {
namespace {

using Code = absl::StatusCode;

struct S3Test : ::testing::Test {
  // Writes a file with temporary credentials for `actions` below the prefix.
  void IssueCredentials(const std::string& actions) const {
    const std::string xml =
        server
            .AssumeRole(absl::StrCat(
                R"({"Version":"2012-10-17","Statement":[{"Effect":"Allow",)"
                R"("Action":["s3:ListBucket"],"Resource":["arn:aws:s3:::locks"]},)"
                R"({"Effect":"Allow","Resource":["arn:aws:s3:::locks/app/*"],)"
                R"("Action":[)",
                actions, "]}]}"))
            .body;
    const auto field = [&](const std::string& name) {
      const std::string rest =
          xml.substr(xml.find(name + ">") + name.size() + 1);
      return rest.substr(0, rest.find('<'));
    };
    std::ofstream(folder.Sub("new"))
        << "[default]\naws_access_key_id=" << field("AccessKeyId")
        << "\naws_secret_access_key=" << field("SecretAccessKey")
        << "\naws_session_token=" << field("SessionToken");
    std::filesystem::rename(folder.Sub("new"), folder.Sub("credentials"));
  }

  std::vector<std::string> Objects() const {
    std::vector<std::string> keys =
        absl::StrSplit(server.Call("GET", "/locks").body, "<Key>");
    keys.erase(keys.begin());
    for (std::string& key : keys)
      key = "/locks/" + key.substr(0, key.find('<'));
    return keys;
  }

  const TempDir folder;
  S3Server server;
  const std::string url = server.Url();
};

TEST_F(S3Test, ADeletedObjectKeepsExcludingAndTokensRise) {
  ExpectDeletionIsSurvived(url, [&] {
    EXPECT_EQ(server.Call("DELETE", "/locks/app/locks/job").status, 204);
  });
}

TEST_F(S3Test, ACopyThatIsPutBackFreesNothingAndTokensRise) {
  const std::string job = "/locks/app/locks/job";
  StoreClient holder(url);
  ASSERT_GT(TokenOf(holder.Take("job")), 0U);
  ASSERT_EQ(holder.Free("job"), absl::OkStatus());
  // A register's value has zero bytes, which no argument of curl can have.
  std::ofstream(folder.Sub("copy")) << server.Call("GET", job).body;
  LetTimePass(absl::Seconds(3));  // A younger copy looks like a slow write.
  const uint64_t token = TokenOf(holder.Take("job"));
  ASSERT_GT(token, 0U);
  ASSERT_EQ(server.Call("PUT", job, "@" + folder.Sub("copy")).status, 200);
  StoreClient next(url);
  EXPECT_EQ(TokenOf(next.Take("job", absl::Seconds(1))), 0U);
  EXPECT_EQ(TokenOf(holder.Keep("job")), 0U);
  uint64_t next_token = 0;
  Eventually([&] {
    next_token = TokenOf(next.Take("job", absl::Seconds(1)));
    return next_token > 0;
  });
  EXPECT_GT(next_token, token);
}

TEST_F(S3Test, AJobOutlivesTheDeletionOfItsFreeObjects) {
  ExpectAJobOutlivesACleanUp(url, [&] {
    int deleted = 0;
    for (const std::string& object : Objects()) {
      const std::string no_lease_id("\nTRVL\1\0", 7);
      if (absl::StrContains(server.Call("GET", object).body, no_lease_id))
        deleted += server.Call("DELETE", object).status == 204 ? 1 : 0;
    }
    return deleted;
  });
}

TEST_F(S3Test, AListSkipsAStrayObjectBelowAnUnusualPrefix) {
  StoreClient client(absl::StrReplaceAll(url, {{"/app", "/env=prod/.locks"}}));
  ASSERT_GT(TokenOf(client.Take("job")), 0U);
  ASSERT_EQ(
      server.Call("PUT", "/locks/env%3Dprod/.locks/locks/notes", "x").status,
      200);
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  client.locks()->ListHeld("", MonotonicTime::InfiniteFuture(), held.Done());
  EXPECT_EQ(held.Wait().value().size(), 1U);
}

// The proxy replaces the request for the first page with a download of a page
// that has no keys. MinIO's tokens are the Base64 of the last key, here of "a".
TEST_F(S3Test, AListGoesOnAfterAnEmptyPage) {
  StoreClient holder(url);
  ASSERT_GT(TokenOf(holder.Take("a")), 0U);
  ASSERT_GT(TokenOf(holder.Take("b")), 0U);
  const std::string policy =
      R"({"Version":"2012-10-17","Statement":[{"Effect":"Allow",)"
      R"("Principal":"*","Action":["s3:GetObject"],)"
      R"("Resource":["arn:aws:s3:::locks/page"]}]})";
  ASSERT_EQ(server.Call("PUT", "/locks?policy=", policy).status, 204);
  const RewritingProxy proxy(server.port(), [](std::string* unread) {
    const std::string request = std::exchange(*unread, "");
    return absl::StrContains(request, "/?list-type=2")
               ? "GET /locks/page HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
               : request;
  });
  const StoreClient client(server.Url(proxy.port()));
  const auto list_with = [&](const std::string& token) {
    server.Call("PUT", "/locks/page",
                "<ListBucketResult><IsTruncated>true</IsTruncated>" + token +
                    "</ListBucketResult>");
    return HeldLocks(client.locks(), "");
  };
  EXPECT_THAT(
      list_with(
          "<NextContinuationToken>YXBwL2xvY2tzL2E=</NextContinuationToken>"),
      ::testing::ElementsAre("b"));
  EXPECT_THAT(list_with(""), ::testing::ElementsAre(::testing::HasSubstr(
                                 "no new NextContinuationToken")));
}

TEST_F(S3Test, AWriteWithAKmsKeyIsSignedRightly) {
  StoreClient client(url + "&server_side_encryption=aws:kms&kms_key_id=key1");
  ASSERT_EQ(client.Set("key", 0, "value").status(), absl::OkStatus());
  EXPECT_EQ(client.Get("key").value().value, "value");
}

TEST_F(S3Test, AnOldLeaseIsTakenAtTheFirstTry) {
  ExpectTakeOverAtTheFirstTry(url);
}

TEST_F(S3Test, ALostReplyIsNoConflict) { ExpectALostReplyIsNoConflict(server); }

TEST_F(S3Test, ASilentConnectionIsReplaced) {
  ExpectASilentConnectionIsReplaced(server);
}

TEST_F(S3Test, LimitsAndFork) { ExpectLimitsAndFork(url); }

// Each stale write reaches the server, which answers 412 and hangs up.
TEST_F(S3Test, AStaleWriteFailsAlthoughTheValueIsTheSameAgain) {
  StoreClient stale(url);
  StoreClient other(url);
  ASSERT_TRUE(other.Set("key", 0, "a").ok());
  for (int round = 0; round < 30; ++round) {
    const uint64_t version = stale.Get("key").value().version;
    ASSERT_TRUE(
        other.Set("key", other.Set("key", version, "b").value(), "a").ok());
    EXPECT_TRUE(
        Says(stale.Set("key", version, "c").status(), Code::kAborted, {}));
  }
}

TEST_F(S3Test, AMistakeEndsTheWaitAndNamesTheWayOut) {
  const auto with = [&](const std::string& from, const std::string& to) {
    return ErrorOfWait(absl::StrReplaceAll(url, {{from, to}}), "5ec5e7");
  };
  EXPECT_TRUE(Says(with("@locks", "@lokcs"), Code::kNotFound,
                   {"lokcs", "NoSuchBucket"}));
  EXPECT_TRUE(Says(with("0001@", "0002@"), Code::kUnauthenticated,
                   {"SignatureDoesNotMatch"}));
  EXPECT_TRUE(
      Says(with("GK", "XX"), Code::kUnauthenticated, {"InvalidAccessKeyId"}));
  EXPECT_TRUE(
      Says(with("=http:", "=https:"), Code::kUnavailable, {"not speak TLS"}));
  server.Kill();
  EXPECT_TRUE(Says(ErrorOfWait(url), Code::kUnavailable, {"wait_for_server"}));
}

TEST_F(S3Test, TheManualsRightsSufficeAndAFileMayBeReplaced) {
  const std::string limited =
      absl::StrCat("s3://locks/app?endpoint=", server.Endpoint(),
                   "&credentials_file=", folder.Sub("credentials"));
  IssueCredentials(R"("s3:GetObject")");
  EXPECT_TRUE(
      Says(ErrorOfWait(limited), Code::kPermissionDenied, {"s3:PutObject"}));
  StoreClient client(limited);
  EXPECT_FALSE(client.Take("job").ok());
  IssueCredentials(R"("s3:GetObject","s3:PutObject")");
  EXPECT_GT(TokenOf(client.Take("job")), 0U);
}

TEST_F(S3Test, AnAccountThatOnlyReadsSeesThatALeaseHasEnded) {
  ASSERT_GT(TokenOf(StoreClient(url).Take("job", absl::Seconds(1))), 0U);
  IssueCredentials(R"("s3:GetObject")");
  const StoreClient reader(
      absl::StrCat("s3://locks/app?clock_skew=0&endpoint=", server.Endpoint(),
                   "&credentials_file=", folder.Sub("credentials")));
  Eventually(
      [&] { return !HolderOf(reader.locks(), "job").value().has_value(); });
}

TEST_F(S3Test, EachRequestCallsTheCredentialsFunction) {
  std::atomic<bool> fails{true};
  S3Options options;
  options.bucket = "locks";
  options.endpoint = server.Endpoint();
  options.credentials_function = [&]() -> absl::StatusOr<S3Credentials> {
    if (fails) return absl::UnavailableError("no role yet");
    return S3Credentials{S3Server::kKey, S3Server::kSecret};
  };
  const auto executor = ThreadExecutor::Create({1}).value();
  const auto locks = S3LockBackend::Open(options, executor.get()).value();
  const auto acquire = [&] {
    return Acquire(locks.get(), {"job", "lease", "host"}, absl::Minutes(1));
  };
  EXPECT_TRUE(Says(acquire().status(), Code::kUnavailable,
                   {"credentials_function: no role yet"}));
  fails = false;
  EXPECT_GT(TokenOf(acquire()), 0U);
}

TEST(S3TlsTest, TheCertificateIsVerified) {
  const S3Server server(S3Server::Product::kMinioWithTls);
  const std::string url = server.Url();
  EXPECT_GT(TokenOf(StoreClient(url).Take("other")), 0U);
  EXPECT_TRUE(Says(ErrorOfWait(url.substr(0, url.find("&ca="))),
                   Code::kUnavailable, {"certificate", "set ca"}));
}

TEST(S3ProbeTest, RefusesGarage) {
  const S3Server server(S3Server::Product::kGarage);
  EXPECT_TRUE(
      Says(ErrorOfWait(server.Url()), Code::kUnimplemented, {"ignores"}));
  EXPECT_EQ(server.Call("GET", "/locks/app/locks/job").status, 404);
}

TEST(S3ProbeTest, RefusesSeaweedFs409) {
  const S3Server server(S3Server::Product::kSeaweedFs);
  EXPECT_TRUE(
      Says(ErrorOfWait(server.Url()), Code::kUnimplemented, {"racing"}));
  EXPECT_EQ(server.Call("GET", "/locks/app/locks/job").status, 404);
}

}  // namespace
}  // namespace s3_store_test
}  // namespace trivet
