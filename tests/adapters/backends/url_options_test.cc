// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/backends/url_options.h"

#include <fstream>
#include <map>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/backends/backend_url.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace url_options_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

StoreUrl Url(const char* text) {
  return internal::ParseBackendUrl(text).value();
}

std::string ErrorOf(const std::string& url) {
  return Locks::Open(url).status().ToString();
}

TEST(UrlOptionsTest, SentinelAndCluster) {
  auto options =
      internal::RedisOptionsOf(Url("rediss+sentinel://me:pw@a,[::1]:7/main/"
                                   "2?sentinel_password=x&ca=/ca"))
          .value();
  EXPECT_THAT(options.sentinels, ElementsAre("a:26379", "[::1]:7"));
  EXPECT_EQ(options.master_name, "main");
  EXPECT_EQ(options.database, 2);
  EXPECT_EQ(options.password + options.sentinel_password + options.ca_file,
            "pwx/ca");
  EXPECT_TRUE(options.tls);
  options = internal::RedisOptionsOf(Url("redis+cluster://a,b:1")).value();
  EXPECT_THAT(options.cluster_nodes, ElementsAre("a:6379", "b:1"));
  EXPECT_FALSE(options.tls);
}

TEST(UrlOptionsTest, AnswerTimeout) {
  const StoreUrl url = Url("x://h?answer_timeout=1500ms");
  const absl::Duration expected = absl::Milliseconds(1500);
  EXPECT_EQ(internal::RedisOptionsOf(url).value().answer_timeout, expected);
  EXPECT_EQ(internal::EtcdOptionsOf(url).value().answer_timeout, expected);
  const auto none = [](const std::string&) { return false; };
  EXPECT_EQ(internal::PostgresOptionsOf(url, none).value().answer_timeout,
            expected);
  EXPECT_THAT(ErrorOf("redis://h?answer_timeout=2"), HasSubstr("add a unit"));
}

TEST(UrlOptionsTest, EtcdEndpoints) {
  const auto options = internal::EtcdOptionsOf(
                           Url("https://a:1/,https://b:2,https://c?prefix=/x"))
                           .value();
  EXPECT_THAT(options.endpoints, ElementsAre("a:1", "b:2", "c:2379"));
  EXPECT_TRUE(options.tls);
  EXPECT_EQ(options.prefix, "/x");
}

TEST(UrlOptionsTest, EtcdAndZooKeeperHaveAPlainLayout) {
  EXPECT_EQ(
      internal::EtcdOptionsOf(Url("etcd://h?layout=plain")).value().layout,
      EtcdLayout::kPlain);
  EXPECT_EQ(
      internal::ZooKeeperOptionsOf(Url("zk://h?layout=plain")).value().layout,
      ZooKeeperLayout::kPlain);
}

TEST(UrlOptionsTest, PostgresGetsEverythingButTheSchema) {
  const auto options =
      internal::PostgresOptionsOf(
          Url("postgres://me:a@'b@h,[::1]:2,%2Frun/"
              "db?schema=s&options=-c%20x%3D1"),
          [](const std::string& word) { return word == "options"; })
          .value();
  EXPECT_EQ(options.connection,
            R"(host='h,::1,/run' port=',2,' user='me' password='a@\'b' )"
            "dbname='db' options='-c x=1' ");
  EXPECT_EQ(options.schema, "s");
}

TEST(UrlOptionsTest, PostgresVerifiesTheCertificateForSslTrue) {
  const auto connection = [](const char* url) {
    return internal::PostgresOptionsOf(
               Url(url),
               [](const std::string& word) { return word == "sslmode"; })
        .value()
        .connection;
  };
  EXPECT_EQ(connection("postgres://h?ssl=true"),
            "host='h' sslmode='verify-full' ");
  // libpq takes the last value.
  EXPECT_EQ(connection("postgres://h?sslmode=require&ssl=true"),
            "host='h' sslmode='verify-full' sslmode='require' ");
}

TEST(UrlOptionsTest, ErrorsShowTheWayOut) {
  EXPECT_THAT(ErrorOf("redis+sentinel://127.0.0.1"), HasSubstr("/MASTER"));
  EXPECT_THAT(ErrorOf("redis://127.0.0.1,127.0.0.2"),
              HasSubstr("redis+cluster"));
  EXPECT_THAT(ErrorOf("zk://127.0.0.1?ca=/ca"), HasSubstr("zks"));
  EXPECT_THAT(ErrorOf("https://me:s3cret@127.0.0.1:1,http://127.0.0.2:1"),
              AllOf(HasSubstr("mixes schemes"), Not(HasSubstr("s3cret"))));
}

#ifdef TRIVET_HAS_ZOOKEEPER  // It connects only at the first request.
TEST(UrlOptionsTest, AnUnusablePasswordFileIsNamed) {
  const TempDir folder;
  const std::string file = folder.Sub("password");
  const std::string url = "zk://me@127.0.0.1?password_file=";
  EXPECT_THAT(ErrorOf(url + file),
              AllOf(HasSubstr(file), HasSubstr("No such file")));
  EXPECT_THAT(ErrorOf(url + folder.path()), HasSubstr("not a regular file"));
  const std::map<std::string, std::string> causes = {
      {"\n", "one line"},
      {"me\ns3cret\n", "one line"},
      {std::string("\xFF\xFEp\0w\0", 6), "UTF-16"},
      {std::string("-----\n\0-----BEGIN", 17), "MySQL's own ca.pem"},
      {std::string(5 << 20, 'x'), "4 MiB"}};
  for (const auto& [text, cause] : causes) {
    std::ofstream(file) << text;
    EXPECT_THAT(ErrorOf(url + file),
                AllOf(HasSubstr(cause), Not(HasSubstr("s3cret"))));
  }
}

TEST(UrlOptionsTest, TlsSendsTheHostNameAndNoPlainText) {
  Awaiter<std::string> hello;
  const NonsenseServer server(
      0,
      [&](auto*, int, std::string_view bytes) {
        hello.Done()(std::string(bytes));
        return "HTTP/1.1 400 Bad Request\r\n\r\n";
      },
      /*hangs_up=*/false);
  const auto locks =
      Locks::Open("zks://me:s3cret@127.0.0.1:" + std::to_string(server.port()) +
                  "?server_name=zk.test");
#ifdef TRIVET_HAS_OPENSSL
  EXPECT_THAT(locks.value()->Lock("job", absl::Hours(1)).status().ToString(),
              HasSubstr("does not serve TLS"));
  EXPECT_THAT(hello.Wait(),
              AllOf(HasSubstr("zk.test"), Not(HasSubstr("s3cret"))));
#else
  EXPECT_THAT(locks.status().ToString(), HasSubstr("built without TLS"));
#endif
}
#endif

}  // namespace
}  // namespace url_options_test
}  // namespace trivet
