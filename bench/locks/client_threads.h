// SPDX-License-Identifier: Apache-2.0
//
// Contests in which each client is a thread.

#ifndef TRIVET_BENCH_LOCKS_CLIENT_THREADS_H_
#define TRIVET_BENCH_LOCKS_CLIENT_THREADS_H_

#include <cstddef>
#include <thread>
#include <vector>

#include "bench/locks/contest.h"

namespace trivet {
namespace bench {

template <typename Client, typename Commit>
Contest::Side Threads(const std::vector<Client>* clients, Commit commit) {
  return [clients, commit](int in_flight, int times) {
    return TimeOf([&] {
      std::vector<std::thread> threads(static_cast<size_t>(in_flight));
      for (size_t i = 0; i < threads.size(); ++i) {
        threads[i] = std::thread([&, i] {
          for (int n = 0; n < times / in_flight; ++n) commit((*clients)[i]);
        });
      }
      for (std::thread& thread : threads) thread.join();
    });
  };
}

void CompareOnMysql();

}  // namespace bench
}  // namespace trivet

#endif  // TRIVET_BENCH_LOCKS_CLIENT_THREADS_H_
