// SPDX-License-Identifier: Apache-2.0
//
// ElectedCoordinator and ElectedParticipant: a coordinator or a participant of
// two-phase commit that is elected among several processes, and is reopened
// after failures. src/manual/concepts/two-phase-commit.md explains the terms.
//
// Start the role in each process that may run it, with the same name and store.
// The candidate that gets the role's lease opens the role's log and serves.
//
// If the serving candidate loses the lease or a write fails, it closes the
// role, releases the lease and tries to get the lease again. After kDataLoss it
// stops for good.
//
// Safety does not depend on the lease. Each term has a higher epoch than the
// terms before it. The log and the resource (see Resource::Fence) refuse writes
// from an earlier epoch. See src/manual/transactions/across-services.md.
//
// Thread safety: thread-safe. Each candidate opens its role on a thread of its
// own. In a forked child, every call fails or does nothing.
//
// On a thread of RoleNetwork::executor, use the methods whose names end in
// Async. On such a thread, Commit and LookUp fail, and Stop does not wait for
// unfinished transactions. Stop and AwaitServing block that thread for at most
// 10 s, but Start and the destructor can block it for longer.

#ifndef TRIVET_PARTS_ROLES_ELECTED_H_
#define TRIVET_PARTS_ROLES_ELECTED_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class InProcessTransport;

namespace internal {
struct RoleStore;
}  // namespace internal

// The executor and the transport that a role uses. Both must outlive the role.
// With a Node, pass node->executor() and node->transport().
//
// The transport is an InProcessTransport, a GrpcTransport, or your own class
// with the methods Register(role, receiver) and Unregister(role). These methods
// are not virtual in Transport, so pass a pointer to your own class. The role
// calls them on its own thread. Pass each incoming envelope to the receiver of
// the role Envelope::to. If the transport calls a receiver after Unregister,
// the receiver drops the envelope.
struct RoleNetwork {
  using Receiver = absl::AnyInvocable<void(Envelope) const>;
  using CallDone = absl::AnyInvocable<void(std::string reply) &&>;
  using CallHandler = std::function<void(const std::string& caller,
                                         std::string call, CallDone done)>;

  template <typename Net>
  RoleNetwork(Executor* threads, Net* net)
      : executor(threads),
        transport(net),
        route([net](const std::string& role, Receiver receiver) {
          if (receiver == nullptr) return net->Unregister(role);
          net->Register(role, std::move(receiver));
        }),
        check([net](const std::string& role) { return Check(net, role, 0); }),
        is_in_process(std::is_convertible_v<Net*, InProcessTransport*>) {
    UseExtras(net, 0);
  }

  Executor* executor;
  Transport* transport;
  std::function<void(const std::string& role, Receiver receiver)> route;
  // Returns an error if this process may not send envelopes as `role`.
  std::function<absl::Status(const std::string& role)> check;
  // True if the transport reaches no other process. A participant on such a
  // transport serves only in the process in which its coordinator is elected.
  bool is_in_process;
  // `route_calls` registers the handler for the calls that CoordinatorClients
  // send to a role. `connect_all` makes the transport connect to all its peers.
  // Both are set only if the transport has the methods RouteCalls and
  // ConnectToAllPeers, as GrpcTransport does.
  std::function<void(const std::string& role, CallHandler handler)> route_calls;
  std::function<void()> connect_all;

 private:
  template <typename Net>
  auto UseExtras(Net* net, int /*preferred*/)
      -> decltype(net->RouteCalls("", CallHandler()),
                  net->ConnectToAllPeers()) {
    route_calls = [net](const std::string& role, CallHandler handler) {
      net->RouteCalls(role, std::move(handler));
    };
    connect_all = [net] { net->ConnectToAllPeers(); };
  }
  static void UseExtras(Transport*, char) {}

  template <typename Net>
  static auto Check(Net* net, const std::string& role, int /*preferred*/)
      -> decltype(net->CheckCertificate(role)) {
    return net->CheckCertificate(role);
  }
  static absl::Status Check(Transport*, const std::string&, char) {
    return absl::OkStatus();
  }
};

// Where a role's lease and log are, and the timing of its election.
struct ElectedOptions {
  // The URL of the store for the role's lease and log:
  //   postgres://..., etcd://...  The server keeps the lease and the log. The
  //                               candidates may be on any machines.
  //   sqlite:///FILE              FILE keeps the lease. The log is in
  //                               FILE.logs/NAME.
  //   file:///FOLDER              The log is in FOLDER/NAME. The candidate that
  //                               gets the log's file lock is elected.
  // NAME is the role's name. With sqlite: and file:, a standby takes over from
  // a dead process, but not from a paused one. src/manual/reference/urls.md has
  // the syntax of the URLs.
  std::string store;

  // If true, Start creates a missing log. For a file: URL it also creates
  // FOLDER, but not FOLDER's parents. You may leave this option set in
  // production. If the URL is wrong, Start then creates an empty log;
  // src/manual/transactions/across-services.md describes the consequences.
  bool create = false;

  // If set, the role's lease is taken through these Locks, for example Locks on
  // Redis, and `store` keeps only the log. The role is safe with every lock
  // backend. The Locks must outlive the role. Locks::RequestStop stops the
  // role, and a signal handler may call it.
  Locks* locks = nullptr;

  // How long a candidate waits after a term before it tries to get the lease
  // again. 1 ms to 1 h.
  absl::Duration pause = absl::Milliseconds(200);

  // The ttl of the role's lease: how long a standby waits before it replaces a
  // serving candidate that is dead or paused. If `locks` is set, the ttl of
  // those Locks applies instead. A participant also ends its term if its
  // resource keeps failing for `lease_ttl`.
  absl::Duration lease_ttl = absl::Seconds(15);

  // How long a role that is asked to stop may go on finishing its transactions.
  // The next term finishes the remaining transactions. 0 to infinite. No
  // candidate serves meanwhile, so set about 0.5 s if there are standbys.
  absl::Duration drain_timeout = absl::Seconds(5);

  // The locations to which the role's log or data has been moved on purpose.
  //
  // A role that is started on a copy of its log or data fails with kDataLoss,
  // and the error names the copy's location. If the copy has replaced the
  // original, as after pg_dump or pg_upgrade, add that location to this list or
  // run `trivet txn move`. It is safe to leave the location in the list.
  std::vector<std::string> moved_to = {};

  // If true, a standby fails a request at once with kUnavailable, and the error
  // names the serving process by its `candidate` option. If false, the request
  // waits until this standby is elected.
  bool standby_refuses = false;

  // The name under which other candidates report this one, such as the address
  // that your clients connect to. If it is empty, the name is "HOST:PID". If
  // `locks` is set, the name is the LocksOptions::owner of those Locks.
  std::string candidate = {};

  // If set, this function opens the role's log, and no log is kept in `store`.
  // It must return kNotFound if the log is missing and `create` is false.
  //
  // With `open_log`, the election uses `locks` or `lock_client` if one is set,
  // and otherwise `store`, which may be the URL of any lock store. You may
  // leave all three unset if only one process at a time can open the log, so
  // that its LogStore::IsShared is false. The candidate that opens the log is
  // then elected. In that case, the function must return kFailedPrecondition
  // while another process has the log open.
  //
  // Start calls the function once. The role's thread calls it again before each
  // term. After the term, the role drops its pointer to the log, possibly while
  // appends are pending. You may keep the log and return it again.
  //
  // Return a separate log for each `name`, because a role may open two logs. If
  // a participant's resource reports its location in Resource::Identity::place,
  // the participant records that location in a second log, NAME.home.
  using OpenLog = std::function<absl::StatusOr<std::shared_ptr<LogStore>>(
      const std::string& name, bool create)>;
  OpenLog open_log = nullptr;

  // For a coordinator: the names of the front ends that may call it through a
  // CoordinatorClient. By default no front end may call. A listed front end can
  // run any work at any participant.
  std::vector<std::string> callers = {};

  // Like `locks`, for a LockClient on your own executor and backend. Its ttl
  // and its owner apply, and it must outlive the role. Set at most one of
  // `locks` and `lock_client`.
  LockClient* lock_client = nullptr;
};

// One candidate for a role. This is what ElectedCoordinator and
// ElectedParticipant have in common.
class TRIVET_EXPORT ElectedRole {
 public:
  // Calls Stop, waits for calls on other threads, and runs the pending
  // callbacks of requests.
  // REQUIRES: not called inside one of the role's calls to its resource, log,
  // transport or observer, or inside a callback that was given to the role's
  // Coordinator or Participant inside With.
  virtual ~ElectedRole();
  ElectedRole(const ElectedRole&) = delete;
  ElectedRole& operator=(const ElectedRole&) = delete;

  // Returns OK while this candidate serves. Otherwise returns the reason why it
  // does not:
  //   kUnavailable  The candidate is a standby or is about to open the role, or
  //                 its resource is failing.
  //   kCancelled    The candidate was stopped.
  //   kDataLoss     The log or the resource needs an operator. This is final.
  // Any other error has ended the candidate's latest attempt to serve. The
  // candidate will try again.
  absl::Status Health() const;

  // Returns true if this candidate is waiting for another candidate to stop
  // serving, and could take over. Such a candidate regularly checks its TLS
  // certificate and, for a participant, its data. IsStandby is false if the
  // latest check has failed. A process is healthy if IsStandby() is true or
  // Health() is OK. A standby that reaches no peer stays a standby, because the
  // peers may start later, but has a warning in Status().
  bool IsStandby() const;

  // Waits up to `timeout` until this candidate serves or has stopped for good.
  // Then returns Health().
  absl::Status AwaitServing(absl::Duration timeout) const;

  // Returns the serving role's unfinished work and warnings, together with
  // Health().
  RoleStatus Status() const;

  // Returns the counters, summed over all of this candidate's terms.
  TxnCounters Counters() const;

  // Lets the role finish its transactions for up to
  // ElectedOptions::drain_timeout. Then closes the role for good and releases
  // the lease, so that a standby takes over at once. Returns false if
  // transactions were left unfinished. Stop coordinators before their
  // participants. Idempotent.
  bool Stop();

  // Like Stop, but it returns immediately, and passes the result to `done` on
  // the executor. Once `done` is called, the destructor has nothing to wait
  // for.
  void StopAsync(absl::AnyInvocable<void(bool is_drained) &&> done);

 protected:
  using StoreFinder =
      absl::StatusOr<internal::RoleStore> (*)(const ElectedOptions&);
  class Impl;
  explicit ElectedRole(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

class TRIVET_EXPORT ElectedCoordinator final : public ElectedRole {
 public:
  // Starts a candidate for the coordinator `name`, and does not wait for the
  // election. `name` has 1 to 200 bytes, and does not end in ".home". Leave
  // options.epoch unset.
  //
  // Fails like Locks::Open, or with:
  //   kInvalidArgument  An argument is invalid, or the store cannot keep a log.
  //   kNotFound         There is no log, and `create` is not set.
  //   kAlreadyExists    OpenCluster or OpenReplicatedRows uses `name` on this
  //                     transport.
  // If the store is unreachable, Start fails only if `elected.create` is set.
  static absl::StatusOr<std::unique_ptr<ElectedCoordinator>> Start(
      RoleNetwork network, std::string name, ElectedOptions elected,
      CoordinatorOptions options = {});

  // Opens the role on your own log and transport; see
  // src/manual/extend/own-adapters.md. It is like Start, but `elected.open_log`
  // must be set and `elected.store` must be empty. It needs only the CMake
  // target trivet::roles, which loads no store's client library. Start needs
  // trivet::elected.
  static absl::StatusOr<std::unique_ptr<ElectedCoordinator>> StartOnOwnLog(
      RoleNetwork network, std::string name, ElectedOptions elected,
      CoordinatorOptions options = {});

  // Commits all `branches` or none, at most once for the idempotency key `key`.
  // Commit retries after conflicts and timeouts, and across terms. On a
  // standby, it waits until this candidate is elected.
  //
  // Returns OK only if the request has committed. CommitResult lists the errors
  // and what to do after each. The call fails as Coordinator::Commit does, and
  // these errors have further causes here:
  //   kUnavailable         This is a standby, and
  //                        ElectedOptions::standby_refuses is set.
  //   kResourceExhausted   The service is overloaded: the call has been queued
  //                        for half of `timeout`.
  //   kCancelled, kDataLoss
  //                        This object has stopped for good.
  CommitResult Commit(std::string key, std::vector<Branch> branches,
                      absl::Duration timeout, CommitOptions options = {});

  // Like Commit, but returns immediately, and calls `done` on the executor.
  void CommitAsync(std::string key, std::vector<Branch> branches,
                   absl::Duration timeout, CommitDone done,
                   CommitOptions options = {});

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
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

  // Asks `participant` whether `key` has committed, and runs no work. Returns
  // the result that the participant has stored for the key, or nullopt if the
  // key has not committed. If the participant has prepared a branch with the
  // key, LookUp waits for that branch's outcome. LookUp does not cancel a
  // Commit whose branch has not reached the participant yet, so the key can
  // still commit later. Fails like Commit, or with kUnimplemented if the
  // participant's resource does not implement FindKey.
  absl::StatusOr<std::optional<std::string>> LookUp(
      const std::string& key, const std::string& participant,
      absl::Duration timeout);

  using LookUpDone =
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>;

  // Like LookUp, but returns immediately, and calls `done` on the executor.
  void LookUpAsync(const std::string& key, const std::string& participant,
                   absl::Duration timeout, LookUpDone done);

  // Handles one call of a CoordinatorClient that has arrived over your own
  // network. With a GrpcTransport, you need not call this. `call` has the bytes
  // that the client gave to its CoordinatorClient::Carrier to send. `caller` is
  // the sender's name, which you must have authenticated. ServeCall checks the
  // name against ElectedOptions::callers.
  //
  // ServeCall does not block. It passes the bytes of the reply to `done`, even
  // if the call has failed. `done` runs on any thread or inside ServeCall, and
  // must not block.
  void ServeCall(const std::string& caller, std::string_view call,
                 RoleNetwork::CallDone done);

  // Calls `use` if the role is open in this process, and returns whether `use`
  // was called. The term cannot end while `use` runs, so `use` must not block,
  // call this object or keep the reference.
  bool With(absl::FunctionRef<void(Coordinator&)> use) const;

 private:
  static absl::StatusOr<std::unique_ptr<ElectedCoordinator>> StartWith(
      StoreFinder find, RoleNetwork network, std::string name,
      ElectedOptions elected, CoordinatorOptions options);
  explicit ElectedCoordinator(std::shared_ptr<Impl> impl)
      : ElectedRole(std::move(impl)) {}
};

class TRIVET_EXPORT ElectedParticipant final : public ElectedRole {
 public:
  // Starts a candidate for the participant `name`. Fails like
  // ElectedCoordinator::Start. `resource` must outlive the role, and each
  // candidate needs a Resource object of its own. If the log is shared between
  // machines, as in etcd, the resource must implement Resource::Fence. Start
  // checks this by calling Fence with epoch 0, and fails with
  // kFailedPrecondition if Fence is not implemented.
  static absl::StatusOr<std::unique_ptr<ElectedParticipant>> Start(
      RoleNetwork network, std::string name, Resource* resource,
      ElectedOptions elected, ParticipantOptions options = {});

  // Like Start, but uses your own log; see ElectedCoordinator::StartOnOwnLog.
  static absl::StatusOr<std::unique_ptr<ElectedParticipant>> StartOnOwnLog(
      RoleNetwork network, std::string name, Resource* resource,
      ElectedOptions elected, ParticipantOptions options = {});

  // Calls `use` if the role is open in this process, under the rules of
  // ElectedCoordinator::With.
  bool With(absl::FunctionRef<void(Participant&)> use) const;

 private:
  static absl::StatusOr<std::unique_ptr<ElectedParticipant>> StartWith(
      StoreFinder find, RoleNetwork network, std::string name,
      Resource* resource, ElectedOptions elected, ParticipantOptions options);
  explicit ElectedParticipant(std::shared_ptr<Impl> impl)
      : ElectedRole(std::move(impl)) {}
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_ROLES_ELECTED_H_
