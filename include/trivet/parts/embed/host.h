// SPDX-License-Identifier: Apache-2.0
//
// Host: one node of your server. It coordinates transactions across nodes, runs
// its own part of such transactions, and takes locks. You supply a
// KeyValueStore, a function that sends bytes to another node, and a function
// that wakes your event loop. To spread rows by a ring, use Cluster instead.
// See src/manual/extend/host.md.
//
// HostOptions::send and each `done` callback run inside Poll, and may call or
// destroy the Host. If one of them throws, the exception propagates out of
// Poll, and no other work is lost. Open and the destructor are the only methods
// that block on the store.
//
// While the store's writes fail, requests wait and the node votes to abort each
// transaction that brings it a new branch. Work resumes by itself once the
// writes succeed again. HostStatus::store_failed_for tells a supervisor how
// long the store has been failing.
//
// Thread safety: thread-safe. Destroy it on the loop's thread, or after the
// loop has ended. A forked child must not use or destroy its copy.

#ifndef TRIVET_PARTS_EMBED_HOST_H_
#define TRIVET_PARTS_EMBED_HOST_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// What your server supplies to a Host. Only `name` and `send` are required.
struct HostOptions {
  // The node's name, which callers use as Branch::participant. The name is
  // saved in the store and can never change, so do not use an address that
  // might change. It must be 1 to 256 bytes long. It must not end in
  // ".coordinator", because trivet appends that suffix to name the node's
  // coordinator.
  std::string name;

  // Sends `bytes` to `node` as one message. Your server on `node` must pass the
  // message to Host::Deliver. `send` must not block. It may lose, repeat or
  // reorder messages, so you may drop messages while `node` is unreachable or
  // unknown. It is never called for this node itself.
  //
  // trivet repeats lost messages, but cannot repair your connections. So `send`
  // must replace a connection that has been silent for a few seconds, and look
  // up the node's address again when it does. A machine that freezes or loses
  // power closes no connection, and its node would otherwise stay unreachable
  // after it has returned at another address. Use heartbeats for this, because
  // TCP's keep-alive does not notice a frozen process.
  std::function<void(const std::string& node, std::string bytes)> send;

  // Makes your event loop call Poll; see PolledExecutor::Create. `wake` may be
  // called before Open has returned. The loop must then call Poll once Open has
  // returned. If `wake` is null, call Poll whenever fd() is readable.
  std::function<void()> wake;

  // The function that runs each branch on this node, by reading and writing the
  // node's rows. If `work` is null, the node refuses every branch.
  RowWork work;

  // The names of the nodes that store the locks. The list must be the same on
  // every node. A node that hears from a node with another list takes and
  // renews no lock. To change the list, first stop taking locks on all nodes.
  //
  // Each lease has a fencing token. With one lock node, cron jobs work, but no
  // lock is available while that node is down. With three or more, locks are
  // available while a majority of the lock nodes runs, once all of them have
  // run together. Cron jobs are then not supported. To keep tokens rising, a
  // new list must include a majority of the former list's nodes. Open logs a
  // warning if that rule would forbid a return to the former list. If the list
  // is empty, do not call locks().
  //
  // A released lock is deleted from the stores within about two minutes, so
  // each order or user may have its own lock. A crashed holder's expired lock
  // stays until it is used again. A cron job's record is never deleted.
  std::vector<std::string> lock_nodes;

  // The options of the Host's parts. If `coordinator`, `participant` or `locks`
  // has no event_log, that part uses `storage.event_log`. Leave
  // `coordinator.epoch` unset, because each Open chooses the next epoch itself.
  StorageOptions storage;
  CoordinatorOptions coordinator;
  ParticipantOptions participant;
  LockClientOptions locks;
};

// The state of a Host, for monitoring. The counters start at 0 at Open.
struct HostStatus {
  absl::Status health;  // As Host::Health.
  RoleStatus coordinator;
  RoleStatus participant;
  TxnCounters coordinator_counters;
  TxnCounters participant_counters;
  uint64_t syncs = 0;  // The number of calls of KeyValueStore::WriteAndSync.

  // How long the store has been failing without a break, or zero. The store
  // counts as failing while its writes fail, while it cannot read at all, and
  // after an error of KeyValueStore::CheckStoreMedium. A slow or hanging call
  // does not count, and neither does an unreadable row; Health() shows those.
  //
  // The node never gives up on its store. To restart a node whose store does
  // not recover, fail your liveness probe once this time exceeds a minute.
  absl::Duration store_failed_for = absl::ZeroDuration();
};

class TRIVET_EXPORT Host {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(T) &&>;
  using Results = absl::StatusOr<std::vector<std::string>>;
  using Found = absl::StatusOr<std::optional<std::string>>;

  // Opens the node, and resumes its unfinished transactions. Blocks on the
  // store, and needs neither the loop nor other nodes. Does not own `store`,
  // which must outlive the Host. Fails like Storage::Open, or:
  //   kFailedPrecondition  The store belongs to a Cluster, or to a node with
  //                        another name. Or fencing tokens could fall under
  //                        the new `lock_nodes`.
  //   kDataLoss            The store is a backup, or an earlier run of this
  //                        node found that committed transactions were lost.
  //                        Repair the store with StoppedHost.
  static absl::StatusOr<std::unique_ptr<Host>> Open(KeyValueStore* store,
                                                    HostOptions options);

  // Runs the `done` callback of each pending call. A request that has no result
  // yet gets kCancelled, and may still commit. The destructor sends no
  // messages, so it cannot release a lock that is still held; that lock
  // expires. Before you destroy the Host, destroy each Lease and stop watching
  // fd(). `wake` may be called until the destructor returns.
  ~Host();
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // Returns a descriptor that is readable whenever your loop must call Poll, or
  // -1 if HostOptions::wake is set; see PolledExecutor::fd.
  int fd() const;

  // Runs the pending tasks and callbacks on the calling thread; see
  // PolledExecutor::Poll.
  void Poll();

  // Returns the executor whose tasks Poll runs, so that you can post your own
  // tasks. The Host owns it.
  Executor* executor();

  // Handles one message that another node has sent with HostOptions::send.
  // Returns false, and logs a warning, if the message is damaged or meant for
  // another node. Deliver trusts the sender, so accept messages only from your
  // own nodes.
  bool Deliver(std::string_view bytes);

  // Commits all `branches` or none, and retries until `timeout`. Each branch
  // must name a different node, and the results are in the order of `branches`.
  // `options.trace` may have up to 1,008 bytes.
  //
  // A `key` takes effect at most once on each node that a branch names. If you
  // repeat the request with the same branches, through any Host, it changes
  // nothing and returns the first request's results. However, if two requests
  // have the same key but no node in common, both take effect.
  //
  // `done` gets OK only if the request has committed. CommitResult lists the
  // errors and what to do after each. The call fails as Coordinator::Commit
  // does, and these errors have further causes here:
  //   kCancelled    This node is being destroyed.
  //   kUnavailable  This node is stopping.
  //   kDataLoss     This node has stopped until its store is repaired.
  void CommitAsync(std::string key, std::vector<Branch> branches,
                   absl::Duration timeout, CommitDone done,
                   CommitOptions options = {});

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto CommitAsync(const std::string& key,
                                 const std::vector<Branch>& branches,
                                 absl::Duration timeout, const Token& token,
                                 const CommitOptions& options = {}) {
    return token.template Start<CommitResult>(
        [this, key, branches, timeout, options](CommitDone done) {
          CommitAsync(key, branches, timeout, std::move(done), options);
        });
  }

  // Asks `node` for the result that it stored for the request `key`. The call
  // changes no rows. `done` gets nullopt if no request with this key has
  // committed on that node so far.
  void LookUpAsync(std::string key, std::string node, absl::Duration timeout,
                   Done<Found> done);

  // Reads or changes this node's rows; see Storage::TransactAsync. `work` sees
  // every commit that any node has already reported to a caller.
  //
  // If the store hangs, `done` gets an error within 2 s after `timeout`. The
  // exception is a transaction that hangs inside Rows::Get, because `done`
  // never runs before `work` has returned.
  void TransactAsync(LocalWork work, absl::Duration timeout, LocalDone done);

  // Returns the client for the locks that are stored on
  // HostOptions::lock_nodes. The Host owns the client. On the loop's thread,
  // use only the client's ...Async methods.
  // REQUIRES: lock_nodes is not empty.
  LockClient* locks();

  // Begins a graceful shutdown. It cancels the waits for locks, and refuses new
  // requests and branches. It finishes the running requests and branches, so
  // that no other node has to keep rows locked while this node is down. Keep
  // the loop and the network running until `done` is called, and then destroy
  // the Host. If `timeout` passes first, `done` gets kDeadlineExceeded, and the
  // next Open finishes the remaining work.
  //
  // The shutdown also waits until each Lease is destroyed or released, and the
  // nodes in HostOptions::lock_nodes have confirmed the releases. It does not
  // wait for a node that has sent no answer for 2 s.
  void StopAsync(absl::Duration timeout, Done<absl::Status> done);

  // Returns OK if the node can serve requests, or:
  //   kUnavailable  The store fails in a way that Storage::Health reports, such
  //                 as failing writes or an unreadable row, or StopAsync was
  //                 called. Also if a call of the store has made a
  //                 TransactAsync time out, or if another node has other
  //                 lock_nodes. Also while a new lock node waits for the
  //                 others' fencing tokens. The last two causes affect only the
  //                 locks.
  //   kDataLoss     The store of this node or another node was lost, or was
  //                 restored from a backup; see StoppedHost.
  absl::Status Health() const;

  // Returns the health, the counters and the unfinished branches. Call it only
  // about as often as a health check.
  HostStatus Status() const;

 private:
  class Impl;
  explicit Host(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_HOST_H_
