// SPDX-License-Identifier: Apache-2.0
//
// Coordinator runs transactions by two-phase commit. Use it with your own
// adapters: it does all I/O through an Executor, a Transport and a LogStore
// that you supply. See src/manual/extend/own-adapters.md. ElectedCoordinator,
// in trivet/service.h, builds on this class: it adds standbys, and reopens
// itself after a failure.
//
//   auto coordinator =
//       Coordinator::Open(&executor, &net, &log, "bank-1", {});
//   const absl::StatusOr<std::vector<std::string>> results =
//       (*coordinator)->RunOrError({{"shard-a", debit}, {"shard-b", credit}});
//
// Callbacks run on the executor, one at a time, and never inside the call that
// registered them.
//
// Thread safety: thread-safe.
//
// Destruction: the destructor itself runs all pending callbacks. The callback
// of an unfinished transaction gets kCancelled, but the transaction may still
// commit. If it does, the next coordinator to open the log finishes the commit
// and lists it in Untold().
//
// After the destructor returns, no callback runs, no host interface is called,
// and the results of earlier calls to host interfaces are ignored. The
// destructor waits for calls to host interfaces that are running on other
// threads, but never for I/O. It may run inside a callback or inside a call to
// a host interface.
//
// After fork(), the child process's copy of the coordinator sends and writes
// nothing. Its calls fail with kFailedPrecondition or do nothing, and run their
// callbacks inside the call. The child must open a new coordinator with a
// separate log.

#ifndef TRIVET_TXN_COORDINATOR_H_
#define TRIVET_TXN_COORDINATOR_H_

#include <cstddef>
#include <memory>
#include <optional>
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
  using RunDone = absl::AnyInvocable<void(absl::StatusOr<Outcome>) &&>;
  using ResultsDone =
      absl::AnyInvocable<void(absl::StatusOr<std::vector<std::string>>) &&>;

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

  // Runs one transaction and calls `done` on the executor. An abort or an
  // unknown decision is reported as an Outcome, not as an error. A commit is
  // reported once the decision is durable in the log, possibly before the
  // participants have applied it. This call does not retry; RunOnceAsync does.
  //
  // Every error except kCancelled means that the transaction never began. The
  // limits named max_... are fields of CoordinatorOptions.
  //   kInvalidArgument     There are no branches or more than max_branches; a
  //                        participant's name is empty, repeated or longer than
  //                        512 bytes; work exceeds max_work_bytes; the key or
  //                        the trace is too long; or the timeout is not
  //                        positive and finite.
  //   kResourceExhausted   max_in_flight transactions are in flight.
  //   kFailedPrecondition  The coordinator has stopped, or Drain was called.
  //                        Note that Outcome::ToStatus returns the same code
  //                        if a participant has refused the work.
  //   kCancelled           The coordinator was destroyed; see Destruction.
  //   Any error of Transport::CheckRoute, for an undeliverable branch. If a
  //   branch with a key is too large, the code is kInvalidArgument.
  void RunAsync(std::vector<Branch> branches, RunDone done);

  // Like the overload above, with options such as an idempotency key.
  void RunAsync(std::vector<Branch> branches, RunOptions options, RunDone done);

  // These overloads take a completion token in place of `done`, and return a
  // future or an awaitable; see trivet/host/completion.h. With g++ 12, pass
  // `branches` as a variable inside a co_await expression, not as a list in
  // braces.
  template <typename Token, typename = typename Token::IsCompletionToken>
  auto RunAsync(std::vector<Branch> branches, RunOptions options,
                const Token& token) {
    return token.template Start<absl::StatusOr<Outcome>>(
        [this, all = std::move(branches),
         how = std::move(options)](RunDone done) mutable {
          RunAsync(std::move(all), std::move(how), std::move(done));
        });
  }

  // Like the overload above, with default options.
  template <typename Token, typename = typename Token::IsCompletionToken>
  auto RunAsync(std::vector<Branch> branches, const Token& token) {
    return RunAsync(std::move(branches), RunOptions(), token);
  }

  // Advanced: prefer RunOnceOrErrorAsync, which succeeds only if the request
  // has committed. This call also reports a refusal with an OK status.
  //
  // Runs `branches` as a transaction, and retries after conflicts, timeouts
  // and overload. All tries carry the request key options.key, which ensures
  // that at most one of them takes effect. options.prepare_timeout limits each
  // try.
  //
  // The Outcome is either a commit or a refusal, so check it. Errors:
  //   kInvalidArgument    As for RunAsync, or the key is empty.
  //   kNotFound           Transport::CheckRoute has returned this code for a
  //                       participant.
  // After any other error the request may have committed, so repeat it with the
  // same key:
  //   kDeadlineExceeded   `timeout` has passed. The message says why the last
  //                       try failed.
  //   kResourceExhausted  The participants are overloaded. Wait before you
  //                       repeat the request.
  //   kCancelled          Drain was called, or the coordinator was destroyed.
  //   kUnavailable        The coordinator has stopped; see Health().
  // After the last two errors, repeat the request on a new Coordinator. This
  // object would fail it again at once, possibly inside the call, so a callback
  // that repeats it would recurse without end.
  //
  // After a refusal, keep the key to try again. An earlier call with this key
  // may still be running and commit, so a new key could apply the request
  // twice.
  void RunOnceAsync(RunOptions options, std::vector<Branch> branches,
                    absl::Duration timeout, RunDone done);

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  auto RunOnceAsync(RunOptions options, std::vector<Branch> branches,
                    absl::Duration timeout, const Token& token) {
    return token.template Start<absl::StatusOr<Outcome>>(
        [this, how = std::move(options), all = std::move(branches),
         timeout](RunDone done) mutable {
          RunOnceAsync(std::move(how), std::move(all), timeout,
                       std::move(done));
        });
  }

  // Like RunOnceAsync, but succeeds only if the request has committed. `done`
  // then gets the results in the order of `branches`. A refusal is reported as
  // kFailedPrecondition, or as kAlreadyExists if the key has committed with
  // other branches.
  void RunOnceOrErrorAsync(RunOptions options, std::vector<Branch> branches,
                           absl::Duration timeout, ResultsDone done);

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  auto RunOnceOrErrorAsync(RunOptions options, std::vector<Branch> branches,
                           absl::Duration timeout, const Token& token) {
    return token.template Start<absl::StatusOr<std::vector<std::string>>>(
        [this, how = std::move(options), all = std::move(branches),
         timeout](ResultsDone done) mutable {
          RunOnceOrErrorAsync(std::move(how), std::move(all), timeout,
                              std::move(done));
        });
  }

  // Like RunAsync, but blocks until the outcome is available.
  // REQUIRES: executor->MayBlock().
  absl::StatusOr<Outcome> Run(std::vector<Branch> branches);

  // Like Run, but returns the Outcome::results of a commit. For any other
  // outcome, returns the error of Outcome::ToStatus. Unlike Run, it returns
  // kUnavailable if the coordinator has stopped or Drain was called.
  // kFailedPrecondition therefore always means that a participant has refused
  // the work. This call has no request key and does not retry.
  absl::StatusOr<std::vector<std::string>> RunOrError(
      std::vector<Branch> branches);

  // Like RunAsync, but `done` gets what RunOrError would return. This call does
  // not retry.
  void RunOrErrorAsync(std::vector<Branch> branches, RunOptions options,
                       ResultsDone done);

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  auto RunOrErrorAsync(std::vector<Branch> branches, RunOptions options,
                       const Token& token) {
    return token.template Start<absl::StatusOr<std::vector<std::string>>>(
        [this, all = std::move(branches),
         how = std::move(options)](ResultsDone done) mutable {
          RunOrErrorAsync(std::move(all), std::move(how), std::move(done));
        });
  }

  // Returns kCommit if the coordinator still remembers the commit of `id`,
  // nullopt if the transaction is undecided, and kNotFound otherwise. Returns
  // kInvalidArgument if `id` belongs to another coordinator or log.
  //
  // In general, kNotFound does not prove an abort, because the coordinator also
  // forgets finished commits. To make retries safe, set RunOptions::key.
  //
  // kNotFound proves an abort in one case only. Suppose that a transaction with
  // two or more branches was reported with an unknown decision, and that the
  // log has been reopened since. kNotFound then means that the transaction has
  // aborted, unless Forget was called for it.
  absl::StatusOr<std::optional<Decision>> OutcomeOf(const TxnId& id) const;

  // Returns the commits that Open recovered from the log, and that this
  // coordinator has not reported to any caller. The coordinator remembers each
  // of them until you pass its id to Forget.
  std::vector<TxnId> Untold() const;

  // Removes a commit from Untold(). Ignores undecided and unknown ids.
  void Forget(const TxnId& id);

  // Handles an envelope that the transport has received for this coordinator.
  // The host must call Receive for every such envelope. Undecodable bytes are
  // dropped, and counted in Counters(). Receive never blocks, but it may run
  // protocol steps on the calling thread.
  void Receive(Envelope envelope);

  // Refuses new transactions from now on. Calls `done` once every outcome has
  // been reported and the participants have acknowledged every commit. If the
  // coordinator has stopped, Drain does not wait for acknowledgements. There is
  // no timeout.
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
