// SPDX-License-Identifier: Apache-2.0
//
// ResourceWaiter: lists and finishes branches for the runs of recovery, so that
// a slow resource delays only its own branches.
//
// A resource may call a slow API for each branch. So its calls run side by
// side, and its time in one run is limited. After each second of waiting for
// resources, the waiter runs an *interlude*, in which recovery finishes the
// prepared branches of the other databases. A SQL database gets plain blocking
// calls. Once the process is exiting, each resource has one more time limit,
// which all remaining runs share.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_RESOURCE_WAITER_H_
#define TRIVET_SRC_PARTS_DATABASES_RESOURCE_WAITER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/databases/recovery_clock.h"
#include "src/parts/databases/resource_calls.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ResourceWaiter {
 public:
  // The argument is the resource for which the run is waiting.
  using Interlude = std::function<void(const Database*)>;

  // The arguments of these functions start with the index of a branch.
  using Skip = absl::FunctionRef<bool(size_t)>;
  using OnResult = absl::FunctionRef<void(size_t, const absl::Status&)>;

  // `sources` must outlive this object.
  explicit ResourceWaiter(const RecoverySources* sources) : sources_(sources) {}

  // Renews the time limits of a run. A waiter that is used inside an interlude
  // does not get this call. It waits only briefly for each resource, because
  // the main run will give that resource its full time.
  void BeginRun(Interlude interlude, std::function<bool()> is_exiting);

  absl::StatusOr<std::vector<Database::PreparedBranch>> ListPrepared(
      Database* database);

  // Calls `on_result` as soon as a branch's result is known. A resource's
  // branch gets no result if there is no time for it, or if `skip` says so.
  void Finish(Database* database,
              const std::vector<Database::BranchToFinish>& branches, Skip skip,
              OnResult on_result);

  // The resources for which a wait has timed out.
  const std::set<const Database*>& silent() const { return silent_; }

 private:
  // Each kind of call has its own time limit, so that calls that hang cannot
  // starve the other kinds. A check is the commit of a branch that the resource
  // no longer lists, and may reveal a loss.
  enum class Kind { kCommit, kAbort, kCheck };
  using StartCall = absl::FunctionRef<void(size_t, ResourceCalls::Done)>;
  struct Round;

  // What a resource has done since the process began to exit.
  struct AtExit {
    bool HasTime() const;

    absl::Duration spent;  // The time of the calls that finish branches.
    bool has_failed = false;
    absl::Status list_error;
  };

  static Kind KindOf(const Database::BranchToFinish& branch);
  void CallAll(Database* resource, size_t count, StartCall start, Skip skip,
               OnResult on_result, absl::Duration* spent, AtExit* at_exit);
  void AwaitAnswer(Database* resource, Round* round);

  const RecoverySources* sources_;
  Interlude interlude_;
  std::function<bool()> is_exiting_ = [] { return false; };
  std::map<const Database*, AtExit> at_exit_;
  // The time spent waiting for resources since the last interlude.
  absl::Duration since_interlude_;
  std::map<std::pair<const Database*, Kind>, absl::Duration> spent_;
  std::set<const Database*> silent_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RESOURCE_WAITER_H_
