// SPDX-License-Identifier: Apache-2.0
//
// A system that fails below an adapter that talks to a server, here Redis's.
// Every n-th call of each kind fails, once, and from then on: whoever asks
// hears why, once; nothing is left open; and when the system is well again the
// same backend is too.

#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/io/poll_loop.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace {

// The kernel has no memory for the calls `name`, from the `nth` on.
class Outage {
 public:
  Outage(std::string_view name, int nth, bool lasts)
      : name_(name), nth_(nth), end_(lasts ? INT_MAX : nth + 1) {
    now = this;
    is_client = true;
  }
  ~Outage() { now = nullptr; }
  Outage(const Outage&) = delete;
  Outage& operator=(const Outage&) = delete;

  bool has_begun() const { return calls_ >= nth_; }
  void End() { end_ = 0; }

  static bool Hits(std::string_view name) {
    is_client = is_client || name == "ppoll" || name == "getaddrinfo";
    if (!is_client || now == nullptr || name != now->name_) return false;
    const int call = ++now->calls_;
    if (call < now->nth_ || call >= now->end_) return false;
    errno = ENOMEM;
    return true;
  }

 private:
  static Outage* now;

  // What the server has are std::threads that never poll: they are spared.
  static thread_local bool is_client;

  const std::string_view name_;
  const int nth_;
  std::atomic<int> end_;
  std::atomic<int> calls_{0};
};

Outage* Outage::now = nullptr;
thread_local bool Outage::is_client = false;

}  // namespace

// What `ld --wrap` has called instead of the system's.
#define TRIVET_MAY_FAIL(name, error, result, parameters, arguments) \
  extern "C" result __real_##name parameters;                       \
  extern "C" result __wrap_##name parameters {                      \
    return Outage::Hits(#name) ? (error) : __real_##name arguments; \
  }                                                                 \
  extern "C" result __wrap_##name parameters

TRIVET_MAY_FAIL(connect, -1, int, (int fd, const sockaddr* to, socklen_t size),
                (fd, to, size));
TRIVET_MAY_FAIL(epoll_create1, -1, int, (int flags), (flags));
TRIVET_MAY_FAIL(eventfd, -1, int, (unsigned value, int flags), (value, flags));
TRIVET_MAY_FAIL(getaddrinfo, EAI_SYSTEM, int,
                (const char* host, const char* port, const addrinfo* hints,
                 addrinfo** list),
                (host, port, hints, list));
TRIVET_MAY_FAIL(getsockopt, -1, int,
                (int fd, int level, int name, void* value, socklen_t* size),
                (fd, level, name, value, size));
TRIVET_MAY_FAIL(ppoll, -1, int,
                (pollfd fds[], nfds_t count, const timespec* timeout,
                 const sigset_t* signals),
                (fds, count, timeout, signals));
// It returns its error, and says nothing in errno.
TRIVET_MAY_FAIL(pthread_create, std::exchange(errno, 0), int,
                (pthread_t thread[], const pthread_attr_t* attributes,
                 void* (*run)(void*), void* argument),
                (thread, attributes, run, argument));
TRIVET_MAY_FAIL(recv, -1, ssize_t, (int fd, void* to, size_t size, int flags),
                (fd, to, size, flags));
TRIVET_MAY_FAIL(send, -1, ssize_t,
                (int fd, const void* from, size_t size, int flags),
                (fd, from, size, flags));
TRIVET_MAY_FAIL(setsockopt, -1, int,
                (int fd, int level, int name, const void* value,
                 socklen_t size),
                (fd, level, name, value, size));
TRIVET_MAY_FAIL(socket, -1, int, (int family, int type, int protocol),
                (family, type, protocol));

namespace {

// As Redis to whoever has the lock.
std::string Answer(internal::SplitMix64*, int, std::string_view said) {
  if (said.find("INFO") != said.npos) return "$9\r\n\nrun_id:7\r\n";
  if (said.find("released:") != said.npos) return "*1\r\n:1\r\n";
  return "*3\r\n:1\r\n$1\r\n7\r\n$1\r\n8\r\n";
}

// Without pipes, of which a sanitizer has its own.
ptrdiff_t OpenDescriptors() {
  const std::filesystem::directory_iterator all("/proc/self/fd");
  return std::count_if(begin(all), end(all),
                       [](const auto& fd) { return !fd.is_fifo(); });
}

struct Call {
  std::string name;
  std::string told;  // Of its failure; empty: once, it does no harm.
};

class NetFaults : public testing::TestWithParam<Call> {
 protected:
  // Takes, renews and releases a lease; what went wrong first.
  absl::Status Use(LockBackend* backend) {
    const LeaseKey key = {"job", "lease", "host"};
    const absl::Duration ttl = absl::Seconds(10);
    const MonotonicTime end = MonotonicTime::InfiniteFuture();
    const auto done = [this](const auto& answer) {
      state_.Update([&] {
        ++answers_;
        status_.Update(answer.status());
      });
    };
    status_ = absl::OkStatus();
    backend->Acquire(key, ttl, end, done);
    AwaitAnswer();
    backend->Renew(key, ttl, end, done);
    AwaitAnswer();
    backend->Release(key, end, done);
    AwaitAnswer();
    return status_;
  }

  void ExpectTold(const absl::Status& status) {
    EXPECT_NE(GetParam().told, "");
    EXPECT_THAT(
        std::string(status.message()),
        testing::EndsWith(GetParam().told + ": Cannot allocate memory"));
  }

  // Whether there were so many calls that one failed.
  bool Live(int port, int nth, bool lasts) {
    Outage outage(GetParam().name, nth, lasts);
    RedisOptions options;
    if (GetParam().name == "getaddrinfo") options.host = "localhost";
    options.port = port;
    options.answer_timeout = kPatience;
    const auto backend = RedisLockBackend::Open(options);
    if (!backend.ok()) {
      ExpectTold(backend.status());
      return true;
    }
    absl::Status status = Use(backend->get());
    const bool has_begun = outage.has_begun();
    if (!status.ok()) ExpectTold(status);
    // One that is over may have hit nobody.
    EXPECT_TRUE(!lasts || status.ok() != has_begun) << status;
    outage.End();
    const MonotonicTime end = internal::PollLoop::Now() + kPatience;
    while (!status.ok() && internal::PollLoop::Now() < end) {
      status = Use(backend->get());
    }
    EXPECT_TRUE(status.ok()) << status;
    return has_begun;
  }

  void AwaitAnswer() {
    ++asked_;
    state_.WaitFor([this] { return answers_ >= asked_; });
  }

  int asked_ = 0;
  SharedState state_;
  int answers_ = 0;
  absl::Status status_;
};

TEST_P(NetFaults, AreToldOnceAndOutlived) {
  const ptrdiff_t open = OpenDescriptors();
  {
    const NonsenseServer server(0, Answer, /*hangs_up=*/false);
    for (const bool lasts : {false, true}) {
      if (lasts && GetParam().told.empty()) break;
      bool has_failed = true;
      for (int nth = 1; has_failed && !HasFailure(); ++nth) {
        SCOPED_TRACE("call " + std::to_string(nth) + (lasts ? " on" : ""));
        has_failed = Live(server.port(), nth, lasts);
        EXPECT_TRUE(has_failed || nth > 1) << "it is never made";
      }
    }
  }
  EXPECT_EQ(answers_, asked_);
  EXPECT_EQ(OpenDescriptors(), open);
}

INSTANTIATE_TEST_SUITE_P(
    Calls, NetFaults,
    testing::Values(Call{"connect", "cannot connect"},
                    Call{"epoll_create1", "cannot connect"},
                    Call{"eventfd", "cannot create a file descriptor"},
                    Call{"getaddrinfo", "cannot look up its name"},
                    Call{"getsockopt", "cannot connect"}, Call{"ppoll", ""},
                    Call{"pthread_create", "cannot start a thread"},
                    Call{"recv", "cannot receive"}, Call{"send", "cannot send"},
                    Call{"setsockopt", ""}, Call{"socket", "cannot connect"}),
    [](const auto& test) { return test.param.name; });

}  // namespace
}  // namespace trivet
