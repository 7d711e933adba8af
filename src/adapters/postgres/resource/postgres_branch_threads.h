// SPDX-License-Identifier: Apache-2.0
// PostgresBranchThreads: the threads of a PostgresResource, each with its own
// connection. Some threads never run branches, because a branch that waits for
// a row can continue only after another branch is finished.
//
// Branches begin in the order of their queue, and after the commits that
// arrived before them. Each deadlock halves, for a while, the number of
// branches that run at once. If only one runs at a time, all participants lock
// rows in the same order.
//
// A branch with a request key is *overdue* once it has been queued for 100 ms.
// An overdue branch takes any free connection, and waits for a lock only as
// long as a few round trips take. It then votes kHeldRow, and its request
// pauses at the coordinator. So many requests for one row cannot cause a long
// queue.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_THREADS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_THREADS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_resource_statements.h"
#include "src/adapters/postgres/resource/postgres_row_watch.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "src/parts/databases/resource/expiry_clock.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresBranchThreads {
 public:
  using Call = absl::AnyInvocable<void(PostgresResourceStatements&,
                                       const PostgresTerm&)>;

  PostgresBranchThreads(PostgresTarget target, SqlWork work,
                        PostgresResourceOptions options);
  ~PostgresBranchThreads();

  absl::Status Start();

  // Each call belongs to the term (the participant and its epoch) that is
  // current when the call is queued, not when it runs.
  void Prepare(TxnContext branch, std::string work, bool stores_refusal,
               ResourceDone<Vote> done);
  void Apply(const TxnId& id, Decision decision,
             ResourceDone<absl::Status> done);
  void Post(Call call) { PostJob(kOther, std::move(call)); }

  // Drops the branch if it is still queued, and otherwise cancels its
  // statement.
  void Interrupt(const TxnId& id);

  // Sets the term of later calls. A call does not say who has made it, so one
  // object cannot serve both a Participant and a ResourceDatabase.
  absl::Status SetTerm(absl::StatusOr<PostgresTerm> term);

  PostgresServerState* server() { return &server_; }
  ExpiryClock* expiry() { return &expiry_; }
  const PostgresRowWatch& watch() const { return watch_; }
  const PostgresResourceOptions& options() const { return options_; }

 private:
  enum Kind { kBranch, kOverdueBranch, kCommit, kOther };
  struct Job {
    Kind kind;
    uint64_t arrival;
    Call call;
    PostgresTerm term;
  };
  struct QueuedBranch {
    // Whether a coordinator repeats the branch's request after a no vote.
    bool IsRetried() const { return !context.key.empty() && !term.is_database; }

    TxnContext context;
    std::string work;
    bool stores_refusal;
    ResourceDone<Vote> done;
    MonotonicTime since;
    uint64_t arrival;
    PostgresTerm term;
    bool may_wait = true;  // Whether the branch may wait for a row lock.
  };
  struct Worker {
    bool runs_branches = false;
    // Guarded by mu_. Whether the thread had a connection after its last job.
    bool is_connected = false;
    // Guarded by mu_. The thread's job, which stays here until it is finished.
    std::optional<Job> job;
  };

  void PostJob(Kind kind, Call call);
  void RunBranch(QueuedBranch branch, PostgresResourceStatements& statements);
  void Serve(Worker* worker);
  std::optional<Job> AwaitJob(Worker* worker, bool is_connected);
  void Rest(const Worker& worker) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Dispatch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::optional<Job> TakeJobFor(const Worker& worker)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsAborted(const TxnId& id);
  void Finish(const Job& job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool MayBeginBranch() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsOverdue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasQueue();
  void Narrow();
  void WidenWithTime() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  PostgresServerState server_;
  const SqlWork work_;
  const PostgresResourceOptions options_;
  ExpiryClock expiry_;

  Mutex mu_;
  PostgresTerm term_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t arrivals_ ABSL_GUARDED_BY(mu_) = 0;
  // The arrival numbers of the commits that are not finished.
  std::set<uint64_t> commits_ ABSL_GUARDED_BY(mu_);
  // The number of running jobs of the kind kBranch.
  int running_ ABSL_GUARDED_BY(mu_) = 0;
  // The current limit on `running_`.
  int width_ ABSL_GUARDED_BY(mu_);
  MonotonicTime widen_at_ ABSL_GUARDED_BY(mu_);
  std::deque<QueuedBranch> preparing_ ABSL_GUARDED_BY(mu_);
  // Has an entry for each running branch, which says whether the branch was
  // aborted.
  std::map<TxnId, bool> is_aborted_ ABSL_GUARDED_BY(mu_);
  std::deque<Job> finishing_ ABSL_GUARDED_BY(mu_);
  std::vector<Worker*> idle_ ABSL_GUARDED_BY(mu_);
  std::deque<Worker> workers_;
  PostgresRowWatch watch_;
  std::deque<BackgroundThread> threads_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_THREADS_H_
