// SPDX-License-Identifier: Apache-2.0
//
// Trial: records the first failed expectation of a promise. The promise
// continues after a failure and returns Result() at the end. The helpers that
// call an adapter make no calls after a failure, because their arguments could
// then be the placeholders that earlier helpers have returned.
//
//   Trial trial(subject.pace());
//   trial.Expect(version == 1, "the first version is not 1");
//   trial.Await([&] { return answered; }, "no answer");
//   return trial.Result();

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_TRIAL_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_TRIAL_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "src/testing/conformance/trial_record.h"
#include "trivet/config.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The state of one asynchronous call. Its callback shares ownership, because it
// may run late.
template <typename T>
struct TrialCall {
  std::optional<T> result;
  int completions = 0;
};

// Returns bytes of all values, in a pattern that reveals a moved or repeated
// block.
inline std::string VariedBytes(size_t size) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i % 257);
  return bytes;
}

inline testing::Finding NeedsHook(const std::string& hook) {
  return testing::Finding::NotChecked("to test this, implement " + hook +
                                      " in the subject");
}

inline testing::Finding NeedsPowerCut(
    const std::string& hook = "RestartWithoutUnsyncedWrites()") {
  return testing::Finding::NotChecked(
      "a missing sync would go unnoticed; to simulate a power cut, implement " +
      hook + " in the subject");
}

inline testing::Finding NeedsRealTime() {
  return testing::Finding::NotChecked(
      "to test this, return a real-time Pace from the subject's pace()");
}

class Trial {
 public:
  explicit Trial(testing::Pace pace) : pace_(std::move(pace)) {}

  bool Expect(bool holds, std::string_view failure) {
    if (!holds) record_->Fail(failure);
    return holds;
  }

  // Like Expect, for a property that the contract only recommends.
  void Advise(bool holds, std::string_view advice) {
    if (!holds && advice_.empty()) advice_ = record_->WithErrors(advice);
  }

  // Returns false without waiting if the trial has already failed.
  bool Await(absl::FunctionRef<bool()> goal, std::string_view failure) {
    return ok() && Expect(pace_.Await(goal), failure);
  }

  // Like Await, for callbacks that call the adapter again. An adapter that
  // holds a mutex during a callback then deadlocks, and could not be destroyed.
  bool AwaitOrStuck(absl::FunctionRef<bool()> goal, std::string_view failure);

  // Runs `start`, and then AwaitOrStuck. The callbacks may run, and deadlock,
  // inside `start`. So in real time `start` runs on a thread that can be
  // abandoned, and `start` must own everything that it uses.
  bool AwaitNestedCalls(std::function<void()> start,
                        absl::FunctionRef<bool()> goal,
                        std::string_view failure);

  // Repeats `succeeds` for the Pace's patience, or until the trial fails.
  bool Retry(absl::FunctionRef<bool()> succeeds);

  // Returns a callback that completes `call`, a TrialCall.
  template <typename Call>
  auto CallbackOf(const std::shared_ptr<Call>& call) const {
    return [call, pace = pace_](auto result) {
      pace.Update([&] {
        call->result = std::move(result);
        ++call->completions;
      });
    };
  }

  // Also notes an error of the adapter's `method`.
  template <typename Call>
  auto CallbackOf(const std::shared_ptr<Call>& call, const char* method) const {
    return [record = record_, method, done = CallbackOf(call)](auto result) {
      record->Note(method, result);
      done(std::move(result));
    };
  }

  // Notes an error of the adapter's `method`, and returns `result`.
  template <typename StatusOrValue>
  StatusOrValue Noted(const char* method, StatusOrValue result) const {
    record_->Note(method, result);
    return result;
  }

  // Waits for `call`. If the trial fails, returns `missing`.
  template <typename T>
  T ResultOf(const TrialCall<T>& call, T missing) {
    Await([&] { return call.result.has_value(); }, "a call was never answered");
    pace_.Update([&] { missing = call.result.value_or(missing); });
    return missing;
  }

  testing::Finding Result() const;

  // Ends a promise early. A failure so far takes precedence over `unchecked`.
  testing::Finding BrokenOr(const testing::Finding& unchecked) const {
    return ok() ? unchecked : Result();
  }

  bool ok() const { return record_->ok(); }
  const testing::Pace& pace() const { return pace_; }
  const std::shared_ptr<TrialRecord>& record() const { return record_; }

 private:
  bool ExpectNotStuck(std::string_view failure);

  const testing::Pace pace_;
  // Callbacks and threads share the record, because they may run late.
  const std::shared_ptr<TrialRecord> record_ = std::make_shared<TrialRecord>();
  std::string advice_;
  bool is_stuck_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_TRIAL_H_
