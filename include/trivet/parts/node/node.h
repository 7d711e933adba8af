// SPDX-License-Identifier: Apache-2.0
//
// Node: the threads and the gRPC network of a process that takes part in
// transactions. Start an ElectedCoordinator or ElectedParticipant on it, and
// destroy those roles before the node.
//
//   NodeOptions options;
//   options.net.listen = "unix:/run/bank/bank";
//   options.net.peers = {{"shard-a", "unix:/run/bank/shard-a"},
//                        {"shard-b", "unix:/run/bank/shard-b"}};
//   auto process = Node::Open(options).value();
//   RoleNetwork network(process->executor(), process->transport());
//   ElectedOptions where = {"file:///var/lib/bank", /*create=*/true};
//   auto bank = ElectedCoordinator::Start(network, "bank", where).value();
//   auto results = bank->Commit(
//       "order-17", {{"shard-a", debit}, {"shard-b", credit}},
//       absl::Seconds(30));
//
// Include trivet/service.h for the elected roles. See
// src/manual/transactions/over-grpc.md and examples/10_three_processes. To run
// an embed::Cluster or embed::ReplicatedRows on a Node, see
// trivet/server.h.
//
// Thread safety: thread-safe. In a forked child, the only valid use of the
// inherited Node is to destroy it.

#ifndef TRIVET_PARTS_NODE_NODE_H_
#define TRIVET_PARTS_NODE_NODE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/txn/coordinator_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class ServerLink;
}  // namespace internal

// A node's network and threads.
struct NodeOptions {
  GrpcTransportOptions net;
  ThreadExecutorOptions executor;
};

class TRIVET_EXPORT Node {
 public:
  // Starts the node's threads and its transport. Fails like
  // ThreadExecutor::Create and GrpcTransport::Create.
  static absl::StatusOr<std::unique_ptr<Node>> Open(NodeOptions options);

  // Stops the transport, and then the threads.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Returns the node's threads. The node owns the executor.
  Executor* executor() const;

  // Returns the node's network. The node owns the transport.
  GrpcTransport* transport() const;

 private:
  friend class internal::ServerLink;
  struct Impl;
  explicit Node(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

// The options of OpenCoordinatorClient. They tell a front end how to reach an
// elected coordinator over gRPC.
struct CoordinatorClientOptions {
  std::string coordinator;  // The role's name.

  // The addresses of all processes that are candidates for the coordinator,
  // separated by commas, as in NodeOptions::net.peers.
  std::string addresses;

  // The name under which this front end calls. It must be listed in the
  // coordinator's ElectedOptions::callers. Several front ends may use the same
  // name. If `tls` is set, the front end's certificate must list this name as a
  // DNS name.
  std::string caller;

  // These fields have the same meaning as in GrpcTransportOptions. If the TLS
  // files change, the client uses the new files within a second.
  std::optional<TlsFiles> tls = std::nullopt;
  bool allow_plaintext = false;
  std::function<std::string(std::string_view role)> certificate_name = nullptr;
};

// Returns a client for the coordinator. The client needs no Node, and connects
// at its first call. Errors:
//   kInvalidArgument     An option or a PEM file is invalid, an address needs
//                        `tls` or `allow_plaintext`, or the certificate lacks
//                        the caller's name or the key usage clientAuth.
//   kFailedPrecondition  The process was forked after trivet used gRPC.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<CoordinatorClient>>
OpenCoordinatorClient(const CoordinatorClientOptions& options);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_NODE_NODE_H_
