// SPDX-License-Identifier: Apache-2.0
//
// EventQueue: a simulation's pending events, ordered by (time, sequence).

#ifndef TRIVET_SRC_TESTING_SIMULATOR_EVENT_QUEUE_H_
#define TRIVET_SRC_TESTING_SIMULATOR_EVENT_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Node;
class Process;

// An event without a node belongs to the network or a disk. An event with a
// node but no process runs in the node's current process when it is due.
struct SimEvent {
  Node* node = nullptr;
  Process* process = nullptr;
  Executor::Task task;
  bool is_timer = false;  // Timers do not count down during a suspend.
};

class EventQueue {
 public:
  void Push(int64_t at, SimEvent event) {
    size_t slot = events_.size();
    if (free_.empty()) {
      events_.push_back(std::move(event));
    } else {
      slot = free_.back();
      free_.pop_back();
      events_[slot] = std::move(event);
    }
    heap_.push_back({at, next_sequence_++, slot});
    std::push_heap(heap_.begin(), heap_.end(), Later);
  }

  bool empty() const { return heap_.empty(); }
  int64_t next_time() const { return heap_.front().at; }

  // The task is null if the event's process has ended. REQUIRES: !empty().
  SimEvent Pop() {
    std::pop_heap(heap_.begin(), heap_.end(), Later);
    const size_t slot = heap_.back().slot;
    heap_.pop_back();
    free_.push_back(slot);
    return std::exchange(events_[slot], SimEvent());
  }

  // Also destroys events that the tasks' destructors push.
  void Clear() {
    while (!empty()) Pop();
  }

  // Removes and returns the tasks of `process`, in unspecified order.
  std::vector<Executor::Task> TakeTasksOf(const Process* process) {
    std::vector<Executor::Task> tasks;
    for (SimEvent& event : events_) {
      if (event.process != process || event.task == nullptr) continue;
      tasks.push_back(std::exchange(event.task, nullptr));
    }
    return tasks;
  }

 private:
  struct Entry {
    int64_t at;
    uint64_t sequence;
    size_t slot;
  };
  static bool Later(const Entry& a, const Entry& b) {
    return a.at != b.at ? a.at > b.at : a.sequence > b.sequence;
  }

  std::vector<Entry> heap_;
  std::vector<SimEvent> events_;  // By slot.
  std::vector<size_t> free_;
  uint64_t next_sequence_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_SIMULATOR_EVENT_QUEUE_H_
