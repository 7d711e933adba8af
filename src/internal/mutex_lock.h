// SPDX-License-Identifier: Apache-2.0
//
// Scoped locks that compile without warnings on every abseil release. Old
// releases take the mutex by pointer only; those from 2026 on deprecate that.

#ifndef TRIVET_SRC_INTERNAL_MUTEX_LOCK_H_
#define TRIVET_SRC_INTERNAL_MUTEX_LOCK_H_

#include "absl/base/config.h"
#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20260000

using MutexLock = absl::MutexLock;
using ReaderMutexLock = absl::ReaderMutexLock;

#else

class ABSL_SCOPED_LOCKABLE MutexLock : absl::MutexLock {
 public:
  explicit MutexLock(absl::Mutex* mu) ABSL_EXCLUSIVE_LOCK_FUNCTION(mu)
      : absl::MutexLock(*mu) {}
  ~MutexLock() ABSL_UNLOCK_FUNCTION() {}
};

class ABSL_SCOPED_LOCKABLE ReaderMutexLock : absl::ReaderMutexLock {
 public:
  explicit ReaderMutexLock(absl::Mutex* mu) ABSL_SHARED_LOCK_FUNCTION(mu)
      : absl::ReaderMutexLock(*mu) {}
  ~ReaderMutexLock() ABSL_UNLOCK_FUNCTION() {}
};

#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_MUTEX_LOCK_H_
