// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/executor_suite.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/testing/conformance/executor_clock.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

using internal::Trial;

constexpr size_t kTasks = 50;

// Records which tasks ran. Tasks share ownership because a faulty executor may
// run them after the promise has returned.
struct Runs {
  explicit Runs(Pace p) : pace(std::move(p)) {}

  const Pace pace;
  std::vector<size_t> counts = std::vector<size_t>(kTasks);
  std::vector<size_t> order;
  std::thread::id caller;   // The thread that is currently inside Post.
  bool ran_inline = false;  // A task ran inside Post.
  bool failed = false;      // The promise's own check failed.

  void Ran(size_t task) {
    pace.Update([&] {
      ++counts[task];
      order.push_back(task);
      ran_inline = ran_inline || caller == std::this_thread::get_id();
    });
  }
  bool AllRan() const {
    return std::all_of(counts.begin(), counts.end(),
                       [](size_t count) { return count > 0; });
  }
  bool NoneTwice() const {
    return std::all_of(counts.begin(), counts.end(),
                       [](size_t count) { return count <= 1; });
  }
};

std::shared_ptr<Runs> NewRuns(const ExecutorSubject& subject) {
  return std::make_shared<Runs>(subject.pace());
}

// Waits for a new batch of delayed tasks, which gives duplicate runs of earlier
// tasks time to appear.
void Settle(ExecutorSubject& subject, Trial* trial) {
  if (!trial->ok()) return;
  const auto later = NewRuns(subject);
  Executor* const executor = subject.executor();
  // This thread posts only once, because it could block after a deadlock.
  executor->Post([=] {
    for (size_t i = 0; i < kTasks; ++i) {
      executor->PostAt(executor->Now() + absl::Milliseconds(5),
                       [=] { executor->Post([=] { later->Ran(i); }); });
    }
  });
  trial->AwaitOrStuck([&] { return later->AllRan(); }, "a task was never run");
}

Finding NowNeverDecreases(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const auto runs = NewRuns(subject);
  const auto last = std::make_shared<MonotonicTime>(subject.executor()->Now());
  const auto check_clock = [=, executor = subject.executor()] {
    runs->pace.Update([&] {
      const MonotonicTime now = executor->Now();
      if (now < *last) runs->failed = true;
      *last = now;
    });
  };
  for (size_t i = 0; i < kTasks; ++i) {
    for (size_t j = 0; j < kTasks; ++j) check_clock();
    const absl::Duration after = absl::Microseconds(100 * (i % 10));
    subject.executor()->PostAt(subject.executor()->Now() + after, [=] {
      check_clock();
      runs->Ran(i);
    });
  }
  trial.Await([&] { return runs->AllRan(); }, "a timer was never run");
  check_clock();
  runs->pace.Update([&] { trial.Expect(!runs->failed, "Now() decreased"); });
  return trial.Result();
}

// `what` names the tasks that count in `runs`.
Finding EachRunsOnce(ExecutorSubject& subject, const Runs& runs,
                     const std::string& what) {
  Trial trial(subject.pace());
  trial.Await([&] { return runs.AllRan(); }, what + " never ran");
  Settle(subject, &trial);
  runs.pace.Update(
      [&] { trial.Expect(runs.NoneTwice(), what + " ran twice"); });
  return trial.Result();
}

Finding PostRunsATaskOnce(ExecutorSubject& subject) {
  const auto runs = NewRuns(subject);
  for (size_t i = 0; i < kTasks; ++i)
    subject.executor()->Post([=] { runs->Ran(i); });
  return EachRunsOnce(subject, *runs, "a posted task");
}

// Calls Post and records whether the task runs inside the call.
void PostAndWatch(Executor* executor, const std::shared_ptr<Runs>& runs,
                  size_t task) {
  runs->pace.Update([&] { runs->caller = std::this_thread::get_id(); });
  executor->Post([=] { runs->Ran(task); });
  runs->pace.Update([&] { runs->caller = std::thread::id(); });
}

Finding PostNeverRunsInsideTheCall(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  Executor* const executor = subject.executor();
  for (const bool from_a_task : {false, true}) {
    const auto runs = NewRuns(subject);
    for (size_t i = 0; i < kTasks; ++i) {
      if (!trial.ok()) break;
      if (from_a_task) {
        executor->Post([=] { PostAndWatch(executor, runs, i); });
      } else {
        PostAndWatch(executor, runs, i);
      }
      // Post one task at a time, because `caller` tracks a single thread.
      trial.AwaitOrStuck([&] { return runs->counts[i] > 0; },
                         "a task never ran");
    }
    runs->pace.Update([&] {
      trial.Expect(!runs->ran_inline, from_a_task
                                          ? "a task ran inside a task's Post"
                                          : "a task ran inside Post");
    });
  }
  return trial.Result();
}

Finding PostStartsTheTasksOfOneThreadInOrder(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const auto runs = NewRuns(subject);
  for (size_t i = 0; i < kTasks; ++i) {
    subject.executor()->Post([=] { runs->Ran(i); });
  }
  trial.Await([&] { return runs->AllRan(); }, "a posted task never ran");
  // Tasks start in order, but may record themselves out of order. A task that
  // was overtaken has then started without recording itself yet, so it occupies
  // one of the other threads.
  const size_t others = static_cast<size_t>(subject.threads()) - 1;
  runs->pace.Update([&] {
    for (size_t at = 0; at < runs->order.size(); ++at) {
      size_t overtaken = 0;
      for (size_t later = at + 1; later < runs->order.size(); ++later) {
        if (runs->order[later] < runs->order[at]) ++overtaken;
      }
      trial.Expect(overtaken <= others, "a task started before earlier ones");
    }
  });
  return trial.Result();
}

Finding PostAtRunsATaskOnce(ExecutorSubject& subject) {
  const auto runs = NewRuns(subject);
  // Read the clock only once, so that several tasks get the same deadline.
  const MonotonicTime now = subject.executor()->Now();
  for (size_t i = 0; i < kTasks; ++i) {
    subject.executor()->PostAt(
        now + absl::Milliseconds(5) + absl::Microseconds(200 * (i % 7)),
        [=] { runs->Ran(i); });
  }
  return EachRunsOnce(subject, *runs, "a timer");
}

Finding PostAtIsNeverEarly(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const auto runs = NewRuns(subject);
  const auto never = NewRuns(subject);
  Executor* const executor = subject.executor();
  executor->PostAt(MonotonicTime::InfiniteFuture(), [=] { never->Ran(0); });
  // These delays overflow 32 bits.
  for (const absl::Duration unit :
       {absl::Microseconds(1), absl::Milliseconds(1)})
    executor->PostAt(
        executor->Now() + unit * (int64_t{1} << 32) + absl::Milliseconds(2),
        [=] { never->Ran(0); });
  for (size_t i = 0; i < kTasks; ++i) {
    // The deadlines are unsorted and not round, to expose rounding errors.
    const MonotonicTime when =
        executor->Now() + absl::Nanoseconds(3'333'337 * (i * 7 % 5) + i);
    executor->PostAt(when, [=] {
      const MonotonicTime now = executor->Now();
      runs->pace.Update([&] { runs->failed = runs->failed || now < when; });
      runs->Ran(i);
    });
  }
  trial.Await([&] { return runs->AllRan(); }, "a timer never ran");
  runs->pace.Update([&] {
    trial.Expect(!runs->failed, "a timer ran early");
    trial.Expect(never->order.empty(), "a timer set for the far future ran");
  });
  return trial.Result();
}

Finding PostAtRunsWhatIsOverdue(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const auto runs = NewRuns(subject);
  Executor* const executor = subject.executor();
  const MonotonicTime overdue[] = {
      MonotonicTime::InfinitePast(), executor->Now() - absl::Hours(1),
      executor->Now() - absl::Nanoseconds(1), executor->Now()};
  for (size_t i = 0; i < kTasks; ++i) {
    executor->PostAt(overdue[i % 4], [=] { runs->Ran(i); });
  }
  trial.Await([&] { return runs->AllRan(); }, "an overdue timer never ran");
  return trial.Result();
}

Finding WhatNeverRunsIsDestroyed(ExecutorSubject& subject) {
  const auto held = std::make_shared<bool>(false);
  Executor* const executor = subject.executor();
  const Pace pace = subject.pace();
  for (const MonotonicTime when :
       {MonotonicTime::InfiniteFuture(), executor->Now() + absl::Hours(1)}) {
    executor->PostAt(when, [=] { pace.Update([&] { *held = true; }); });
  }
  if (!subject.Destroy()) {
    return internal::NeedsHook("Destroy()");
  }
  if (*held) return Finding::Broken("a timer set for the far future ran");
  return held.use_count() == 1
             ? Finding::Kept()
             : Finding::Broken("a pending task outlived its executor");
}

Finding MayBlockIsFalseInsideATask(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const auto runs = NewRuns(subject);
  Executor* const executor = subject.executor();
  for (size_t i = 0; i < kTasks; ++i) {
    auto task = [=] {
      const bool may_block = executor->MayBlock();
      runs->pace.Update([&] { runs->failed = runs->failed || may_block; });
      runs->Ran(i);
    };
    if (i % 2 == 0) {
      executor->Post(task);
    } else {
      executor->PostAt(executor->Now(), task);
    }
  }
  trial.Await([&] { return runs->AllRan(); }, "a task never ran");
  runs->pace.Update(
      [&] { trial.Expect(!runs->failed, "MayBlock() is true inside a task"); });
  return trial.Result();
}

Finding EveryMethodMayBeCalledInsideATask(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const auto runs = NewRuns(subject);
  Executor* const executor = subject.executor();
  const auto call_every_method = [=](size_t i) {
    executor->MayBlock();
    // Together, these overflow a queue of fixed size.
    for (int j = 0; j < 200; ++j) executor->Post([] {});
    executor->Post([=] { runs->Ran(i); });
    executor->PostAt(executor->Now(), [=] { runs->Ran(i + 1); });
  };
  // This thread posts only once, because it could block after a deadlock.
  executor->Post([=] {
    for (size_t i = 0; i + 1 < kTasks; i += 2)
      executor->Post([=] { call_every_method(i); });
  });
  trial.AwaitOrStuck([&] { return runs->AllRan(); },
                     "a task that was posted by a task never ran");
  return trial.Result();
}

Finding EveryMethodMayBeCalledFromAnyThread(ExecutorSubject& subject) {
  if (subject.pace().is_virtual()) {
    return internal::NeedsRealTime();
  }
  Trial trial(subject.pace());
  constexpr size_t kThreads = 4;
  std::vector<std::shared_ptr<Runs>> runs;
  std::vector<std::thread> threads;
  runs.reserve(kThreads);
  threads.reserve(kThreads);
  for (size_t t = 0; t < kThreads; ++t) {
    runs.push_back(NewRuns(subject));
    const auto post_all = [own = runs.back(), executor = subject.executor()] {
      for (size_t i = 0; i < kTasks; ++i) {
        executor->MayBlock();
        if (i % 2 == 0) {
          executor->Post([=] { own->Ran(i); });
        } else {
          executor->PostAt(executor->Now(), [=] { own->Ran(i); });
        }
      }
    };
    threads.emplace_back(
        [&trial, post_all] { trial.record()->Guard(post_all); });
  }
  for (std::thread& thread : threads) thread.join();
  for (const auto& own : runs) {
    trial.Await([&] { return own->AllRan(); },
                "a task that was posted by one of several threads never ran");
  }
  return trial.Result();
}

// The tasks outnumber the bytes in a pipe's buffer. They are posted inside a
// task, so an executor with one thread deadlocks if Post waits for room.
Finding AnyNumberOfTasksMayBePending(ExecutorSubject& subject) {
  constexpr size_t kMany = 70'000;
  Trial trial(subject.pace());
  Executor* const executor = subject.executor();
  const auto runs = std::make_shared<std::atomic<size_t>>(0);
  const auto has_posted = std::make_shared<bool>(false);
  executor->Post([=, pace = subject.pace()] {
    const auto count = [=] {
      if (++*runs == 2 * kMany) pace.Update([] {});  // Wakes the promise.
    };
    for (size_t i = 0; i < kMany; ++i) {
      executor->Post(count);
      executor->PostAt(executor->Now(), count);
    }
    pace.Update([&] { *has_posted = true; });
  });
  if (!trial.Await([&] { return *has_posted; },
                   "Post or PostAt blocked while many tasks were pending")) {
    Finding finding = trial.Result();
    finding.is_stuck = !subject.pace().is_virtual();
    return finding;
  }
  trial.Await([&] { return *runs >= 2 * kMany; },
              "a task was dropped while many tasks were pending");
  return trial.Result();
}

}  // namespace

const std::vector<Promise<ExecutorSubject>>& ExecutorSuite::Promises() {
  static const auto* const promises = new std::vector<Promise<ExecutorSubject>>{
      {"NowNeverDecreases", NowNeverDecreases},
      {"PostRunsATaskOnce", PostRunsATaskOnce},
      {"PostNeverRunsInsideTheCall", PostNeverRunsInsideTheCall},
      {"PostStartsTheTasksOfOneThreadInOrder",
       PostStartsTheTasksOfOneThreadInOrder},
      {"PostAtRunsATaskOnce", PostAtRunsATaskOnce},
      {"PostAtIsNeverEarly", PostAtIsNeverEarly},
      {"PostAtRunsWhatIsOverdue", PostAtRunsWhatIsOverdue},
      {"WhatNeverRunsIsDestroyed", WhatNeverRunsIsDestroyed},
      {"MayBlockIsFalseInsideATask", MayBlockIsFalseInsideATask},
      {"EveryMethodMayBeCalledInsideATask", EveryMethodMayBeCalledInsideATask},
      {"EveryMethodMayBeCalledFromAnyThread",
       EveryMethodMayBeCalledFromAnyThread},
      {"NowAdvancesAtTheRealRate", internal::NowAdvancesAtTheRealRate},
      {"NowAdvancesInsideATask", internal::NowAdvancesInsideATask},
      {"NowIgnoresTheTimeOfDay", internal::NowIgnoresTheTimeOfDay},
      {"ClockNameIsConstant", internal::ClockNameIsConstant},
      {"AnyNumberOfTasksMayBePending", AnyNumberOfTasksMayBePending},
  };
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
