// SPDX-License-Identifier: Apache-2.0
//
// Runs a conformance suite on adapters that fail at each call in turn, as the
// first draft of an adapter does.
//
// A subject of these tests derives from FailingSubject, and passes each call of
// its adapter through the FailingCalls that its constructor gets.

#ifndef TRIVET_TESTS_TESTING_CONFORMANCE_FAILING_CALLS_H_
#define TRIVET_TESTS_TESTING_CONFORMANCE_FAILING_CALLS_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/mutex.h"
#include "tests/support/manual_executor.h"
#include "tests/testing/conformance/broken_by.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet::failing_calls {

inline constexpr char kOwnError[] = "no such table";

inline absl::Status OwnError() { return absl::UnavailableError(kOwnError); }

enum class Failure {
  kError,      // The call answers with kOwnError.
  kException,  // The call throws kOwnError.
  kSilence,    // The call drops its callback. One without a callback fails.
};

struct Plan {
  size_t first_call = SIZE_MAX;  // The first call that fails, from 0.
  Failure failure = Failure::kError;
  bool lasts = true;  // Whether all later calls fail too.

  bool has_hooks = true;
  bool is_in_real_time = false;
  bool locks_in_callbacks = false;  // With a mutex that each call needs.
};

// Counts the calls of an adapter, and decides which of them fail. Thread-safe.
class FailingCalls {
 public:
  explicit FailingCalls(const Plan& plan) : plan_(plan) {}

  const Plan& plan() const { return plan_; }
  size_t count() const { return count_; }

  // Begins a call without a callback, and returns whether the call must fail.
  bool Fails() {
    if (plan_.locks_in_callbacks) const internal::MutexLock lock(&mu_);
    const size_t call = count_++;
    const bool fails =
        plan_.lasts ? call >= plan_.first_call : call == plan_.first_call;
    if (fails && plan_.failure == Failure::kException)
      throw std::runtime_error(kOwnError);
    return fails;
  }

  // Begins a call with the callback `done`. Returns true if the call has
  // failed, and has used up `done`.
  template <typename Done, typename Error = absl::Status>
  bool Failed(Done& done, Error error = OwnError()) {
    if (!Fails()) {
      if (plan_.locks_in_callbacks) done = Locking(std::move(done));
      return false;
    }
    if (plan_.failure == Failure::kError) std::move(done)(std::move(error));
    return true;
  }

  // Returns a callback that holds the mutex while it runs `callback`.
  template <typename Callback>
  auto Locking(Callback callback) {
    return [this, inner = std::move(callback)](auto... result) mutable {
      const internal::MutexLock lock(&mu_);
      std::move(inner)(std::move(result)...);
    };
  }

 private:
  const Plan plan_;
  std::atomic<size_t> count_{0};
  internal::Mutex mu_;
};

// Gives a subject its executor and its Pace, in virtual or in real time.
template <typename Base>
class FailingSubject : public Base {
 public:
  explicit FailingSubject(FailingCalls* calls) : calls_(*calls) {}

  testing::Pace pace() const override { return pace_; }

 protected:
  FailingCalls& calls() const { return calls_; }
  bool has_hooks() const { return calls_.plan().has_hooks; }
  Executor* loop() const { return loop_.get(); }

 private:
  std::unique_ptr<Executor> NewLoop() const {
    if (calls_.plan().is_in_real_time)
      return ThreadExecutor::Create({1}).value();
    return std::make_unique<ManualExecutor>();
  }

  testing::Pace NewPace() const {
    // A deadlock takes the whole patience, however long that is.
    if (calls_.plan().locks_in_callbacks)
      return testing::Pace(absl::Milliseconds(100));
    if (calls_.plan().is_in_real_time) return testing::Pace();
    return testing::Pace([loop = static_cast<ManualExecutor*>(loop())](
                             absl::Duration span) { loop->AdvanceBy(span); });
  }

  FailingCalls& calls_;
  const std::unique_ptr<Executor> loop_ = NewLoop();
  const testing::Pace pace_ = NewPace();
};

template <typename Subject>
testing::Finding Try(std::string_view promise, FailingCalls* calls) {
  using Suite = typename Subject::Suite;
  return testing::TryPromise<typename Suite::Subject>(
      PromiseNamed<Suite>(promise),
      [calls] { return std::make_unique<Subject>(calls); });
}

template <typename Subject>
testing::Finding Try(std::string_view promise, const Plan& plan) {
  FailingCalls calls(plan);
  return Try<Subject>(promise, &calls);
}

// Which calls a sweep makes fail. Some promises make thousands of like calls.
struct Reach {
  size_t each_up_to;
  size_t then_times;  // The factor between the later calls that fail.
  bool has_large_promises;

  size_t After(size_t call) const {
    return call < each_up_to ? call + 1 : call * then_times;
  }
};
inline constexpr Reach kFirstCalls = {16, 4, false};
inline constexpr Reach kAllCalls = {1000, 2, true};

// `sound` is the promise's finding if no call fails.
inline void ExpectExplained(const testing::Finding& finding,
                            const testing::Finding& sound, const Plan& plan) {
  using testing::Finding;
  const std::string context = absl::StrCat(
      "call ", plan.first_call, plan.lasts ? " and later" : "", ", failure ",
      static_cast<int>(plan.failure), ": ", finding.text, finding.advice);
  if (finding.kind == Finding::kNotChecked) {
    EXPECT_EQ(finding.text, sound.text) << context;
    return;
  }
  if (plan.failure == Failure::kSilence) return;
  if (finding.kind == Finding::kBroken || finding.advice != sound.advice) {
    EXPECT_TRUE(absl::StrContains(finding.text + finding.advice, kOwnError))
        << context;
  }
}

// Expects that `promise` ends whichever call fails, and names the error.
template <typename Subject>
void SweepPromise(std::string_view promise, const Reach& reach) {
  SCOPED_TRACE(promise);
  FailingCalls counted({});
  const testing::Finding sound = Try<Subject>(promise, &counted);
  ASSERT_NE(sound.kind, testing::Finding::kBroken) << sound.text;
  for (size_t call = 0; call < counted.count(); call = reach.After(call)) {
    for (const Failure failure : Subject::kFailures) {
      for (const bool lasts : {false, true}) {
        const Plan plan = {call, failure, lasts};
        ExpectExplained(Try<Subject>(promise, plan), sound, plan);
      }
    }
    if (::testing::Test::HasFailure()) return;
  }
}

// The `large` promises take up to seconds for each run.
template <typename Subject>
void Sweep(const Reach& reach,
           const std::vector<std::string_view>& large = {}) {
  for (const auto& promise : Subject::Suite::Promises()) {
    if (std::find(large.begin(), large.end(), promise.name) == large.end()) {
      SweepPromise<Subject>(promise.name, reach);
    } else if (reach.has_large_promises) {
      SweepPromise<Subject>(promise.name, {2, 32, true});
    }
  }
}

template <typename Subject>
void ExpectBrokenByOwnError(std::string_view promise, const Plan& plan) {
  const testing::Finding finding = Try<Subject>(promise, plan);
  EXPECT_EQ(finding.kind, testing::Finding::kBroken) << promise;
  EXPECT_TRUE(absl::StrContains(finding.text, kOwnError))
      << promise << ": " << finding.text;
}

// Expects that the lack of a hook hides no failure that came before.
template <typename Subject>
void ExpectBrokenWithoutHooks(std::string_view promise, size_t first_call = 0) {
  Plan plan;
  plan.has_hooks = false;
  EXPECT_EQ(Try<Subject>(promise, plan).kind, testing::Finding::kNotChecked)
      << promise;
  plan.first_call = first_call;
  ExpectBrokenByOwnError<Subject>(promise, plan);
}

// For a promise that makes `first_call` on a thread of its own.
template <typename Subject>
void ExpectExceptionOnThreadFound(std::string_view promise, size_t first_call) {
  Plan plan = {first_call, Failure::kException};
  plan.is_in_real_time = true;
  ExpectBrokenByOwnError<Subject>(promise, plan);
}

// The deadlocked thread, and all that it uses, stay until the program ends.
template <typename Subject>
void ExpectDeadlockFound(std::string_view promise) {
  Plan plan;
  plan.is_in_real_time = plan.locks_in_callbacks = true;
  static auto* const kept = new std::vector<std::shared_ptr<void>>();
  const auto calls = std::make_shared<FailingCalls>(plan);
  const auto subject = std::make_shared<Subject>(calls.get());
  kept->insert(kept->end(), {calls, subject});
  const testing::Finding finding =
      PromiseNamed<typename Subject::Suite>(promise).check(*subject);
  EXPECT_EQ(finding.kind, testing::Finding::kBroken) << promise;
  EXPECT_TRUE(finding.is_stuck) << promise << ": " << finding.text;
}

}  // namespace trivet::failing_calls

#endif  // TRIVET_TESTS_TESTING_CONFORMANCE_FAILING_CALLS_H_
