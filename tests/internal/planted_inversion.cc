// SPDX-License-Identifier: Apache-2.0
//
// Takes two mutexes in both orders. `dev.sh check tsan` expects a report.

#include "src/internal/mutex.h"

namespace {

using trivet::internal::Mutex;
using trivet::internal::MutexLock;

void Nest(Mutex* outer, Mutex* inner) {
  const MutexLock outer_lock(outer);
  const MutexLock inner_lock(inner);
}

}  // namespace

int main() {
  Mutex a;
  Mutex b;
  Nest(&a, &b);
  Nest(&b, &a);
}
