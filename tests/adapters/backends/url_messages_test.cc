// SPDX-License-Identifier: Apache-2.0
//
// Connection strings in the syntax of other clients.

#include <filesystem>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/stores.h"
#include "src/adapters/backends/url_options.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace url_messages_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string ErrorOf(const std::string& url) {
  return Locks::Open(url).status().ToString();
}

absl::Status RedisStatus(const char* url) {
  return internal::RedisOptionsOf(internal::ParseBackendUrl(url).value())
      .status();
}

TEST(UrlLimitTest, ALongUrlIsRefusedAtOnce) {
  const std::string url = "memory:?a=" + std::string(65536, '1');
  EXPECT_THAT(Locks::Open(url).status().ToString(),
              ::testing::HasSubstr("has 65546 bytes; the limit is 65536"));
}

TEST(UrlMessagesTest, ShowAnExampleAndNoPassword) {
  constexpr char kAzure[] = "rediss://:PASSWORD@HOST:PORT";
  constexpr char kPostgres[] = "postgres://USER:PASSWORD@HOST:PORT/DATABASE";
  constexpr char kOptions[] = "?NAME=VALUE&NAME=VALUE";
  for (const auto& [url, advice] :
       {std::pair<const char*, const char*>(
            "cache.test:6380,password=SECRET=,ssl=True", kAzure),
        {"rediss://cache.test:6380,password=SECRET=,ssl=True", kAzure},
        {"rediss+cluster://cache.test:1,password=a/SECRET=,ssl=True", kAzure},
        {"rediss://cache.test,Password=a@SECRET", kAzure},
        {"redis://cache.test/0&password=SECRET", kOptions},
        {"redis://cache.test/0#password=SECRET", kOptions},
        {"redis://cache.test?strict=true?password=SECRET", kOptions},
        {"redis://cache.test?strict=true;sentinel_password=SECRET", kOptions},
        {"sqlite:///file?strict=true?password=SECRET", kOptions},
        {"postgres://db.test/shop;Pwd=SECRET", kOptions},
        {"zk://zk.test/base password=SECRET", kOptions},
        {"redis://cache.test?password=a&SECRET=b", "%26"},
        {"redis://cache.test?password=a&SECRET=", "%26"},
        {"redis:///:SECRET@cache.test", "exactly two '/'"},
        {"jdbc:postgresql://db.test/shop?user=app&password=SECRET", kPostgres},
        {"jdbc:sqlite:SECRET.db", "sqlite:///PATH"},
        {"host=db.test password=SECRET", kPostgres},
        {"Server=db.test;Password=SECRET", kPostgres},
        {"zk1.test:2181,zk2.test:2181/SECRET", "zk://HOST:PORT,HOST:PORT/BASE"},
        {"10.0.0.1:2181/SECRET", "zk://HOST:PORT,HOST:PORT/BASE"}}) {
    EXPECT_THAT(ErrorOf(url),
                AllOf(HasSubstr(advice), Not(HasSubstr("SECRET"))))
        << url;
  }
}

TEST(UrlMessagesTest, APasswordInItsPlaceAndAnyFileNameAreAccepted) {
  for (const char* const url :
       {"redis://h?password=x", "redis://h?strict=true&sentinel_password=x",
        "redis://:password=x@h", "redis://:pass=@h",
        "sqlite:///a/password=b/c.db"}) {
    EXPECT_EQ(internal::ParseBackendUrl(url).status(), absl::OkStatus()) << url;
  }
}

TEST(UrlMessagesTest, OptionsOfOtherClientsMayAskForWhatTrivetDoes) {
  EXPECT_EQ(
      RedisStatus(
          "rediss://h?ssl_cert_reqs=required&ssl=True&ssl_check_hostname=true"
          "&skip_verify=false&verifyPeer=FULL&protocol=2&abortConnect=False"),
      absl::OkStatus());
  EXPECT_THAT(RedisStatus("rediss://h?ssl_cert_reqs=none").ToString(),
              HasSubstr("always verifies"));
  EXPECT_THAT(RedisStatus("redis://h?ssl=true").ToString(),
              HasSubstr("rediss has TLS"));
  EXPECT_FALSE(RedisStatus("redis://h?ssl_cert_reqs=required").ok());
  EXPECT_THAT(ErrorOf("zk://h?answer_timeout=1s"),
              HasSubstr("session_timeout"));
}

TEST(UrlMessagesTest, AStoreThatIsNotBuiltNamesItsPackageAndOption) {
  const absl::Status status =
      OpenVersionedStore("etcd://127.0.0.1?typo=1").status();
  EXPECT_THAT(status.ToString(),
              HasSubstr(internal::FindStore("etcd")->open_locks
                            ? "typo"
                            : "protobuf-compiler-grpc), and build trivet with "
                              "-DTRIVET_WITH_ETCD=ON"));
}

TEST(UrlMessagesTest, ALineEndOrAnOuterBlankIsRefusedByName) {
  const TempDir folder;
  const std::string file = "sqlite://" + folder.Sub("locks.db");
  for (const std::string& url :
       {file, std::string("etcd://127.0.0.1:1?prefix=SECRET")}) {
    for (const auto& [blank, advice] :
         {std::pair("\n", "line feed; remove it, or write %0A"),
          std::pair("\r\n", "carriage return; remove it, or write %0D"),
          std::pair("\nx", "line feed; remove it, or write %0A"),
          std::pair(" ", "space; remove it, or write %20"),
          std::pair("\t", "tab; remove it, or write %09"),
          std::pair("\xC2\xA0",
                    "no-break space; remove it, or write %C2%A0")}) {
      EXPECT_THAT(ErrorOf(url + blank),
                  AllOf(HasSubstr("INVALID_ARGUMENT"), HasSubstr(advice),
                        Not(HasSubstr("SECRET"))));
      EXPECT_THAT(OpenVersionedStore(url + blank).status().ToString(),
                  HasSubstr(advice));
    }
    EXPECT_THAT(ErrorOf(" " + url), HasSubstr("begins with a space"));
    EXPECT_THAT(ErrorOf("\xEF\xBB\xBF" + url), HasSubstr("byte-order mark"));
  }
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
  EXPECT_EQ(internal::ParseBackendUrl("sqlite:///my locks.db%0A").value().path,
            "/my locks.db\n");
}

#ifdef TRIVET_HAS_POSTGRES
TEST(UrlMessagesTest, ALibpqUrlWithALineEndIsRefusedButKeywordsAreNot) {
  EXPECT_THAT(PostgresLockBackend::Open({"postgres://127.0.0.1:1/shop\n"})
                  .status()
                  .ToString(),
              HasSubstr("connection ends with a line feed"));
  EXPECT_TRUE(PostgresLockBackend::Open({"host=127.0.0.1\nport=1\n"}).ok());
}
#endif

}  // namespace
}  // namespace url_messages_test
}  // namespace trivet
