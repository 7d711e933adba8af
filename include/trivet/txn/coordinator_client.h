// SPDX-License-Identifier: Apache-2.0
//
// CoordinatorClient: sends a front end's requests to an ElectedCoordinator in
// another process. The client finds the elected candidate.
//
// There may be any number of front ends. A front end needs no listening port
// and no store, and takes no part in the election.
//
// For a client that uses gRPC, call OpenCoordinatorClient in
// trivet/parts/node/node.h. See src/manual/transactions/over-grpc.md.
//
// Thread safety: thread-safe. The client has no thread of its own. In a forked
// child, every call fails.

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

  // The client's network layer: a function that sends the encoded request
  // `call` to ElectedCoordinator::ServeCall in the process at `address`. Within
  // `timeout`, the function must pass ServeCall's reply or an error to `done`.
  // `done` may run on any thread, before the function returns, or after the
  // client is destroyed. The network may delay or duplicate a request.
  //
  // The function must be thread-safe. It may block. However, while it blocks on
  // a process that does not answer, the client cannot ask the other processes.
  // The client retries after every error, and gives up early only if all
  // processes have returned kInvalidArgument, kPermissionDenied,
  // kUnauthenticated or kUnimplemented.
  using Carrier =
      std::function<void(const std::string& address, std::string call,
                         absl::Duration timeout, ReplyDone done)>;

  // Creates a client for the coordinator named `coordinator`. `addresses` lists
  // the addresses of its candidates.
  //   kInvalidArgument  An argument is empty.
  static absl::StatusOr<std::unique_ptr<CoordinatorClient>> Create(
      std::string coordinator, const std::vector<std::string>& addresses,
      Carrier carry);

  // REQUIRES: no method of the client is running.
  ~CoordinatorClient();
  CoordinatorClient(const CoordinatorClient&) = delete;
  CoordinatorClient& operator=(const CoordinatorClient&) = delete;

  // Commits all `branches` or none, as ElectedCoordinator::Commit does, and
  // blocks until then. It finds the candidate that is currently serving, and
  // keeps looking for one during a failover. A timeout above 24 h counts as
  // 24 h. The client itself never stops, so you may repeat any request on it.
  //
  // Returns OK only if the request has committed. CommitResult lists the errors
  // and what to do after each. These errors have further causes here:
  //   kPermissionDenied  ElectedOptions::callers does not list this caller.
  //   kUnauthenticated   The caller's certificate lacks the caller's name. A
  //                      failed TLS handshake is retried like an outage.
  //   kUnimplemented     No candidate serves front ends.
  CommitResult Commit(std::string key, const std::vector<Branch>& branches,
                      absl::Duration timeout, CommitOptions options = {});

  // Asks `participant` whether `key` has committed, as
  // ElectedCoordinator::LookUp does. Blocks, and can fail like Commit.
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
