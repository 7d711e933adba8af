// SPDX-License-Identifier: Apache-2.0
//
// BorrowedLocks: lets a LockedWorker run on a LockClient that the user owns.

#ifndef TRIVET_SRC_PARTS_LOCKS_BORROWED_LOCKS_H_
#define TRIVET_SRC_PARTS_LOCKS_BORROWED_LOCKS_H_

#include <memory>

#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT BorrowedLocks {
 public:
  // Returns Locks that use `client`, with its executor and its backend. They
  // start no thread, and their end leaves the client's other locks alone.
  // `client` and `log` must outlive them. REQUIRES: RequestStop is not called.
  static std::unique_ptr<Locks> Over(LockClient* client, const EventLog* log);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_BORROWED_LOCKS_H_
