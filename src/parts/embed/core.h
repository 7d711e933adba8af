// SPDX-License-Identifier: Apache-2.0
//
// Core: the state that is shared by all logs, registers and resources in one
// KeyValueStore. Each of their operations runs as a *job*, a function on the
// Journal's thread.
//
// Thread safety: only the journal's thread may use locks() and branches().

#ifndef TRIVET_SRC_PARTS_EMBED_CORE_H_
#define TRIVET_SRC_PARTS_EMBED_CORE_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/reservation.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/rows/branches.h"
#include "src/parts/embed/rows/row_locks.h"
#include "src/parts/embed/rows/row_rules.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/storage.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT Core {
 public:
  // See Storage::Open. A Cluster passes `rules` to observe the store.
  static absl::StatusOr<std::shared_ptr<Core>> Open(
      KeyValueStore* store, StoreUser user, const StorageOptions& options,
      std::shared_ptr<RowRules> rules = nullptr);

  Core(KeyValueStore* store, const StorageOptions& options);
  ~Core() { journal_.Stop(); }

  MonotonicTime Now() const { return journal_.Now(); }
  Journal& journal() { return journal_; }
  RowLocks& locks() { return locks_; }
  Branches& branches() { return branches_; }
  // Returns the `rules` that were passed to Open, which may be null.
  RowRules* rules() const { return rules_.get(); }
  size_t key_size_max() const { return key_size_max_; }
  absl::Duration key_retention() const { return key_retention_; }
  // False during the replay after a repair, in which refusals are neither
  // stored nor found.
  bool keeps_refusals() const { return keeps_refusals_; }

  // Adds the writes of `rows` to `edit`, and returns whether there are any.
  // This call can also change state in memory, so the calling job must not fail
  // afterwards. A failure would discard `edit`, but would not undo the changes
  // in memory.
  bool Commit(const TouchedRows& rows, Edit* edit);

  // Cancels the requests of `owner` that are waiting for row locks, and blocks
  // until all earlier jobs have finished.
  void Finish(const void* owner);

 private:
  // This member is destroyed last, when the journal can no longer write.
  std::unique_ptr<internal::Reservation> reservation_;
  const absl::Duration key_retention_;
  const bool keeps_refusals_;
  size_t key_size_max_ = 0;
  std::shared_ptr<RowRules> rules_;
  RowLocks locks_;
  Branches branches_{&locks_, &journal_};
  Journal journal_;
};

// The base class of an object that posts jobs which use `this`. The subclass's
// destructor must call Close, which waits for those jobs.
class CoreUser {
 protected:
  explicit CoreUser(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  // Calls Journal::Run, unless Close has begun. In that case, calls `done` at
  // once with an error. The case arises when a callback starts a new operation
  // during Close.
  template <typename Operation, typename Done>
  void Run(Operation operation, Done done,
           Journal::Patience patience = Journal::kFails) {
    if (is_closing_) return std::move(done)(Closing());
    core_->journal().Run(std::move(operation), std::move(done), patience);
  }

  void Close() {
    is_closing_ = true;
    core_->Finish(this);
  }

  static absl::Status Closing() {
    return absl::UnavailableError("the store is being closed");
  }

  const std::shared_ptr<Core> core_;
  std::atomic<bool> is_closing_{false};
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_CORE_H_
