// SPDX-License-Identifier: Apache-2.0
//
// ElectedCoordinator and ElectedParticipant: a role that keeps itself running.
//
// Start one in each candidate process, with the same name and store. The
// candidate that gets the lease claims the log and serves; that is a *term*. If
// it loses the lease or a write fails, it closes the role, releases the lease
// and competes again. After kDataLoss it stops and never tries again. Safety
// rests on the log's epochs and the resource's fence, never on the lease. See
// src/manual/transactions/across-services.md.
//
// Thread safety: thread-safe. Each candidate opens its role on a thread of its
// own. On the network's executor, use the methods that end in Async: there,
// RunOnce and LookUp fail, and Stop does not drain. Stop and AwaitServing wait
// there for at most 10 s, but Start and the destructor can take longer. In a
// forked child, every call fails or does nothing.

#ifndef TRIVET_ADAPTERS_ELECTED_ELECTED_H_
#define TRIVET_ADAPTERS_ELECTED_ELECTED_H_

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
#include "trivet/adapters/backends/locks.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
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

// An executor, and a transport that has Register and Unregister: an
// InProcessTransport, a GrpcTransport or your own. Both must outlive the role.
// The role calls Register(role, receiver) and Unregister(role) on its own
// thread. A receiver that is called after Unregister drops the envelope.
// With a Node, pass node->executor() and node->transport().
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
  // Returns an error if this process may not speak for `role`.
  std::function<absl::Status(const std::string& role)> check;
  // The transport reaches no other process. The roles on it then follow their
  // coordinator to the process in which that is elected.
  bool is_in_process;
  // These are set for a transport that has RouteCalls and ConnectToAllPeers, as
  // GrpcTransport does.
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
  // Where the lease and the log are:
  //   postgres://..., etcd://...  both; for candidates on any machines
  //   sqlite:///FILE              the lease; the log is in FILE.logs/NAME
  //   file:///FOLDER              the log, FOLDER/NAME; its file lock elects
  // With a log in files, a standby takes over from a dead process, but not from
  // a paused one. open_lock_backend.h has the syntax.
  std::string store;

  // Lets Start create a missing log, and FOLDER but not its parents. It may
  // stay on; src/manual/transactions/across-services.md says what happens with
  // a wrong URL.
  bool create = false;

  // Elects in place of `store`, for example with Redis. Any backend is safe. It
  // must outlive the role. Its RequestStop, which a signal handler may call,
  // stops the role.
  Locks* locks = nullptr;

  absl::Duration pause =
      absl::Milliseconds(200);  // Between terms; 1 ms to 1 h.

  // How long a standby waits for a dead or paused leader, unless `locks` is
  // set. A participant also ends its term if its resource fails for this long.
  absl::Duration lease_ttl = absl::Seconds(15);

  // How long a term that is told to end may go on finishing its transactions.
  // The next term finishes the rest. 0 to infinite.
  absl::Duration drain_timeout = absl::Seconds(5);

  // A role refuses a copy of its log or data with kDataLoss, and names the
  // copy's place. If the copy has replaced the original, as after pg_dump or
  // pg_upgrade, run `trivet txn move`, or list that place here. It is safe to
  // leave the entry.
  std::vector<std::string> moved_to = {};

  // Makes a standby answer a request at once, with kUnavailable and the
  // leader's `candidate`. Otherwise the request waits for an election.
  bool standby_refuses = false;

  // What other candidates call this one, such as the address for your clients.
  // Empty: "HOST:PID". With `locks`, it is their LocksOptions::owner.
  std::string candidate = {};

  // Opens your own log, in place of one in `store`. Then `locks` elects, or
  // `store`, which may be the URL of any lock store. A log that is not
  // LogStore::IsShared needs neither: return kFailedPrecondition while another
  // process has it open. Return kNotFound for a missing log unless `create`.
  //
  // Start calls it once. The role's thread calls it before each term, and drops
  // the log afterwards, possibly with appends pending. You may keep the log and
  // return it again. Each `name` needs a separate log: a participant with a
  // Resource::Identity::place also opens NAME.home.
  using OpenLog = std::function<absl::StatusOr<std::shared_ptr<LogStore>>(
      const std::string& name, bool create)>;
  OpenLog open_log = nullptr;

  // For a coordinator: the front ends that may call it through a
  // CoordinatorClient. By default none may. Each can run any work at any
  // participant.
  std::vector<std::string> callers = {};
};

// One candidate for a role. This is what ElectedCoordinator and
// ElectedParticipant have in common.
class TRIVET_EXPORT ElectedRole {
 public:
  // Calls Stop, waits for calls on other threads, and runs the pending
  // callbacks of requests.
  // REQUIRES: not called inside one of the role's calls to its resource, log,
  // transport or observer, or inside a callback that was passed through With.
  virtual ~ElectedRole();
  ElectedRole(const ElectedRole&) = delete;
  ElectedRole& operator=(const ElectedRole&) = delete;

  // OK while this candidate serves. Otherwise the reason why it does not:
  //   kUnavailable  It stands by, is about to open the role, or its resource
  //                 fails.
  //   kCancelled    It was stopped.
  //   kDataLoss     The log or the resource needs an operator. This is final.
  //   Any error that ended its latest try. It tries again.
  absl::Status Health() const;

  // Whether it waits for another candidate, and its data and certificate passed
  // their last check. A
  // process is healthy if this holds or Health() is OK.
  bool IsStandby() const;

  // Waits up to `timeout` until Health() is OK or final, and returns it.
  absl::Status AwaitServing(absl::Duration timeout) const;

  // The serving role's unfinished work and warnings, with Health().
  RoleStatus Status() const;

  // The sums over all of this candidate's terms.
  TxnCounters Counters() const;

  // Drains the role, closes it for good, and releases the lease, so that a
  // standby takes over at once. Returns false if that left work unfinished.
  // Stop coordinators before their participants. Idempotent.
  bool Stop();

  // Like Stop, but it returns immediately, and passes the result to `done` on
  // the executor. From then on, the destructor has nothing to wait for.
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
  // options.epoch unset. Each term passes its Untold() commits to `on_untold`,
  // if set, and then forgets them. Fails like Locks::Open, or with:
  //   kInvalidArgument  An argument is invalid, or the store cannot keep a log.
  //   kNotFound         There is no log, and `create` is not set.
  // An unreachable store fails it only with `create`.
  static absl::StatusOr<std::unique_ptr<ElectedCoordinator>> Start(
      RoleNetwork network, std::string name, ElectedOptions elected,
      CoordinatorOptions options = {},
      std::function<void(const TxnId&)> on_untold = nullptr);

  // Like Start with elected.open_log, but elected.store must be empty. Only
  // Start needs trivet::elected. The rest of this header is in trivet::roles,
  // which loads no store's client library.
  static absl::StatusOr<std::unique_ptr<ElectedCoordinator>> StartOnOwnLog(
      RoleNetwork network, std::string name, ElectedOptions elected,
      CoordinatorOptions options = {},
      std::function<void(const TxnId&)> on_untold = nullptr);

  // Runs `branches` with the request key `key` (see RunOptions) until they
  // commit or are refused, through time-outs and new terms. On a standby it
  // waits to be elected. The Outcome is a commit with its results, or a
  // refusal, so OK does not mean that it has committed.
  //   kDeadlineExceeded, kCancelled, kDataLoss
  //       The request may have committed. Repeat it, on any candidate. The
  //       message has the last cause.
  //   kUnavailable
  //       The same, from a standby with ElectedOptions::standby_refuses.
  //   kResourceExhausted
  //       The same, but pause first. The service is overloaded, and the call
  //       has waited for its turn for half of its time.
  //   kAborted
  //       The same. A participant has refused it several times, but fails to
  //       apply an earlier commit that might change that. The message has both.
  //   kInvalidArgument, kNotFound
  //       As from Coordinator::RunAsync, `key` is empty, or this thread is the
  //       executor's.
  absl::StatusOr<Outcome> RunOnce(const std::string& key,
                                  const std::vector<Branch>& branches,
                                  absl::Duration timeout);

  // Like RunOnce, but OK only for a commit, whose results it returns in the
  // order of the branches. A refusal is kFailedPrecondition, or
  // kAlreadyExists if the key has committed with other branches.
  absl::StatusOr<std::vector<std::string>> RunOnceOrError(
      const std::string& key, const std::vector<Branch>& branches,
      absl::Duration timeout);

  // Like the two above, with the key and the trace from `options`. Its
  // prepare_timeout limits each try.
  absl::StatusOr<Outcome> RunOnceWith(const RunOptions& options,
                                      const std::vector<Branch>& branches,
                                      absl::Duration timeout);
  absl::StatusOr<std::vector<std::string>> RunOnceWithOrError(
      const RunOptions& options, const std::vector<Branch>& branches,
      absl::Duration timeout);

  // Asks `participant` whether `key` has committed, and runs no work. Returns
  // its stored result, or nullopt. It waits while a try with the key is
  // prepared, but does not cancel one that is on its way. Fails like RunOnce,
  // or with kUnimplemented if the resource lacks FindKey.
  absl::StatusOr<std::optional<std::string>> LookUp(
      const std::string& key, const std::string& participant,
      absl::Duration timeout);

  // Like RunOnceWith and LookUp, but they return immediately, and call `done`
  // on the executor. A token gives a future or an awaitable; see
  // trivet/host/completion.h.
  void RunOnceAsync(RunOptions options, std::vector<Branch> branches,
                    absl::Duration timeout, Coordinator::RunDone done);
  template <typename Token, typename = typename Token::IsCompletionToken>
  auto RunOnceAsync(RunOptions options, std::vector<Branch> branches,
                    absl::Duration timeout, const Token& token) {
    return token.template Start<absl::StatusOr<Outcome>>(
        [this, how = std::move(options), all = std::move(branches),
         timeout](Coordinator::RunDone done) mutable {
          RunOnceAsync(std::move(how), std::move(all), timeout,
                       std::move(done));
        });
  }
  using LookUpDone =
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>;
  void LookUpAsync(const std::string& key, const std::string& participant,
                   absl::Duration timeout, LookUpDone done);

  // Serves a CoordinatorClient over your own network; a GrpcTransport does that
  // by itself. `call` has the bytes of its Carrier, and `caller` is the name
  // that you have authenticated, for ElectedOptions::callers. It does not
  // block. `done` gets the bytes to send back, also for an error, on any thread
  // or inside the call. It must not block.
  void ServeCall(const std::string& caller, std::string_view call,
                 RoleNetwork::CallDone done);

  // Calls `use` if the role is open here, and returns whether it did. The term
  // cannot end meanwhile, so `use` must not block, call this object or keep the
  // reference.
  bool With(absl::FunctionRef<void(Coordinator&)> use) const;

 private:
  static absl::StatusOr<std::unique_ptr<ElectedCoordinator>> StartWith(
      StoreFinder find, RoleNetwork network, std::string name,
      ElectedOptions elected, CoordinatorOptions options,
      std::function<void(const TxnId&)> on_untold);
  explicit ElectedCoordinator(std::shared_ptr<Impl> impl)
      : ElectedRole(std::move(impl)) {}
};

class TRIVET_EXPORT ElectedParticipant final : public ElectedRole {
 public:
  // Starts a candidate for the participant `name`. Fails like
  // ElectedCoordinator::Start. `resource` must outlive the role, and each
  // candidate needs an object of its own. With a shared log, as in etcd,
  // this calls Resource::Fence with epoch 0, and fails with kFailedPrecondition
  // if that is not implemented.
  static absl::StatusOr<std::unique_ptr<ElectedParticipant>> Start(
      RoleNetwork network, std::string name, Resource* resource,
      ElectedOptions elected, ParticipantOptions options = {});

  // See ElectedCoordinator::StartOnOwnLog.
  static absl::StatusOr<std::unique_ptr<ElectedParticipant>> StartOnOwnLog(
      RoleNetwork network, std::string name, Resource* resource,
      ElectedOptions elected, ParticipantOptions options = {});

  // Calls `use` if the role is open here, under the rules of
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

#endif  // TRIVET_ADAPTERS_ELECTED_ELECTED_H_
