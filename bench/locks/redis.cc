// SPDX-License-Identifier: Apache-2.0

#include <hiredis/hiredis.h>

#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "bench/locks/client_threads.h"
#include "bench/locks/contest.h"
#include "bench/locks/stores.h"
#include "src/adapters/redis/redis_scripts.h"
#include "tests/servers/redis_server.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace bench {
namespace {

// What its documentation says on locks, and nearly every client does.
constexpr char kCompareAndDelete[] =
    "if redis.call('get', KEYS[1]) == ARGV[1] then "
    "return redis.call('del', KEYS[1]) else return 0 end";

using Words = std::vector<std::string>;

// A connection that writes all commands of those in flight, and then reads
// their answers.
class Hiredis {
 public:
  explicit Hiredis(int port)
      : context_(redisConnect("127.0.0.1", port), redisFree) {}

  std::string Load(std::string_view script) {
    Append({"SCRIPT", "LOAD", std::string(script)});
    return Answer();
  }

  void Ask(const Words& words) {
    Append(words);
    int done = 0;
    while (done == 0) redisBufferWrite(context_.get(), &done);
  }

  // `acquire` and `release` make a command for a lock.
  template <typename Acquire, typename Release>
  Contest::Side AcquireAndRelease(Acquire acquire, Release release) {
    return [this, acquire, release](int in_flight, int times) {
      return TimeOf([&] {
        for (int done = 0; done < times; done += in_flight) {
          for (int i = 0; i < in_flight; ++i) Append(acquire(LockName(i)));
          for (int i = 0; i < in_flight; ++i) Answer();
          for (int i = 0; i < in_flight; ++i) Append(release(LockName(i)));
          for (int i = 0; i < in_flight; ++i) Answer();
        }
      });
    };
  }

  // Which says that it was done; or what was published.
  std::string Answer();

 private:
  void Append(const Words& words) {
    std::vector<const char*> argv;
    std::vector<size_t> sizes;
    for (const std::string& word : words) {
      argv.push_back(word.data());
      sizes.push_back(word.size());
    }
    redisAppendCommandArgv(context_.get(), static_cast<int>(argv.size()),
                           argv.data(), sizes.data());
  }

  const std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
};

std::string Hiredis::Answer() {
  void* answer = nullptr;
  redisGetReply(context_.get(), &answer);
  const std::unique_ptr<redisReply, void (*)(void*)> reply(
      static_cast<redisReply*>(answer), freeReplyObject);
  if (reply == nullptr || reply->type == REDIS_REPLY_ERROR ||
      reply->type == REDIS_REPLY_NIL ||
      (reply->type == REDIS_REPLY_INTEGER && reply->integer != 1) ||
      (reply->type == REDIS_REPLY_ARRAY &&
       reply->element[0]->type == REDIS_REPLY_INTEGER &&
       reply->element[0]->integer != 1)) {
    std::cerr << "cannot measure: Redis refuses something\n";
    std::exit(1);
  }
  return reply->str == nullptr ? "" : reply->str;
}

struct Redis {
  struct Connection {
    std::string lock;
    std::unique_ptr<Hiredis> raw;
  };

  RedisServer server;
  std::unique_ptr<LockBackend> backend;
  std::unique_ptr<LockBackend> other;
  std::unique_ptr<Locks> locks;
  std::vector<std::string> lock_of_thread;
  std::vector<Connection> connections;
  Hiredis raw{server.port()};
  Hiredis raw_waiter{server.port()};
  Hiredis raw_listener{server.port()};
};

// Without tokens.
Contest::Side WithSet(Hiredis* raw) {
  return raw->AcquireAndRelease(
      [](const std::string& lock) -> Words {
        return {"SET", lock, "me", "NX", "PX", "60000"};
      },
      [script =
           raw->Load(kCompareAndDelete)](const std::string& lock) -> Words {
        return {"EVALSHA", script, "1", lock, "me"};
      });
}

// The same, where each lock in flight has a thread and a connection of its own.
Contest::Side WithSetOnThreads(Redis* redis) {
  for (int i = 0; i < 32; ++i) {
    redis->connections.push_back(
        {LockName(i), std::make_unique<Hiredis>(redis->server.port())});
  }
  return Threads(&redis->connections,
                 [script = redis->raw.Load(kCompareAndDelete)](
                     const Redis::Connection& own) {
                   own.raw->Ask({"SET", own.lock, "me", "NX", "PX", "60000"});
                   own.raw->Answer();
                   own.raw->Ask({"EVALSHA", script, "1", own.lock, "me"});
                   own.raw->Answer();
                 });
}

// Each call in flight has a thread and a lock of its own.
Contest::Side WithRunLocked(Redis* redis) {
  for (int i = 0; i < 32; ++i) redis->lock_of_thread.push_back(LockName(i));
  return Threads(&redis->lock_of_thread, [redis](const std::string& lock) {
    const absl::Status status = redis->locks->RunLocked(
        lock, absl::Seconds(30),
        [](const HeldLock& held) { return held.CheckHeld(); });
    if (!status.ok()) Fail(status);
  });
}

// As the backend's Acquire sends them with default options.
constexpr char kRetention[] = "3600000";
Words AcquireArguments() {
  return {"60000", "bench", kRetention, "", "",     "60000",
          "held",  "a-run", "3600000",  "", "a-run"};
}

// Makes the command that runs `script` for a lock.
auto Runs(Hiredis* raw, const internal::RedisScript& script, const char* holder,
          const Words& more) {
  return [=, sha = raw->Load(script.text)](const std::string& lock) {
    Words words = {"EVALSHA",
                   sha,
                   std::to_string(script.keys),
                   "lease:" + lock,
                   "fence:" + lock,
                   "generation",
                   "high-water"};
    words.resize(3 + script.keys);
    words.emplace_back(holder);
    words.insert(words.end(), more.begin(), more.end());
    return words;
  };
}

Contest::Side WithOurScripts(Hiredis* raw) {
  return raw->AcquireAndRelease(
      Runs(raw, internal::AcquireScript(), "me", AcquireArguments()),
      Runs(raw, internal::ReleaseScript(), "me",
           {"released", kRetention, "", "a-run"}));
}

Contest::Side RawHandOver(Redis* redis) {
  redis->raw_listener.Ask({"SUBSCRIBE", "handed"});
  redis->raw_listener.Answer();
  return [redis](int, int times) {
    const std::string lock = LockName(0);
    const auto acquire = [&](const char* holder) {
      return Runs(&redis->raw, internal::AcquireScript(), holder,
                  AcquireArguments())(lock);
    };
    const auto release = [&](const char* holder, const char* channel) {
      return Runs(&redis->raw, internal::ReleaseScript(), holder,
                  {channel, kRetention, "", "a-run"})(lock);
    };
    absl::Duration taken;
    for (int i = 0; i < times; ++i) {
      redis->raw.Ask(acquire("first"));
      redis->raw.Answer();
      const Words give = release("first", "handed");
      const Words take = acquire("second");
      Settle();
      taken += TimeOf([&] {
        redis->raw.Ask(give);
        redis->raw_listener.Answer();
        redis->raw_waiter.Ask(take);
        redis->raw_waiter.Answer();
      });
      redis->raw.Answer();
      redis->raw.Ask(release("second", "nobody"));
      redis->raw.Answer();
    }
    return taken;
  };
}

}  // namespace

std::vector<Contest> RedisContests() {
  const auto redis = std::make_shared<Redis>();
  RedisOptions options;
  options.port = redis->server.port();
  redis->backend = *RedisLockBackend::Open(options);
  redis->other = *RedisLockBackend::Open(options);
  redis->locks =
      Locks::Open("redis://127.0.0.1:" + std::to_string(options.port)).value();
  const Contest::Side run = WithRunLocked(redis.get());
  const Contest::Side ours = AcquireAndRelease(redis->backend.get());
  const auto kept = [redis](Contest::Side side) -> Contest::Side {
    return [redis, side](int in_flight, int times) {
      return side(in_flight, times);
    };
  };
  const Contest::Side same = kept(WithOurScripts(&redis->raw));
  const Contest::Side set = kept(WithSet(&redis->raw));
  return {
      {"Redis, RunLocked", "hiredis, `SET NX`: no tokens", run, set, 1, 1000},
      {"Redis, RunLocked", "hiredis, `SET NX` on 32 connections", run,
       WithSetOnThreads(redis.get()), 32, 3200},
      {"Redis, RunLocked", "hiredis, `SET NX` pipelined by one thread", run,
       set, 32, 3200},
      {"Redis", "hiredis, the same scripts", ours, same, 1},
      {"Redis", "hiredis, the same scripts", ours, same, 32},
      {"Redis", "hiredis, `SET NX`: no tokens", ours, set, 1},
      {"Redis", "hiredis, `SET NX`: no tokens", ours, set, 32},
      {"Redis, hand-over", "hiredis, the same scripts and a channel",
       HandOver(redis->backend.get(), redis->other.get()),
       kept(RawHandOver(redis.get())), 1}};
}

}  // namespace bench
}  // namespace trivet
