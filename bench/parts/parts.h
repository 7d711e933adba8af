// SPDX-License-Identifier: Apache-2.0
//
// The groups of parts_cost. Each starts its servers, and prints one table.

#ifndef TRIVET_BENCH_PARTS_PARTS_H_
#define TRIVET_BENCH_PARTS_PARTS_H_

#include <cstddef>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "tests/servers/redis_server.h"
#include "trivet/parts/locks/locks.h"

namespace trivet::bench {

void ShowFences();
void ShowLockGroups();
void ShowLockParts();
void ShowLogs();
void ShowRingParts();
void ShowRoles();
void ShowTool();

inline constexpr absl::Duration kWait = absl::Seconds(60);

inline void Must(const absl::Status& status) {
  if (!status.ok()) Fail(status);
}

template <typename T>
T Must(absl::StatusOr<T> result) {
  Must(result.status());
  return *std::move(result);
}

inline absl::Status Nothing(const HeldLock& held) { return held.Finished(); }

inline std::string UrlOf(const RedisServer& server) {
  return absl::StrCat("redis://127.0.0.1:", server.port());
}

// Each call in flight has a thread, whose number `step` gets.
inline Contest::Side OnThreads(std::function<void(int thread)> step) {
  return [one = std::move(step)](int in_flight, int times) {
    return TimeOf([&] {
      std::vector<std::thread> threads(static_cast<size_t>(in_flight));
      int number = 0;
      for (std::thread& thread : threads) {
        thread = std::thread([&, self = number++] {
          for (int i = 0; i < times / in_flight; ++i) one(self);
        });
      }
      for (std::thread& thread : threads) thread.join();
    });
  };
}

inline Contest::Side Repeated(std::function<void()> step) {
  return OnThreads([one = std::move(step)](int /*thread*/) { one(); });
}

}  // namespace trivet::bench

#endif  // TRIVET_BENCH_PARTS_PARTS_H_
