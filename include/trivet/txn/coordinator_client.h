// SPDX-License-Identifier: Apache-2.0
//
// CoordinatorClient: lets any number of front ends send requests to an elected
// coordinator. A front end needs no port, store or election.
//
// Over gRPC, OpenCoordinatorClient of trivet/adapters/node/node.h returns one.
// See src/manual/transactions/front-ends.md.
//
// Thread safety: thread-safe. It has no thread of its own. In a forked child,
// every call fails.

#ifndef TRIVET_TXN_COORDINATOR_CLIENT_H_
#define TRIVET_TXN_COORDINATOR_CLIENT_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT CoordinatorClient {
 public:
  using ReplyDone = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;

  // Carries `call` to ElectedCoordinator::ServeCall in the process at
  // `address`, and passes that reply or an error to `done` within `timeout`.
  // `done` may run on any thread, inside the call, or after the client is
  // destroyed. The network may delay or repeat a call.
  //
  // It must be thread-safe. It may block, but the client then cannot ask other
  // candidates while a frozen one is silent. The client retries every error,
  // until all candidates have returned kInvalidArgument, kPermissionDenied,
  // kUnauthenticated or kUnimplemented.
  using Carrier =
      std::function<void(const std::string& address, std::string call,
                         absl::Duration timeout, ReplyDone done)>;

  // `addresses` has one entry for each candidate of the role `coordinator`.
  //   kInvalidArgument  An argument is empty.
  static absl::StatusOr<std::unique_ptr<CoordinatorClient>> Create(
      std::string coordinator, const std::vector<std::string>& addresses,
      Carrier carry);

  // REQUIRES: no call is running.
  ~CoordinatorClient();
  CoordinatorClient(const CoordinatorClient&) = delete;
  CoordinatorClient& operator=(const CoordinatorClient&) = delete;

  // These block, and have the results of the methods of ElectedCoordinator.
  // They find the leader, also while it changes. After a refusal, no earlier
  // call with that key can commit. A time-out above 24 h counts as 24 h. There
  // are three further errors:
  //   kPermissionDenied  ElectedOptions::callers does not list this caller.
  //   kUnauthenticated   Its certificate does not have its name. A failed
  //                      TLS handshake is retried like an outage.
  //   kUnimplemented     All candidates run release 0.8.
  absl::StatusOr<Outcome> RunOnce(const std::string& key,
                                  const std::vector<Branch>& branches,
                                  absl::Duration timeout);
  absl::StatusOr<std::vector<std::string>> RunOnceOrError(
      const std::string& key, const std::vector<Branch>& branches,
      absl::Duration timeout);
  absl::StatusOr<Outcome> RunOnceWith(const RunOptions& options,
                                      const std::vector<Branch>& branches,
                                      absl::Duration timeout);
  absl::StatusOr<std::optional<std::string>> LookUp(
      const std::string& key, const std::string& participant,
      absl::Duration timeout);

 private:
  class Impl;
  explicit CoordinatorClient(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_COORDINATOR_CLIENT_H_
