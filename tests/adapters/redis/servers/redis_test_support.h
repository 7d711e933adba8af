// SPDX-License-Identifier: Apache-2.0
//
// What the tests of the Redis adapter share.

#ifndef TRIVET_TESTS_ADAPTERS_REDIS_SERVERS_REDIS_TEST_SUPPORT_H_
#define TRIVET_TESTS_ADAPTERS_REDIS_SERVERS_REDIS_TEST_SUPPORT_H_

#include <hiredis/hiredis.h>

#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "src/adapters/redis/redis_reply.h"
#include "tests/servers/redis_server.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"

namespace trivet {

// Another client, which waits for its answers.
class Connection {
 public:
  explicit Connection(int port)
      : context_(redisConnect("127.0.0.1", port), redisFree) {
    EXPECT_EQ(context_->err, 0) << context_->errstr;
  }

  // As redis-cli would show it, roughly.
  std::string Run(const std::vector<std::string>& words) {
    std::vector<const char*> argv;
    std::vector<size_t> sizes;
    for (const std::string& word : words) {
      argv.push_back(word.data());
      sizes.push_back(word.size());
    }
    const internal::RedisReply reply(static_cast<redisReply*>(
        redisCommandArgv(context_.get(), static_cast<int>(argv.size()),
                         argv.data(), sizes.data())));
    if (reply == nullptr) return "gone";
    if (reply->type == REDIS_REPLY_INTEGER) {
      return std::to_string(reply->integer);
    }
    return reply->str == nullptr
               ? "nil"
               : std::string(reply->str, static_cast<size_t>(reply->len));
  }

 private:
  const std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
};

inline std::unique_ptr<RedisLockBackend> Open(RedisOptions options) {
  auto backend = RedisLockBackend::Open(std::move(options));
  EXPECT_TRUE(backend.ok()) << backend.status();
  return *std::move(backend);
}

// The rights that the manual gives trivet's user.
inline constexpr char kRedisAcl[] =
    "+evalsha +eval +info +ping +subscribe +unsubscribe +publish +get +set "
    "+del +pttl +pexpire +hmget +hset +time +wait ~trivet:* &trivet:*";

// Runs the manual's script that removes the permanent fences of free locks.
inline void SweepAsInTheManual(int port) {
  std::ifstream page("src/manual/stores/redis.md");
  std::string line;
  while (std::getline(page, line) && line != "```lua") {
  }
  std::string script;
  std::getline(page, script, '`');
  EXPECT_EQ(Connection(port).Run({"EVAL", script, "0", "0"}), "0");
}

inline RedisOptions At(const RedisServer& server) {
  RedisOptions options;
  options.port = server.port();
  return options;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_REDIS_SERVERS_REDIS_TEST_SUPPORT_H_
