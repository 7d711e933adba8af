// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/store_hold.h"

#include <thread>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/conformance/trial.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A call counts as blocked after this time. Waiting for longer would miss a
// client that blocks until a timeout of its own.
constexpr absl::Duration kBlockedAfter = absl::Milliseconds(200);

// The promise counts as broken only if a call blocks in each of this many
// rounds.
constexpr int kHeldRounds = 5;

// This pause lets the adapter's own thread reach the store. If that thread
// holds a mutex while it waits for the store, the next call then blocks.
constexpr absl::Duration kPauseAfterCall = absl::Milliseconds(10);

}  // namespace

testing::Finding StoreHold::Try(const Hook& hook, Trial& trial, Round round) {
  const char* blocked_method = nullptr;
  for (int i = 0; i < kHeldRounds; ++i) {
    StoreHold hold(hook, trial);
    round(hold);
    if (!hold.has_hook_) {
      return trial.BrokenOr(testing::Finding::NotChecked(
          "a call that blocks would go unnoticed; to make the store hang, "
          "implement HoldUpStore() in the subject"));
    }
    if (hold.has_written_while_held_) {
      return trial.BrokenOr(testing::Finding::NotChecked(
          "a write succeeded after HoldUpStore(true); the hook must keep the "
          "store from answering"));
    }
    blocked_method = hold.blocked_method_;
    if (blocked_method == nullptr || !trial.ok()) return trial.Result();
  }
  // A failure of the trial is never excused as a stall of the machine.
  trial.Expect(false, absl::StrCat(blocked_method, " blocked for more than ",
                                   absl::FormatDuration(kBlockedAfter),
                                   " while the store was held up; return at "
                                   "once, and wait for the store "
                                   "on a thread of your own"));
  return trial.Result();
}

bool StoreHold::Begin() {
  has_hook_ = trial_.ok() && hook_(true);
  return has_hook_;
}

void StoreHold::Call(const char* method, absl::FunctionRef<void()> call) {
  if (blocked_method_ != nullptr || !trial_.ok()) return;
  const testing::Pace real_time;
  bool has_returned = false;
  std::thread watchdog([&] {
    if (real_time.AwaitFor(kBlockedAfter, [&] { return has_returned; })) return;
    blocked_method_ = method;
    hook_(false);
  });
  trial_.record()->Guard(call);
  real_time.Update([&] { has_returned = true; });
  watchdog.join();
  trial_.pace().Pass(kPauseAfterCall);
}

void StoreHold::End() {
  if (blocked_method_ == nullptr) {
    trial_.pace().Update(
        [this] { has_written_while_held_ = answers_->has_written; });
    hook_(false);
  }
  trial_.Await([this] { return answers_->missing <= 0; },
               "a call was never answered after the store had been held up");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
