// SPDX-License-Identifier: Apache-2.0
//
// Records every step of coordinators and participants as a script.

#ifndef TRIVET_SRC_TESTING_RECORDER_TXN_RECORDER_H_
#define TRIVET_SRC_TESTING_RECORDER_TXN_RECORDER_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Sets this thread's StepHookFactories. A driver that the thread opens from now
// on is recorded if a TranscriptSource exists at that time.
TRIVET_EXPORT void InstallTxnRecorder();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RECORDER_TXN_RECORDER_H_
