// SPDX-License-Identifier: Apache-2.0
//
// MysqlLeaseQueue: sends the requests that arrive during one round trip as the
// next batch, so that the rate of requests does not depend on the distance.
//
// It opens up to three connections, each when it is first needed:
//
//   1  any request, in order
//   2  renewals, while the first connection is busy
//   3  lists, and writes to a row that another transaction has kept locked
//
// Thread safety: thread-safe. Create it with MakeForkSafe.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_QUEUE_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_QUEUE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_lease_batch.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/store/name_sweep.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class MysqlLeaseQueue : public ForkGuard {
 public:
  // The destructor waits for the current batches, and fails the other requests.
  MysqlLeaseQueue(const std::shared_ptr<const MysqlTarget>& target,
                  const MysqlConnection::SetUp& set_up);

  // Both methods call `done` on a connection's thread. After some errors, they
  // call it before they return.
  void Add(MysqlLeaseRequest request);
  void List(const std::string& prefix,
            LockBackend::Done<std::vector<HeldLease>> done);

  uint64_t progress() const { return lanes_.progress(); }

 private:
  // A queue of requests for one connection. `mu_` guards its fields.
  struct Line {
    std::deque<MysqlLeaseRequest> waiting;
    // Whether a task to run the next batch is queued in `lanes_`.
    bool is_scheduled = false;
  };

  Line* LineOf(const MysqlLeaseRequest& request)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Schedule(Line* line);
  void Take(Line* line, MysqlLeaseBatch* batch);
  void Finish(Line* line, MysqlLeaseBatch* batch);
  void NoteBlockedLocks(const MysqlLeaseBatch& batch);
  void RefreshServerRecord();
  void SweepNames(const std::optional<std::string>& after);
  void FailAll(Line* line, const absl::Status& error);

  Mutex mu_;
  Line ordinary_;
  Line renewals_;
  Line blocked_;
  std::set<std::string> blocked_locks_ ABSL_GUARDED_BY(mu_);
  MonotonicTime refresh_at_ ABSL_GUARDED_BY(mu_);
  NameSweep name_sweep_;
  const std::shared_ptr<MysqlLanes> owner_;
  // Callbacks use this reference, because they may run while `owner_` is being
  // destroyed.
  MysqlLanes& lanes_ = *owner_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_QUEUE_H_
