// SPDX-License-Identifier: Apache-2.0
//
// Rig: nodes in one process, each with a RocksDB. They share one loop, which is
// also their network.

#ifndef TRIVET_BENCH_EMBED_RIG_H_
#define TRIVET_BENCH_EMBED_RIG_H_

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/embed/rocks.h"
#include "src/internal/backoff.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed {

using Task = std::function<void()>;

class TaskQueue {
 public:
  void Post(Task task) {
    {
      const std::scoped_lock lock(mu_);
      tasks_.push_back(std::move(task));
    }
    posted_.notify_one();
  }

  // Returns whether it has run a task.
  bool Run(int wait_ms = 100) {
    std::vector<Task> tasks;
    {
      std::unique_lock lock(mu_);
      if (wait_ms > 0)
        posted_.wait_for(lock, std::chrono::milliseconds(wait_ms),
                         [this] { return !tasks_.empty(); });
      tasks.swap(tasks_);
    }
    for (const Task& task : tasks) task();
    return !tasks.empty();
  }

 private:
  std::mutex mu_;
  std::condition_variable posted_;
  std::vector<Task> tasks_;
};

// Adds 1 to each of its rows.
struct Request {
  struct Row {
    size_t node;
    std::string key;
  };
  std::string key;
  size_t entry = 0;  // The node that the client calls.
  std::vector<Row> rows;
  Task done;
};

inline std::string PlusOne(const KeyValueStore::Value& value) {
  return std::to_string(std::stoi(value.value_or("0")) + 1);
}

struct Rig {
  explicit Rig(size_t nodes, Rocks::Kind kind = Rocks::Kind::kPlain) {
    for (size_t i = 0; i < nodes; ++i)
      stores.emplace_back(absl::StrCat("trivet-bench-node-", i), kind);
  }

  std::string NewKey() {
    return absl::StrCat(absl::Hex(random.Next()), absl::Hex(random.Next()));
  }

  size_t Syncs() const {
    size_t sum = 0;
    for (const Rocks& store : stores) sum += store.syncs;
    return sum;
  }

  // The sum of the rows that start with "account".
  size_t Sum() {
    size_t sum = 0;
    for (Rocks& store : stores) {
      const auto rows = store.Scan("a", "b", SIZE_MAX).value();
      for (const auto& [key, value] : rows) sum += std::stoul(value);
    }
    return sum;
  }

  std::deque<Rocks> stores;
  TaskQueue loop;
  std::atomic<size_t> messages{0};
  internal::SplitMix64 random{1};
};

}  // namespace trivet::embed

#endif  // TRIVET_BENCH_EMBED_RIG_H_
