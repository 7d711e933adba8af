// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/redis/redis_fence.h"

#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/redis_server.h"
#include "tests/support/lease_calls.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace redis_fence_test {
namespace {

using ::testing::StartsWith;

// That of the header, which also keeps what came before.
const std::string& Script() {
  static const auto& script =
      *new std::string(absl::StrCat(std::string(RedisFenceLua()), R"lua(
    local refused = trivet_admit(KEYS[1], ARGV[1], ARGV[2])
    if refused then return refused end
    redis.call('SET', KEYS[2], ARGV[3])
    redis.call('RPUSH', KEYS[2] .. ':all', ARGV[2])
    return redis.status_reply('OK'))lua"));
  return script;
}

class RedisFenceTest : public ::testing::Test {
 protected:
  std::string Write(const std::string& generation, const std::string& token,
                    const std::string& text) {
    return other_.Run({"EVAL", Script(), "2", "report:fence", "report",
                       generation, token, text});
  }
  std::string Write(FencingToken token, const std::string& text) {
    return Write(absl::StrCat(token.generation), absl::StrCat(token.value),
                 text);
  }

  RedisServer server_;
  Connection other_{server_.port()};
};

TEST_F(RedisFenceTest, AStaleWriterWritesNothing) {
  EXPECT_EQ(Write({7, 33}, "a"), "OK");
  EXPECT_EQ(Write({7, 34}, "b"), "OK");
  EXPECT_EQ(Write({7, 33}, "late"), "STALE token 33, after 34");
  EXPECT_EQ(Write({7, 34}, "c"), "OK");
  EXPECT_EQ(other_.Run({"GET", "report"}), "c");
}

// On numbers that are alike to 53 bits, or as text.
TEST_F(RedisFenceTest, AgreesWithTheGate) {
  const uint64_t values[] = {1,
                             2,
                             9,
                             10,
                             9'999'999'999,
                             10'000'000'000,
                             (uint64_t{1} << 53),
                             (uint64_t{1} << 53) + 1,
                             UINT64_MAX - 1,
                             UINT64_MAX};
  for (const uint64_t generation : {uint64_t{0}, uint64_t{5}, UINT64_MAX}) {
    for (const uint64_t highest : values) {
      for (const uint64_t next : values) {
        for (const uint64_t other : {generation, generation - 1}) {
          other_.Run({"DEL", "report:fence"});
          ASSERT_EQ(Write({generation, highest}, "a"), "OK");
          const FencingToken token{other, next};
          const absl::Status expected =
              CheckFence(FencingToken{generation, highest}, token);
          const std::string said = Write(token, "b");
          EXPECT_EQ(said == "OK", expected.ok()) << said;
          EXPECT_EQ(absl::StartsWith(said, "STALE"),
                    absl::IsFailedPrecondition(expected));
          EXPECT_EQ(absl::StartsWith(said, "GENERATION"),
                    absl::IsAborted(expected));
          EXPECT_EQ(other_.Run({"HGET", "report:fence", "token"}),
                    absl::StrCat(expected.ok() ? next : highest));
        }
      }
    }
  }
}

TEST_F(RedisFenceTest, WhatIsNoTokenIsRefused) {
  for (const char* const number :
       {"", "-1", "+1", "01", "1.0", "1e3", " 1", "1 ", "x", "0x1", "nan",
        "18446744073709551616", "99999999999999999999",
        "100000000000000000000"}) {
    EXPECT_THAT(Write("7", number, "a"), StartsWith("INVALID")) << number;
    EXPECT_THAT(Write(number, "7", "a"), StartsWith("INVALID")) << number;
  }
  EXPECT_THAT(Write("7", "0", "a"), StartsWith("INVALID"));
  EXPECT_EQ(other_.Run({"EXISTS", "report", "report:fence"}), "0");
}

TEST_F(RedisFenceTest, ADamagedFenceIsLeftAsItIs) {
  const std::vector<std::vector<std::string>> damages = {
      {"HSET", "report:fence", "generation", "7"},
      {"HSET", "report:fence", "token", "7"},
      {"HSET", "report:fence", "generation", "7", "token", "x"},
      {"HSET", "report:fence", "generation", "", "token", "1"}};
  for (const std::vector<std::string>& damage : damages) {
    other_.Run({"DEL", "report:fence"});
    other_.Run(damage);
    EXPECT_THAT(Write({7, 8}, "a"), StartsWith("DAMAGED"));
  }
  other_.Run({"DEL", "report:fence"});
  other_.Run({"SET", "report:fence", "7"});
  EXPECT_THAT(Write({7, 8}, "a"), StartsWith("WRONGTYPE"));
  EXPECT_EQ(other_.Run({"EXISTS", "report"}), "0");
}

// Each holds the lock once and then writes on, whether it still holds it or
// not: what is written stands in the order of the tokens.
TEST_F(RedisFenceTest, AmongManyWhoHaveLostTheirLeasesOrderHolds) {
  const auto backend = Open(At(server_));
  std::vector<std::thread> writers;
  for (int i = 0; i < 8; ++i) {
    writers.emplace_back([&, i] {
      Connection own(server_.port());
      const LeaseKey key = {"report", absl::StrCat("lease ", i), ""};
      Granted granted = Acquire(backend.get(), key, absl::Seconds(30));
      while (TokenOf(granted) == 0) {
        granted = Acquire(backend.get(), key, absl::Seconds(30));
      }
      EXPECT_TRUE(*Release(backend.get(), key));
      for (int n = 0; n < 100; ++n) {
        own.Run({"EVAL", Script(), "2", "report:fence", "report",
                 absl::StrCat((*granted)->token.generation),
                 absl::StrCat((*granted)->token.value), "text"});
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  const int written = std::stoi(other_.Run({"LLEN", "report:all"}));
  ASSERT_GE(written, 100);
  uint64_t last = 0;
  for (int i = 0; i < written; ++i) {
    const uint64_t token =
        std::stoull(other_.Run({"LINDEX", "report:all", std::to_string(i)}));
    EXPECT_GE(token, last);
    last = token;
  }
}

}  // namespace
}  // namespace redis_fence_test
}  // namespace trivet
