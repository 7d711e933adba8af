// SPDX-License-Identifier: Apache-2.0
//
// Makes the mutexes in gRPC's inline classes report their destruction to
// abseil's deadlock detector, also with NDEBUG. internal/mutex.h says what
// happens otherwise. trivet_report_grpc_mutexes in CMake puts this header
// before all others.

#ifndef TRIVET_SRC_IO_GRPC_MUTEXES_H_
#define TRIVET_SRC_IO_GRPC_MUTEXES_H_

// abseil's mutex.h includes these headers. They come first, so that they still
// see the build's own NDEBUG.
#include "absl/base/macros.h"
#include "absl/time/time.h"

#pragma push_macro("NDEBUG")
#undef NDEBUG
#include "absl/synchronization/mutex.h"
#pragma pop_macro("NDEBUG")

#include <cassert>  // Defines assert anew.

#endif  // TRIVET_SRC_IO_GRPC_MUTEXES_H_
