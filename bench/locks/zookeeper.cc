// SPDX-License-Identifier: Apache-2.0

#include <zookeeper/zookeeper.h>

#include <cstdlib>
#include <deque>
#include <iostream>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "bench/locks/stores.h"
#include "src/internal/notification.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/countdown.h"
#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"

namespace trivet {
namespace bench {
namespace {

void Must(int code) {
  if (code == ZOK) return;
  std::cerr << "cannot measure: ZooKeeper says " << zerror(code) << "\n";
  std::exit(1);
}

// A lock as ZooKeeper's recipe has it: take a place in line, see who is there,
// leave it; again and again.
class RawTurns {
 public:
  RawTurns(zhandle_t* handle, std::string line)
      : handle_(handle), line_(std::move(line)) {}

  void Begin(int times, Countdown* ended) {
    left_ = times;
    ended_ = ended;
    Next();
  }

 private:
  static RawTurns* Self(const void* data) {
    return static_cast<RawTurns*>(const_cast<void*>(data));
  }
  void Next() {
    if (left_-- == 0) {
      ended_->DecrementCount();
      return;
    }
    Must(zoo_acreate(handle_, (line_ + "/x-lock-").c_str(), "", 0,
                     &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL_SEQUENTIAL, OnPlace,
                     this));
  }
  static void OnPlace(int code, const char* place, const void* data) {
    Must(code);
    Self(data)->place_ = place;
    Must(zoo_aget_children(Self(data)->handle_, Self(data)->line_.c_str(), 0,
                           OnLine, data));
  }
  static void OnLine(int code, const String_vector*, const void* data) {
    Must(code);
    Must(zoo_adelete(Self(data)->handle_, Self(data)->place_.c_str(), -1,
                     OnLeft, data));
  }
  static void OnLeft(int code, const void* data) {
    Must(code);
    Self(data)->Next();
  }

  zhandle_t* const handle_;
  const std::string line_;
  std::string place_;
  int left_ = 0;
  Countdown* ended_ = nullptr;
};

class RawClient {
 public:
  explicit RawClient(int port)
      : handle_(zookeeper_init2(("127.0.0.1:" + std::to_string(port)).c_str(),
                                nullptr, 10'000, nullptr, nullptr,
                                ZOO_NO_LOG_CLIENTENV, [](const char*) {})) {
    Make("/raw");
  }
  ~RawClient() { zookeeper_close(handle_); }
  RawClient(const RawClient&) = delete;
  RawClient& operator=(const RawClient&) = delete;

  zhandle_t* handle() const { return handle_; }

  // Whether it was there or not.
  void Make(const std::string& path) const {
    struct Answer {
      int code = 0;
      internal::Notification here;
    } answer;
    Must(zoo_acreate(
        handle_, path.c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT,
        [](int code, const char*, const void* data) {
          auto* const to = static_cast<Answer*>(const_cast<void*>(data));
          to->code = code;
          to->here.Notify();
        },
        &answer));
    answer.here.WaitForNotification();
    if (answer.code != ZNODEEXISTS) Must(answer.code);
  }

  absl::Duration AcquireAndRelease(int in_flight, int times) {
    while (turns_.size() < static_cast<size_t>(in_flight)) {
      const std::string line = "/raw/" + std::to_string(turns_.size());
      Make(line);
      turns_.emplace_back(handle_, line);
    }
    return TimeOf([&] {
      Countdown ended(in_flight);
      for (int i = 0; i < in_flight; ++i) {
        turns_[static_cast<size_t>(i)].Begin(times / in_flight, &ended);
      }
      ended.Wait();
    });
  }

 private:
  zhandle_t* const handle_;
  std::deque<RawTurns> turns_;
};

// One leaves, the other has watched its place, and looks who is there.
absl::Duration RawHandOver(zhandle_t* holder, zhandle_t* waiter) {
  struct State {
    zhandle_t* waiter;
    internal::Notification watched;
    internal::Notification had;
  } state = {waiter, {}, {}};
  Must(zoo_awget(
      waiter, "/raw/place",
      [](zhandle_t* handle, int type, int, const char*, void* data) {
        if (type == ZOO_SESSION_EVENT) return;
        Must(zoo_aget_children(
            handle, "/raw", 0,
            [](int code, const String_vector*, const void* to) {
              Must(code);
              static_cast<State*>(const_cast<void*>(to))->had.Notify();
            },
            data));
      },
      &state,
      [](int code, const char*, int, const Stat*, const void* data) {
        Must(code);
        static_cast<State*>(const_cast<void*>(data))->watched.Notify();
      },
      &state));
  state.watched.WaitForNotification();
  Settle();
  return TimeOf([&] {
    Must(zoo_adelete(
        holder, "/raw/place", -1, [](int code, const void*) { Must(code); },
        nullptr));
    state.had.WaitForNotification();
  });
}

struct ZooKeeper {
  ZooKeeperServers servers;
  std::unique_ptr<LockBackend> backend;
  std::unique_ptr<LockBackend> other;
  RawClient raw{servers.port()};
  RawClient raw_other{servers.port()};
};

}  // namespace

std::vector<Contest> ZooKeeperContests() {
  const auto zookeeper = std::make_shared<ZooKeeper>();
  ZooKeeperOptions options;
  options.servers = {"127.0.0.1:" + std::to_string(zookeeper->servers.port())};
  options.session_timeout = absl::Minutes(1);
  zookeeper->backend = *ZooKeeperLockBackend::Open(options);
  zookeeper->other = *ZooKeeperLockBackend::Open(options);
  const Contest::Side ours = AcquireAndRelease(zookeeper->backend.get());
  const Contest::Side theirs = [zookeeper](int in_flight, int times) {
    return zookeeper->raw.AcquireAndRelease(in_flight, times);
  };
  const Contest::Side hand_over = [zookeeper](int, int times) {
    absl::Duration taken;
    for (int i = 0; i < times; ++i) {
      zookeeper->raw.Make("/raw/place");
      taken +=
          RawHandOver(zookeeper->raw.handle(), zookeeper->raw_other.handle());
    }
    return taken;
  };
  const char* const rival = "libzookeeper_mt, a place, a look, and away";
  return {{"ZooKeeper", rival, ours, theirs, 1},
          {"ZooKeeper", rival, ours, theirs, 32},
          {"ZooKeeper, hand-over", "libzookeeper_mt, a watch and a look",
           HandOver(zookeeper->backend.get(), zookeeper->other.get()),
           hand_over, 1}};
}

}  // namespace bench
}  // namespace trivet
