// SPDX-License-Identifier: Apache-2.0
//
// RedisLockBackend and somebody who talks like Redis, but says anything:
// whatever that is, each question is answered, and nobody crashes or hangs.

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "tests/support/lease_calls.h"
#include "tests/support/nonsense_server.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"

namespace trivet {
namespace {

using ::testing::HasSubstr;

// Redis, "Redis serialization protocol specification".
std::string Text(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

std::string Array(const std::vector<std::string>& elements) {
  std::string text = "*" + std::to_string(elements.size()) + "\r\n";
  for (const std::string& element : elements) text += element;
  return text;
}

const std::vector<std::string>& Words() {
  static const auto& words = *new std::vector<std::string>{
      Array({":1\r\n", Text("8"), Text("77")}),
      Array({":1\r\n", Text("0"), Text("77")}),
      Array({":1\r\n", Text("8"), "$-1\r\n"}),
      Array({":1\r\n", Text("8")}),
      Array({":1\r\n"}),
      Array({":0\r\n", ":9223372036854775807\r\n"}),
      Array({":0\r\n", ":-1\r\n"}),
      Array({":0\r\n"}),
      Array({":2\r\n"}),
      Array({"*0\r\n", "*-1\r\n"}),
      Array({Text("subscribe"), Text("trivet:released:job"), ":1\r\n"}),
      Array({Text("message"), Text("trivet:released:job"), Text("")}),
      Array({Text("message")}),
      Array({}),
      Text(""),
      "$-1\r\n",
      ":1\r\n",
      "+PONG\r\n",
      "-\r\n",
      "-NOSCRIPT No matching script.\r\n",
      "-NOPERM this user has no permissions\r\n",
      "-READONLY You can't write against a read only replica.\r\n",
      "-DAMAGED the fence holds no token\r\n",
      "$9223372036854775807\r\nx",
      "*2147483647\r\n:1\r\n",
      "*9\r\n:1\r\n",
      "HTTP/1.1 400 Bad Request\r\n\r\n",
  };
  return words;
}

// To what it has heard the `heard`-th time, from 0 on.
std::string Say(internal::SplitMix64* random, int heard) {
  if (heard == 0 && random->Next() % 8 != 0) {
    return Text("# Server\r\nrun_id:5f0c\r\n");
  }
  std::string said;
  for (uint64_t i = random->Next() % 4; i > 0; --i) {
    said += Words()[random->Next() % Words().size()];
  }
  return said;
}

TEST(RedisNonsenseTest, AHostedServiceNeedsNoRunId) {
  const auto try_at = [](const std::string& info) {
    const NonsenseServer server(
        0,
        [&](internal::SplitMix64*, int heard, std::string_view) {
          return heard == 0 ? Text(info) : Words()[0];
        },
        /*hangs_up=*/false);
    RedisOptions options;
    options.port = server.port();
    return Acquire(RedisLockBackend::Open(options)->get(), {"job", "a", ""},
                   absl::Seconds(1));
  };
  EXPECT_EQ(TokenOf(try_at("# Server\r\nredis_version:7.1\r\n")), 8U);
  EXPECT_THAT(try_at("# Server\r\n").status().ToString(),
              HasSubstr("no redis_version or run_id"));
}

TEST(RedisNonsenseTest, EachQuestionIsAnswered) {
  const uint64_t seed = internal::RandomSeed();
  std::fprintf(stderr, "seed %llu\n", static_cast<unsigned long long>(seed));
  const NonsenseServer server(
      seed, [](internal::SplitMix64* random, int heard, std::string_view) {
        return Say(random, heard);
      });
  RedisOptions options;
  options.port = server.port();
  options.answer_timeout = absl::Milliseconds(20);
  EXPECT_GT(
      CountFailures(500, [&] { return *RedisLockBackend::Open(options); }),
      500);
}

// Though its parts are short and were taken out of the buffer long ago.
TEST(RedisNonsenseTest, AnAnswerThatIsTooLongIsRefused) {
  std::string answer = ":7\r\n";
  for (int depth = 0; depth < 3; ++depth) {
    answer = Array(std::vector<std::string>(64, answer));
  }
  internal::RedisReader reader;
  absl::Status status;
  for (size_t i = 0; i < answer.size() && status.ok(); i += 4096) {
    ASSERT_EQ(*reader.Next(), nullptr);
    status = reader.Feed(std::string_view(answer).substr(i, 4096));
  }
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(status.message()), HasSubstr("more than 1048576"));
}

TEST(RedisNonsenseTest, ADeeplyNestedReplyIsRefused) {
  std::string answer;
  for (int depth = 0; depth < 262'000; ++depth) answer += "*1\r\n";
  internal::RedisReader reader;
  ASSERT_TRUE(reader.Feed(answer + ":1\r\n").ok());
  EXPECT_FALSE(reader.Next().ok());
}

TEST(RedisNonsenseTest, ManyAnswersMayBeLongTogether) {
  internal::RedisReader reader;
  const std::string half = Text(std::string(size_t{1} << 19, 'x'));
  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(reader.Feed(half).ok());
    ASSERT_NE(*reader.Next(), nullptr);
  }
}

// Acquires on a server with this INFO, which answers scripts with `reply`.
absl::Status ErrorOn(const std::string& info, const std::string& reply) {
  const NonsenseServer server(
      0,
      [&](internal::SplitMix64*, int heard, std::string_view) {
        return heard == 0 ? Text("\nrun_id:7\n" + info) : reply;
      },
      /*hangs_up=*/false);
  RedisOptions options;
  options.port = server.port();
  return Acquire(RedisLockBackend::Open(options)->get(), {"job", "s3cret", ""},
                 absl::Seconds(1))
      .status();
}

TEST(RedisErrorsTest, AVersionBefore7IsNamed) {
  const absl::Status status = ErrorOn("redis_version:6.2.14", "");
  EXPECT_TRUE(absl::IsUnimplemented(status));
  EXPECT_THAT(status.ToString(), HasSubstr("\"6.2.14\" is too old"));
}

TEST(RedisErrorsTest, TheAclErrorOfRedis72IsPermanentAndHidesTheLeaseId) {
  EXPECT_EQ(
      ErrorOn("redis_version:10.0.0", "-ERR ACL failure in script: s3cret\r\n"),
      absl::PermissionDeniedError("Redis: ERR ACL failure in script: ..."));
}

TEST(RedisErrorsTest, PassingCausesAreRetried) {
  for (const std::string reply :
       {"BUSY Valkey is busy running a module command.",
        "CLUSTERDOWN Hash slot not served",
        "ERR Script attempted to access a non local key in a cluster node",
        "ERR Script attempted to execute a command while the cluster is down",
        "ERR Script killed by user with SCRIPT KILL...",
        "ERR WAIT cannot be used with replica instances.",
        "ERR max number of clients + cluster connections reached",
        "LOADING Redis is loading the dataset in memory",
        "MASTERDOWN Link with MASTER is down",
        "MISCONF Errors writing to the AOF file: No space left on device",
        "NOREPLICAS Not enough good replicas to write.",
        "NOSCRIPT No matching script.",
        "READONLY Can not run script with write flag on readonly replica",
        "TRYAGAIN Multiple keys request during rehashing of slot",
        "UNBLOCKED force unblock from blocking operation"}) {
    const absl::Status status = ErrorOn("", "-" + reply + "\r\n");
    EXPECT_TRUE(absl::IsUnavailable(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr(reply));
  }
}

TEST(RedisErrorsTest, LastingCausesEndTheWait) {
  for (const std::string reply :
       {"CROSSSLOT Keys in request", "DENIED Running in protected mode",
        "ERR Could not find scripting engine",
        "ERR SELECT is not allowed in cluster mode",
        "ERR Unknown command called from script", "ERR unknown subcommand",
        "NOPERM No permissions to access a key"}) {
    const absl::Status status = ErrorOn("", "-" + reply + "\r\n");
    EXPECT_TRUE(internal::IsPermanent(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr(reply));
  }
}

}  // namespace
}  // namespace trivet
