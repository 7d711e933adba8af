// SPDX-License-Identifier: Apache-2.0
//
// ResourceWaiter: lists and finishes branches for one run of recovery, so that
// a slow resource delays only its own branches.
//
// A resource may call a slow API for each branch. So its calls run side by
// side, and its time in one run is limited. After each second of waiting for
// resources, the waiter runs an *interlude*, in which recovery finishes the
// prepared branches of the other databases. A SQL database gets plain blocking
// calls.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_DATABASES_RESOURCE_WAITER_H_
#define TRIVET_SRC_DATABASES_RESOURCE_WAITER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/databases/recovery_clock.h"
#include "src/databases/resource_calls.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ResourceWaiter {
 public:
  // The argument is the resource for which the run is waiting.
  using Interlude = std::function<void(const Database*)>;

  // The result of each branch, or nullopt if there was no time for the branch.
  using Results = std::vector<std::optional<absl::Status>>;

  // `sources` must outlive this object. A waiter that is used inside an
  // interlude has no `interlude` itself. It waits only briefly for each
  // resource, because the main run will give that resource its full time.
  explicit ResourceWaiter(const RecoverySources* sources,
                          Interlude interlude = nullptr)
      : sources_(sources), interlude_(std::move(interlude)) {}

  absl::StatusOr<std::vector<Database::PreparedBranch>> ListPrepared(
      Database* database);
  Results Finish(Database* database,
                 const std::vector<Database::BranchToFinish>& branches);

  // The resources for which a wait has timed out.
  const std::set<const Database*>& silent() const { return silent_; }

 private:
  // Each kind of call has its own time limit, so that calls that hang cannot
  // starve the other kinds. A check is the commit of a branch that the resource
  // no longer lists, and may reveal a loss.
  enum class Kind { kCommit, kAbort, kCheck };
  using StartCall = absl::FunctionRef<void(size_t, ResourceCalls::Done)>;
  struct Round;

  static Kind KindOf(const Database::BranchToFinish& branch);
  Results CallAll(Database* resource, size_t count, StartCall start,
                  absl::Duration* spent);
  void AwaitAnswer(Database* resource, Round* round);

  const RecoverySources* sources_;
  Interlude interlude_;
  // The time spent waiting for resources since the last interlude.
  absl::Duration since_interlude_;
  std::map<std::pair<const Database*, Kind>, absl::Duration> spent_;
  std::set<const Database*> silent_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_RESOURCE_WAITER_H_
