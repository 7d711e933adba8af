// SPDX-License-Identifier: Apache-2.0
//
// Coordinator runs transactions by two-phase commit. Use it with your own
// adapters: it does all I/O through an Executor, a Transport and a LogStore
// that you supply. See src/manual/extend/own-adapters.md. ElectedCoordinator,
// in trivet/service.h, builds on this class: it adds standbys, and reopens
// itself after a failure.
//
//   auto coordinator = Coordinator::Open(&executor, &net, &log, "bank-1", {});
//   const CommitResult results = (*coordinator)->Commit(
//       key, {{"shard-a", debit}, {"shard-b", credit}}, timeout);
//
// Callbacks run on the executor, one at a time, and never inside the call that
// registered them.
//
// Thread safety: thread-safe.
//
// Destruction: the destructor itself runs all pending callbacks. The callback
// of an unfinished transaction gets kCancelled, but the transaction may still
// commit. If it does, the next coordinator to open the log finishes the commit.
//
// After the destructor returns, no callback runs, no host interface is called,
// and the results of earlier calls to host interfaces are ignored. The
// destructor waits for calls to host interfaces that are running on other
// threads, but never for I/O. It may run inside a callback or inside a call to
// a host interface.
//
// After fork(), the child process's copy of the coordinator sends and writes
// nothing. Its calls fail or do nothing, and run their callbacks inside the
// call. The child must open a new coordinator with a separate log.

#ifndef TRIVET_TXN_COORDINATOR_H_
#define TRIVET_TXN_COORDINATOR_H_

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
struct RoleAccess;
}  // namespace internal

class TRIVET_EXPORT Coordinator {
 public:
  // Claims `log`, replays it and resumes unfinished commits. Open blocks while
  // it waits for the log. Does not own the pointer arguments, which must
  // outlive the coordinator.
  //
  // `name` is the coordinator's transport address, 1 to 479 bytes.
  //
  // For failover, use ElectedCoordinator. If you run your own election, give
  // all candidates the same name and log, and call Open in the holder of a
  // lease. Destroy the coordinator when the lease is lost or Health() fails.
  // Safety depends only on the log, which refuses a former coordinator's
  // appends.
  //
  // See CoordinatorOptions::epoch for when to pass the lease's fencing token.
  // Without that option, a former holder's late Open stops the current
  // coordinator, which you must then reopen.
  //
  // Open writes an id into an empty log. From then on, the log can be opened
  // only under `name`. Do not replace a lost log with an empty one while a
  // participant may still be waiting for a decision. The new coordinator would
  // ignore the participant's inquiries, because their transaction ids contain
  // the id of the lost log.
  //
  // Returns any error of LogStore::Claim, or:
  //   kInvalidArgument  `name` or `options` is invalid, or `options` needs
  //                     records larger than the log's RecordSizeMax.
  //   kAborted          A later epoch has claimed the log.
  //   kDataLoss         The log is damaged, belongs to a participant or another
  //                     coordinator, or has issued the same epoch twice. Or a
  //                     participant has revealed that the log has lost its
  //                     latest records, as after a restore from a backup.
  //   kUnimplemented    A newer version of trivet wrote the log.
  static absl::StatusOr<std::unique_ptr<Coordinator>> Open(
      Executor* executor, Transport* transport, LogStore* log, std::string name,
      CoordinatorOptions options);
  ~Coordinator();

  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // Commits all `branches` or none, at most once for the idempotency key `key`,
  // and retries after conflicts, timeouts and overload until `timeout`. Every
  // resource must implement Resource::PrepareOnce.
  //
  // Returns OK only if the request has committed. CommitResult lists the errors
  // and what to do after each. These errors have further causes here, where the
  // limits named max_... are fields of CoordinatorOptions:
  //   kInvalidArgument   There are no branches or more than max_branches; a
  //                      participant's name is empty, repeated or longer than
  //                      512 bytes; work exceeds max_work_bytes or the
  //                      transport's limit; the key is empty; the key, the line
  //                      or the trace is too long; or the calling thread must
  //                      not block.
  //   kNotFound          Transport::CheckRoute has returned this code for a
  //                      participant.
  //   kDeadlineExceeded  `timeout` has passed. The message says why the last
  //                      try failed.
  //   kAborted           A participant keeps failing to apply an earlier
  //                      commit, without which it would refuse the request.
  //   kCancelled         Drain was called, or the coordinator was destroyed.
  //   kUnavailable       The coordinator has stopped; see Health().
  // After the last two errors, repeat the request on a new Coordinator.
  CommitResult Commit(std::string key, std::vector<Branch> branches,
                      absl::Duration timeout, CommitOptions options = {});

  // Like Commit, but returns immediately, and calls `done` on the executor.
  void CommitAsync(std::string key, std::vector<Branch> branches,
                   absl::Duration timeout, CommitDone done,
                   CommitOptions options = {});

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h. With
  // g++ 12, pass `branches` as a variable inside a co_await expression, not as
  // a list in braces.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto CommitAsync(std::string key, std::vector<Branch> branches,
                                 absl::Duration timeout, const Token& token,
                                 CommitOptions options = {}) {
    return token.template Start<CommitResult>(
        [this, name = std::move(key), all = std::move(branches), timeout,
         how = std::move(options)](CommitDone done) mutable {
          CommitAsync(std::move(name), std::move(all), timeout, std::move(done),
                      std::move(how));
        });
  }

  // Runs `branches` as one transaction without an idempotency key, and neither
  // queues nor retries it. Returns OK only if the transaction has committed.
  // prepare_timeout limits the wait for the votes, and that of `await_apply`.
  //   kFailedPrecondition  A participant has refused the work; see RefusalOf.
  //   kAborted             The transaction was rolled back. Run it again.
  //   kUnknown             The log has failed while it wrote the decision. The
  //                        transaction has committed if the next Open passes
  //                        TxnIdOf(error) to CoordinatorOptions::on_untold.
  //   kCancelled           The coordinator was destroyed, and the transaction
  //                        may still commit.
  // Nothing has committed after any other error:
  //   kInvalidArgument     As from Commit.
  //   kResourceExhausted   max_in_flight transactions are in flight.
  //   kUnavailable         The coordinator has stopped, or Drain was called.
  //   Any error of Transport::CheckRoute, for an undeliverable branch.
  CommitResult TryCommit(std::vector<Branch> branches,
                         CommitOptions options = {});

  // Like TryCommit, but returns immediately, and calls `done` on the executor.
  void TryCommitAsync(std::vector<Branch> branches, CommitDone done,
                      CommitOptions options = {});

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto TryCommitAsync(std::vector<Branch> branches,
                                    const Token& token,
                                    CommitOptions options = {}) {
    return token.template Start<CommitResult>(
        [this, all = std::move(branches),
         how = std::move(options)](CommitDone done) mutable {
          TryCommitAsync(std::move(all), std::move(done), std::move(how));
        });
  }

  // Handles an envelope that the transport has received for this coordinator.
  // The host must call Receive for every such envelope. Undecodable bytes are
  // dropped, and counted in Counters(). Receive never blocks, but it may run
  // protocol steps on the calling thread.
  void Receive(Envelope envelope);

  // Refuses new transactions from now on. Calls `done` once every outcome has
  // been reported and the participants have acknowledged every commit. If the
  // coordinator has stopped, Drain does not wait for acknowledgements. There is
  // no timeout. At the end, the coordinator tells its participants that they
  // may forget its transactions.
  //
  // Drain the coordinator while its participants still run. Skipping Drain is
  // safe, but prepared branches may then wait until the next Open.
  void Drain(absl::AnyInvocable<void() &&> done);

  // Returns OK, or the reason why the coordinator stopped permanently. The code
  // is kAborted if another process has claimed the log. The code is kDataLoss
  // if a participant has revealed that the coordinator's log has lost its
  // latest records, as after a restore from a backup. Any other code is an
  // error of the log, which may be only a failover of its store. A stopped
  // coordinator sends nothing. To recover, destroy it and call Open again.
  absl::Status Health() const;

  // Calls `callback` on the executor once Health() is no longer OK. Destroying
  // a coordinator that has not stopped does not call `callback`.
  void OnStop(absl::AnyInvocable<void() &&> callback);

  // Lists the branches of committed transactions whose participants have not
  // acknowledged the commit. Takes time linear in the number of transactions.
  RoleStatus Status() const;

  // Returns the totals since Open.
  TxnCounters Counters() const;

 private:
  friend struct internal::RoleAccess;
  class Impl;
  explicit Coordinator(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_COORDINATOR_H_
