// SPDX-License-Identifier: Apache-2.0
//
// What `trivet lock status`, `list` and `break` have in common.

#ifndef TRIVET_SRC_CLI_LOCK_HOLDERS_H_
#define TRIVET_SRC_CLI_LOCK_HOLDERS_H_

#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct ShownHolder : internal::Holding {
  using Holding::Holding;

  bool is_foreign() const { return holder.token == FencingToken(); }

  std::string Foreigner() const;  // REQUIRES: is_foreign().

  // Returns this holder's line in the output of `trivet lock status`.
  std::string Line() const;

  // Returns a text such as "shared, slot 3" or "waiting in line". For the
  // holder of an exclusive lock, it returns `if_exclusive`.
  std::string State(const char* if_exclusive) const;

  // Whether this owner only waits for the lock: either in the lock's queue, or
  // as a writer that holds a shared lock's gate while readers still hold slots.
  bool is_waiting = false;
};

// Asks the user on `err` to type `word`. Fails with kCancelled if the answer on
// `in` is anything else.
absl::Status Confirm(const std::string& word, std::istream& in,
                     std::ostream& err);

// An open store, with blocking calls. The holders are sorted by lock and slot.
class HolderStore {
 public:
  // Opens the store and calls `use`. Prints any error and the store's warnings
  // to standard error, and returns the exit status.
  static int With(const StoreChoice& choice, std::ostream& out,
                  absl::FunctionRef<absl::Status(const HolderStore&)> use);

  absl::StatusOr<std::vector<ShownHolder>> Of(const std::string& lock) const;

  // The leases whose names start with `prefix`, as they are stored.
  absl::StatusOr<std::vector<HeldLease>> Under(const std::string& prefix) const;

  // The leases named `lock`#...: the records of that job, and the parts of that
  // shared lock. If listing fails, or is slow on Redis, RelatedTo reads the
  // most common names instead. `gap` then says what may be missing, and why.
  struct Related {
    std::vector<HeldLease> leases;
    absl::Status gap;
  };
  absl::StatusOr<Related> RelatedTo(const std::string& lock) const;

  // Prints a line on standard error.
  void Note(const std::string& text) const {
    reporter_->Print("note: " + text);
  }

  // Returns the holders of `leases`. Leaves out the records of jobs, which are
  // stored as leases but are not locks.
  static std::vector<ShownHolder> HoldersIn(
      const std::vector<HeldLease>& leases);

  // As LockBackend::BreakLease.
  absl::StatusOr<bool> Break(const HeldLease& lease) const;
  absl::Status Release(const LeaseKey& key) const;

 private:
  HolderStore(LockBackend* backend, Executor* executor, Reporter* reporter,
              absl::Status* missing, bool scans)
      : backend_(backend),
        executor_(executor),
        reporter_(reporter),
        missing_(missing),
        scans_(scans) {}

  absl::StatusOr<std::vector<HeldLease>> UnderUnlessSlow(
      const std::string& prefix) const;

  // A store that does not exist yet has no leases.
  template <typename Start>
  absl::StatusOr<std::vector<HeldLease>> Read(Start start) const;

  template <typename T, typename Start>
  absl::StatusOr<T> Call(Start start) const;

  LockBackend* const backend_;  // May be null if the store is missing.
  Executor* const executor_;
  Reporter* const reporter_;
  // An error that says which part of the store does not exist yet, or OK.
  absl::Status* const missing_;
  // Whether listing the leases reads all keys of the store, including those of
  // other applications.
  const bool scans_;
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_HOLDERS_H_
