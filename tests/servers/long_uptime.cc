// SPDX-License-Identifier: Apache-2.0
//
// A library for LD_PRELOAD that makes a Redis report an uptime of two years.
// Redis reads its start from time() before it first waits for events, and all
// times of keys from other functions.

#include <sys/epoll.h>

#include <atomic>
#include <ctime>

namespace {

constexpr time_t kTwoYears = time_t{2} * 365 * 24 * 3600;

std::atomic<bool> has_started{false};

}  // namespace

// NOLINTBEGIN(readability-*,misc-include-cleaner): these replace libc's.
extern "C" time_t time(time_t* result) noexcept {
  timespec now = {};
  clock_gettime(CLOCK_REALTIME, &now);
  if (!has_started) now.tv_sec -= kTwoYears;
  if (result != nullptr) *result = now.tv_sec;
  return now.tv_sec;
}

extern "C" int epoll_wait(int fd, epoll_event* events, int size, int timeout) {
  has_started = true;
  return epoll_pwait(fd, events, size, timeout, nullptr);
}
// NOLINTEND(readability-*,misc-include-cleaner)
