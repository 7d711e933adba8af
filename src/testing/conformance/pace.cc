// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/pace.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

struct Pace::State {
  internal::Mutex mu;
  absl::Duration patience;
  absl::AnyInvocable<void(absl::Duration)> run;  // nullptr: real time.
};

Pace::Pace(absl::Duration patience) : state_(std::make_shared<State>()) {
  state_->patience = patience;
}

Pace::Pace(absl::AnyInvocable<void(absl::Duration)> run)
    : Pace(absl::Seconds(60)) {
  state_->run = std::move(run);
}

bool Pace::is_virtual() const { return state_->run != nullptr; }

absl::Duration Pace::patience() const { return state_->patience; }

void Pace::Update(absl::FunctionRef<void()> change) const {
  const internal::MutexLock lock(&state_->mu);
  change();
}

bool Pace::Await(absl::FunctionRef<bool()> goal) const {
  return AwaitFor(patience(), goal);
}

bool Pace::AwaitFor(absl::Duration patience,
                    absl::FunctionRef<bool()> goal) const {
  if (!is_virtual()) {
    const internal::MutexLock lock(&state_->mu);
    return state_->mu.AwaitWithTimeout(goal, patience);
  }
  // Double the step: an early goal is overshot by at most about a factor of
  // two, and a timeout takes few steps.
  absl::Duration step = absl::Microseconds(100);
  for (absl::Duration passed; passed < patience; passed += step) {
    if (goal()) return true;
    step = std::min(2 * step, absl::Milliseconds(100));
    state_->run(step);
  }
  return goal();
}

void Pace::Pass(absl::Duration span) const {
  if (is_virtual()) {
    state_->run(span);
  } else {
    AwaitFor(span, [] { return false; });
  }
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
