// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/backends/open_lock_backend.h"

#include <filesystem>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/backends/backend_url.h"
#include "tests/support/manual_executor.h"
#include "tests/support/temp_dir.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace {

using internal::ParseBackendUrl;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Pair;

StoreUrl Parsed(const std::string& text) {
  const absl::StatusOr<StoreUrl> url = ParseBackendUrl(text);
  EXPECT_TRUE(url.ok()) << text << ": " << url.status();
  return url.ok() ? *url : StoreUrl();
}

TEST(BackendUrlTest, HasParts) {
  const StoreUrl url =
      Parsed("Redis://me:pa%3Ass%40@redis.internal:6380/2?layout=plain&x=%26");
  EXPECT_EQ(url.scheme, "redis");
  EXPECT_EQ(url.user, "me");
  EXPECT_EQ(url.password, "pa:ss@");
  EXPECT_EQ(url.host, "redis.internal");
  EXPECT_EQ(url.port, "6380");
  EXPECT_EQ(url.path, "/2");
  EXPECT_THAT(url.options,
              ElementsAre(Pair("layout", "plain"), Pair("x", "&")));
}

TEST(BackendUrlTest, PartsMayBeMissing) {
  StoreUrl url = Parsed("redis://h");
  EXPECT_EQ(url.host, "h");
  EXPECT_EQ(url.port + url.path + url.user + url.password, "");
  url = Parsed("sqlite:///var/lib/my%20locks.db");
  EXPECT_EQ(url.host, "");
  EXPECT_EQ(url.path, "/var/lib/my locks.db");
  url = Parsed("memory:");
  EXPECT_EQ(url.scheme, "memory");
  EXPECT_THAT(url.options, IsEmpty());
  url = Parsed("redis://:secret@[::1]:1");
  EXPECT_EQ(url.password, "secret");
  EXPECT_EQ(url.host, "::1");
  EXPECT_EQ(url.port, "1");
  url = Parsed("redis://[::1]");
  EXPECT_EQ(url.host, "::1");
  EXPECT_EQ(url.port, "");
}

TEST(BackendUrlTest, WhatIsNoUrlIsRefused) {
  for (const char* const text :
       {"", "x", ":", "//h", "redis://%", "redis://h/%4", "redis://%zz@h",
        "redis://[::1", "redis://[::1]x", "redis://h?a", "redis://h?a=1&a=2",
        "redis://h?a=%", "redis://h?a=", "redis://::1", "postgres:shop",
        "sqlite:locks.db"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseBackendUrl(text).status()))
        << text;
  }
}

// Where it has bytes that end it, or the URL is misspelt.
TEST(BackendUrlTest, NoErrorShowsAPartOfAPassword) {
  for (const char* const text :
       {"redis://me:geheim/x@h", "redis://me:1/geheim@h", "redis:me:geheim@h",
        "redis//geheim@h:1", "redis//me:geheim@h", "zk://me:geheim/x@h",
        "postgres://me:1/geheim@h/db", "redis://me:ge?heim=1@h",
        "redis://me:geheim", "redis://me:geheim]", "redis://[::1]:1:geheim",
        "etcd://:geheim", "zk://a:1,b:geheim"}) {
    const absl::Status error = ParseBackendUrl(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << text;
    EXPECT_THAT(std::string(error.message()), Not(HasSubstr("heim"))) << text;
  }
}

class OpenLockBackendTest : public ::testing::Test {
 protected:
  absl::Status Error(const std::string& url) {
    return OpenLockBackend(url, &executor_).status();
  }
  ManualExecutor executor_;
};

TEST_F(OpenLockBackendTest, WhatTheStoreHasNotIsRefused) {
  for (const char* const url :
       {"zookeeper", "floppy://a", "sqlite://", "sqlite://h/x", "memory:/x",
        "sqlite:///x?layout=plain", "redis://h?database=1", "memory:?a=b"}) {
    const absl::Status error = Error(url);
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << url << ": " << error;
    EXPECT_THAT(std::string(error.message()), HasSubstr("URL")) << url;
  }
}

TEST_F(OpenLockBackendTest, Memory) { EXPECT_TRUE(Error("memory:").ok()); }

#ifdef TRIVET_HAS_SQLITE
TEST_F(OpenLockBackendTest, Sqlite) {
  const TempDir folder;
  EXPECT_TRUE(Error("sqlite://" + folder.Sub("a%20file")).ok());
  EXPECT_TRUE(std::filesystem::exists(folder.Sub("a file")));
  EXPECT_FALSE(Error("sqlite://" + folder.Sub("nowhere/file")).ok());
}
#endif

#ifdef TRIVET_HAS_REDIS
TEST_F(OpenLockBackendTest, Redis) {
  for (const char* const url :
       {"redis://h", "redis://me:secret@h:1/2?layout=plain",
        "redis://h?layout=trivet", "redis://[::1]:1",
        "redis+unix:///s?database=3&layout=plain"}) {
    EXPECT_TRUE(Error(url).ok()) << url;
  }
  for (const char* const url :
       {"redis://", "redis://a,b:1", "redis://h:x", "redis://h:0",
        "redis://h:65536", "redis://h/x", "redis://h/-1", "redis://h?layout=",
        "redis+unix://", "redis://secret@h", "redis://h?layout=secret",
        "redis+unix:///s?database=x", "redis://me:secret@h:x"}) {
    const absl::Status error = Error(url);
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << url << ": " << error;
  }
  EXPECT_THAT(std::string(Error("redis://me:geheim@h:x").message()),
              Not(HasSubstr("geheim")));
}
#endif

#ifdef TRIVET_HAS_ETCD
TEST_F(OpenLockBackendTest, Etcd) {
  for (const char* const url :
       {"etcd://h", "etcd://h:1", "etcd://a,b:1,c:2/?prefix=%2Fjobs%2F",
        "etcd://me:geheim@[::1],[::2]:1", "etcds://h", "etcds://h:1,i:2"}) {
    EXPECT_TRUE(Error(url).ok()) << url << Error(url);
  }
  for (const char* const url :
       {"etcd://", "etcd://h:x", "etcd://a:1,,b", "etcd://h/locks",
        "etcd://geheim@h", "etcd://h?ca=geheim", "etcds://h?ca=nowhere",
        "etcds://h?cert=geheim", "etcd://h?database=1",
        "etcd://me:geheim@h:x"}) {
    const absl::Status error = Error(url);
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << url << ": " << error;
    EXPECT_THAT(std::string(error.message()), Not(HasSubstr("geheim")));
  }
}
#endif

#ifdef TRIVET_HAS_POSTGRES
TEST_F(OpenLockBackendTest, Postgres) {
  for (const char* const url :
       {"postgres://h/db", "postgresql://me:se%27c%5Cret@h:1/d%27b?schema=a",
        "postgres:///db?host=/run&sslmode=disable",
        "postgres://[::1]/db?sslrootcert=/file", "postgres://h/my%40db"}) {
    EXPECT_TRUE(Error(url).ok()) << url << ": " << Error(url);
  }
  for (const char* const url :
       {"postgres://h:x/db",
        "postgres://h/db?schema=", "postgres://h/db?schema=a%20b",
        "postgres://h/db?layout=plain", "postgres://me:geheim@h:geheim/db",
        "postgres://me:1/geheim@h/db", "postgres://h?connect_timeout=5s",
        "postgres://h?sslmode%3Ddisable%20user=x"}) {
    const absl::Status error = Error(url);
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << url << ": " << error;
    EXPECT_THAT(std::string(error.message()), Not(HasSubstr("geheim")));
  }
}
#endif

#ifdef TRIVET_HAS_ZOOKEEPER
TEST_F(OpenLockBackendTest, ZooKeeper) {
  for (const char* const url :
       {"zk://h", "zk://h:1", "zk://h/", "zk://g:1,h:2,i/my/locks",
        "zk://g,h:1", "zk://[::1]", "zk://[::1]:1", "zk://[::1]:1,h,[::2]:2",
        "zk://me:secret@h?session_timeout=1m"}) {
    EXPECT_TRUE(Error(url).ok()) << url << ": " << Error(url);
  }
  for (const char* const url :
       {"zk://", "zk://h:x", "zk://h:0", "zk://g:1,", "zk://g,h:65536",
        "zk://h//a", "zk://h/zookeeper", "zk://secret@h", "zk://h?layout=other",
        "zk://h?session_timeout=x", "zk://h?session_timeout=2h"}) {
    const absl::Status error = Error(url);
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << url << ": " << error;
  }
  EXPECT_THAT(std::string(Error("zk://me:geheim@h:x").message()),
              Not(HasSubstr("geheim")));
}
#endif

}  // namespace
}  // namespace trivet
