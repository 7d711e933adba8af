// SPDX-License-Identifier: Apache-2.0

#include "trivet/host/executor.h"

// Like the timer that a destroyed role leaves on its host's executor.
extern "C" void MakeTimer(trivet::Executor::Task* timer, bool* has_run) {
  *timer = [has_run] { *has_run = true; };
}
