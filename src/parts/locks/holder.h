// SPDX-License-Identifier: Apache-2.0
//
// Produces the names of lock holders: this process's default name, and the
// names of other holders for error messages. Locks and the command-line tool
// use them.

#ifndef TRIVET_SRC_PARTS_LOCKS_HOLDER_H_
#define TRIVET_SRC_PARTS_LOCKS_HOLDER_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns "HOST:PID", which is the default of LocksOptions::owner.
TRIVET_EXPORT std::string DefaultOwner();

// Adds the holders of a lock to the error of a failed wait for that lock.
// Thread-safe.
class TRIVET_EXPORT HolderNames {
 public:
  // If `error` is a timeout, appends the lock's holders to its message.
  // Reading the holders from the store blocks for up to a second. Such reads
  // would delay the grants to this process's other waiters. So if there are
  // other waiters (`others_wait`), the calls for one lock reuse the result of a
  // single read for up to 5 s.
  absl::Status AddTo(const absl::Status& error, std::string_view lock,
                     bool others_wait, LockBackend* backend,
                     const Executor& executor);

 private:
  Mutex mu_;
  MonotonicTime forget_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
  // The latest description of each lock's holders.
  std::map<std::string, std::string> recent_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_HOLDER_H_
