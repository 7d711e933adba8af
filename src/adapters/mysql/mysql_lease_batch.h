// SPDX-License-Identifier: Apache-2.0
//
// MysqlLeaseBatch: requests for leases that share one round trip and one
// commit. The writes run in the order of their locks, so that two batches do
// not deadlock. One SELECT after the commit serves all reads.
//
// An Acquire that is alone in its batch is first sent without that SELECT,
// because its UPDATE reports the two usual results: a grant, or a held lock. A
// missing row, a grace period or an outdated server record takes another round
// trip.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_BATCH_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct MysqlLeaseAnswer {
  // Set if the write has changed its row. For a grant, the value is the token.
  std::optional<uint64_t> written;
  // The locks among the request's `reads` that are held.
  std::vector<HeldLease> held;
  // The server's time. It is valid for a request without a write.
  absl::Time now;
  // What is left of the request's grace period, or zero.
  absl::Duration grace_left;
};

struct MysqlLeaseRequest {
  enum class Kind { kRead, kAcquire, kRenew, kEnd };

  Kind kind = Kind::kRead;
  std::string lock;  // The lock whose row `write` changes.
  // A statement from mysql_lease_sql.h. It is empty for kRead.
  std::string write;
  std::vector<std::string> reads;
  LockBackend::Done<MysqlLeaseAnswer> done;
  absl::Duration timeout = absl::InfiniteDuration();  // See AnswerTimeout.
  absl::Duration grace = absl::ZeroDuration();        // See GracePeriod.

  // These are set when the request is repeated: because its lock may have no
  // row yet, because the server record was outdated, or because another
  // request's locked row has rolled the batch back.
  bool adds_row = false;
  bool has_met_old_record = false;
  bool was_rolled_back = false;
};

class MysqlLeaseBatch {
 public:
  bool empty() const { return requests_.empty(); }
  const std::vector<MysqlLeaseRequest>& requests() const { return requests_; }

  bool HasRoomFor(const MysqlLeaseRequest& request) const;
  void Add(MysqlLeaseRequest request);

  // Returns an error only if the connection is lost.
  absl::Status Run(MysqlConnection& mysql);

  // These are valid after Run. If the batch has failed on a row that another
  // transaction has locked, blocked_lock() is the name in that row. Otherwise
  // it is empty.
  const absl::Status& status() const { return status_; }
  const std::string& blocked_lock() const { return blocked_lock_; }

  // Calls back the requests that are complete, and returns the others. The
  // caller must run those again, before any later request.
  std::vector<MysqlLeaseRequest> Finish();

 private:
  // Whether the batch is the first attempt of a single Acquire.
  bool CanSkipRead() const;
  std::string Sql() const;
  std::string LeasesSql() const;
  absl::Status Parse(const MysqlReply& reply);
  void FindBlockedLock(MysqlConnection& mysql);
  MysqlLeaseAnswer AnswerTo(size_t request) const;
  // Returns whether the request must run again to get its final answer.
  bool MustRepeat(MysqlLeaseRequest* request,
                  absl::StatusOr<MysqlLeaseAnswer>* answer) const;

  std::vector<MysqlLeaseRequest> requests_;
  // Maps a lock's name to the indexes of its writes in `requests_`.
  std::multimap<std::string, size_t> writes_;
  std::set<std::string> reads_;
  size_t size_ = 0;         // The approximate size of the statements, in bytes.
  bool has_grace_ = false;  // Whether a request has a grace period.

  bool skips_read_ = false;
  bool is_held_by_other_ = false;  // Valid only if `skips_read_`.
  absl::Status status_;
  std::string blocked_lock_;
  std::map<size_t, uint64_t> written_;
  std::map<std::string, LeaseHolder> held_;
  absl::Time now_;
  // Unset if the server record was outdated. `recorded_` then has the result of
  // the update.
  std::optional<absl::Time> grace_begin_;
  absl::Status recorded_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_LEASE_BATCH_H_
