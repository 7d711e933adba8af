// SPDX-License-Identifier: Apache-2.0
//
// NameSweep: decides when and where a SQL store deletes the rows of locks that
// have been free for a day.
//
// The sweep goes round the table in the order of the names, in short steps that
// hold up no renewal. Grants pay for the steps, so the sweep keeps up with any
// rate of new names. A process takes its first step at once, from the name of
// its first lock, so that processes that take only one lock cover the table
// too.
//
// Before a step deletes rows, it must raise the table's lower bound for new
// tokens above theirs.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_NAME_SWEEP_H_
#define TRIVET_SRC_STORE_NAME_SWEEP_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class NameSweep {
 public:
  static constexpr absl::Duration kKeptFor = absl::Hours(24);
  static constexpr int kRowsPerStep = 1024;

  // Both methods return the name after which a step must begin now, if any.
  std::optional<std::string> OnGrant(const std::string& lock) {
    const MutexLock guard(&mu_);
    if (grants_left_ > 0) --grants_left_;
    if (grants_left_ > 0 || std::exchange(is_stepping_, true))
      return std::nullopt;
    if (!after_.has_value()) after_ = lock;
    return after_;
  }

  // `last` is the step's last name, or "" if it has reached the table's end.
  std::optional<std::string> OnStep(const absl::StatusOr<std::string>& last) {
    const MutexLock guard(&mu_);
    const bool wraps = last.ok() && last->empty() && after_ != "";
    if (last.ok()) after_ = *last;
    if (wraps) return after_;
    is_stepping_ = false;
    grants_left_ = last.ok() ? kGrantsPerStep : kGrantsAfterError;
    return std::nullopt;
  }

 private:
  // With four rows for each grant, at most a fifth of the rows are overdue.
  static constexpr int kGrantsPerStep = kRowsPerStep / 4;
  // The server logs each step of a user who may not delete.
  static constexpr int kGrantsAfterError = 16 * kGrantsPerStep;

  Mutex mu_;
  int grants_left_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_stepping_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<std::string> after_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_NAME_SWEEP_H_
