// SPDX-License-Identifier: Apache-2.0
//
// What is wrong with a role, for its Status and for its log.

#ifndef TRIVET_SRC_TXN_STATUS_ROLE_PROBLEMS_H_
#define TRIVET_SRC_TXN_STATUS_ROLE_PROBLEMS_H_

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/problem_log.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class Coordinator;
class Executor;
class Participant;
class Resource;
class Transport;
struct CoordinatorOptions;
struct ParticipantOptions;

namespace internal {

class RequestEndings;
struct RequestLimits;

// The name of the problem that a resource fails all branches.
// RoleStatus::obstacle may then quote the resource's error too.
inline constexpr char kResourceFailing[] = "resource_failing";

// A RoleStatus, and its warnings in the form that the log needs.
struct TRIVET_EXPORT RoleReport {
  // Adds a warning. `resource_text` is appended to it in `status`, but is
  // withheld from the log, because a resource's error may quote user data.
  void Warn(Problem warning, const std::string& resource_text = "");

  // Returns the problems to log: the warnings, and the branches that have been
  // unfinished for a long time or have a mixed outcome.
  std::vector<Problem> TakeProblems();

  RoleStatus status;
  std::vector<Problem> problems;
};

// Logs that a role has stopped for good.
TRIVET_EXPORT void LogStop(const ProblemLog& log, const absl::Status& why);

// Gives the elected roles, a Host and CallDesk access to the private members of
// a Coordinator or Participant.
struct TRIVET_EXPORT RoleAccess {
  // Like the roles' own Open. DescribeLoss explains `own_remedy`.
  static absl::StatusOr<std::unique_ptr<Coordinator>> Open(
      Executor* executor, Transport* transport, LogStore* log, std::string name,
      CoordinatorOptions options, const char* own_remedy);
  static absl::StatusOr<std::unique_ptr<Participant>> Open(
      Executor* executor, Transport* transport, LogStore* log,
      Resource* resource, std::string name, const ParticipantOptions& options,
      const char* own_remedy);

  // Runs one transaction, and calls `done` on the executor. If `await_apply` is
  // set, `done` gets a commit only after the wait for its acks. But if
  // `released` is given, `done` runs at the decision, and `released` runs after
  // the wait. `released` then follows every Outcome, also one without a wait.
  static void Try(Coordinator& role, std::vector<Branch> branches,
                  RunOptions options, RunDone done,
                  absl::AnyInvocable<void() &&> released = nullptr);

  // Like Coordinator::CommitAsync, but also runs look-ups.
  static void Request(Coordinator& role, RunOptions options,
                      std::vector<Branch> branches, absl::Duration timeout,
                      RunDone done);

  static RoleReport Of(const Coordinator& role);
  static RoleReport Of(const Participant& role);

  // Returns the participant's own address, and those of the coordinators that
  // it has worked with.
  static std::set<std::string> KnownTo(const Participant& role);

  static Epoch EpochOf(const Coordinator& role);
  static RequestLimits LimitsOf(const Coordinator& role);
  static RequestEndings* EndingsOf(Coordinator& role);

  // Tells the participant that work has committed directly in its resource,
  // without a branch. That shows that the resource is not failing.
  static void NoteCommitBeside(Participant& role);

  // Returns whether the callback of an earlier Drain has run or is about to.
  static bool HasDrained(const Coordinator& role);
  static bool HasDrained(const Participant& role);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_ROLE_PROBLEMS_H_
