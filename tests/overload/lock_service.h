// SPDX-License-Identifier: Apache-2.0

#ifndef TRIVET_TESTS_OVERLOAD_LOCK_SERVICE_H_
#define TRIVET_TESTS_OVERLOAD_LOCK_SERVICE_H_

#include <memory>

#include "tests/overload/service.h"

namespace trivet {
namespace overload {

enum class LockStore {
  kQueue,    // A fair lock server that wakes its waiters.
  kCas,      // CasLockBackend, on a store that takes calls in parallel.
  kSlowCas,  // CasLockBackend, on a BlockingStore with one connection.
};

enum class LockCall { kLock, kTryLock, kLockAll, kJob, kSemaphore };

// Three processes, each with one LockClient. A caller holds its lease for
// 10 ms. Each process also holds one lease for the whole run.
std::unique_ptr<Service> NewLockService(const Environment& env, LockStore store,
                                        LockCall method, Keys keys);

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_LOCK_SERVICE_H_
