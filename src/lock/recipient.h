// SPDX-License-Identifier: Apache-2.0
//
// Recipient: says whether a result goes to a user's callback, or only wakes a
// thread that is inside a blocking call.

#ifndef TRIVET_SRC_LOCK_RECIPIENT_H_
#define TRIVET_SRC_LOCK_RECIPIENT_H_

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

enum class Recipient {
  kCallback,
  // The callback is trivet's own, and runs no code of the user. It may run on
  // any thread, also inside the call that takes it. See Pump::WakeCaller.
  kBlockedThread,
};

// The operations on a Lease that only trivet itself uses.
class TRIVET_EXPORT LeaseAccess {
 public:
  // Like Lease::ReleaseAsync, but with a `recipient`.
  static void Release(const Lease& lease,
                      absl::AnyInvocable<void(absl::Status) &&> done,
                      Recipient recipient);

  // Makes any release of `lease` wait until the time that the lease has left
  // now is over. The LockClient's shutdown does not wait.
  static void KeepForTimeLeft(const Lease& lease);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_RECIPIENT_H_
