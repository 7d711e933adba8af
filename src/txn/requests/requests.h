// SPDX-License-Identifier: Apache-2.0
//
// Requests: the driver of RequestMachine. Every form of Commit and LookUp uses
// it. It may outlast several coordinators, one for each term.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_REQUESTS_REQUESTS_H_
#define TRIVET_SRC_TXN_REQUESTS_REQUESTS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/request_endings.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Requests {
 public:
  // None of these functions may block, because any method of Requests may call
  // them.
  struct Ports {
    Executor* executor;
    const Transport* transport;
    std::string name;  // The coordinator's name.
    // The coordinator's options, which are the same in every term.
    CoordinatorOptions options;
    RequestEndings* endings;  // Must stay valid until Close returns.

    // Calls its argument if a coordinator is open, and returns whether it did.
    std::function<bool(absl::FunctionRef<void(Coordinator&)>)> with;

    // Optional: adds what the owner knows to the `cause` of a timeout.
    std::function<std::string(const std::vector<Branch>&,
                              const std::string& cause)>
        explain = nullptr;

    // Optional: called every `standby_poll` while requests wait for a
    // coordinator. If it passes an error to its callback, those requests end
    // with that error.
    std::function<void(absl::AnyInvocable<void(absl::Status) &&>)>
        check_standby = nullptr;
    absl::Duration standby_poll = absl::InfiniteDuration();

    // Optional: runs each try, in place of RoleAccess::Try. No request then
    // waits for its acks.
    std::function<void(std::vector<Branch>, RunOptions, RunDone)> run_try =
        nullptr;
  };

  // Returns a request's current branches, or an error that ends the request. It
  // must neither block nor call this object.
  using Route = std::function<absl::StatusOr<std::vector<Branch>>()>;

  // The placeholder key for a read-only request, which stores no key and so
  // needs none from its caller.
  static constexpr char kKeyOfRead[] = "(read)";

  explicit Requests(Ports ports);
  ~Requests() { Close(); }
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;

  // Runs a request as ElectedCoordinator::Commit does, and calls `done` on the
  // executor with the result.
  void Run(RunOptions options, std::vector<Branch> branches,
           absl::Duration timeout, RunDone done);

  // Like Run, but `done` may run on any thread, or inside this call, so it must
  // do no more than pass the result on. If `route` is set, its result replaces
  // `branches`.
  void RunDirectly(RunOptions options, std::vector<Branch> branches,
                   absl::Duration timeout, RunDone done, Route route = nullptr);

  // Calls each request's `route` again. A request without a running try then
  // starts over at once, with the new branches.
  void Reroute();

  // Like Run, but blocks. It returns even if the executor no longer runs.
  absl::StatusOr<Outcome> Await(const RunOptions& options,
                                std::vector<Branch> branches,
                                absl::Duration timeout);

  // While `health` is not OK, requests wait. If they time out, their errors
  // give the message of `health` as the cause.
  void SetHealth(absl::Status health);

  // Makes all pending and later requests fail with `why`. A try that is already
  // running can still end its request with a commit or a refusal.
  void End(absl::Status why);

  // Runs all pending callbacks, with kCancelled unless their requests have
  // committed. Later requests fail inside their call. Idempotent.
  void Close();

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_REQUESTS_H_
