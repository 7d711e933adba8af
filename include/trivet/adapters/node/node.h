// SPDX-License-Identifier: Apache-2.0
//
// Node: everything a process needs to take part in transactions with other
// processes: threads, a log for each role, and the network.
//
//   NodeOptions options;
//   options.directory = "/var/lib/bank";
//   options.net.listen = "127.0.0.1:7000";
//   options.net.peers = {{"shard-a", "127.0.0.1:7001"},
//                        {"shard-b", "127.0.0.1:7002"}};
//   auto process = Node::Open(options);
//   auto coordinator = (*process)->AddCoordinator("bank");
//   auto results =
//       (*coordinator)->RunOrError({{"shard-a", debit}, {"shard-b", credit}});
//
// See src/manual/transactions/over-grpc.md and examples/10_three_processes.
//
// Thread safety: thread-safe. Its methods block, so do not call them from its
// executor. A forked child may only destroy its copy.

#ifndef TRIVET_ADAPTERS_NODE_NODE_H_
#define TRIVET_ADAPTERS_NODE_NODE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A node's logs, network and threads.
struct NodeOptions {
  // Each role's log is in DIRECTORY/ROLE. Not needed if you supply all logs.
  std::string directory;

  // Creates missing logs, and `directory` but not its parents. Set it only for
  // the first start: otherwise an unmounted disk looks like a new node, which
  // has lost its votes and decisions.
  bool create_logs = false;

  GrpcTransportOptions net;
  ThreadExecutorOptions executor;
  FileLogOptions logs;
};

class TRIVET_EXPORT Node {
 public:
  // Starts the node's threads and its transport. Fails like
  // ThreadExecutor::Create and GrpcTransport::Create.
  static absl::StatusOr<std::unique_ptr<Node>> Open(NodeOptions options);

  // Removes all roles. Their unfinished transactions resume at the next start.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Recovers a role from its log and connects it. The node owns the role, and
  // `resource` must outlive it. Fails like the role's Open and
  // FileLogStore::Open, or with:
  //   kInvalidArgument  `name` cannot be the name of a directory, or the
  //                     certificate does not let this node speak for it.
  //   kNotFound         There is no log, and create_logs is not set.
  //   kAlreadyExists    This node has a role of that name.
  absl::StatusOr<Participant*> AddParticipant(
      const std::string& name, Resource* resource,
      const ParticipantOptions& options = {});
  absl::StatusOr<Coordinator*> AddCoordinator(
      const std::string& name, const CoordinatorOptions& options = {});

  // Adds a role on your own log, such as one in PostgreSQL or etcd that
  // standbys share. `log` must outlive the role. With standbys, `resource` must
  // implement Resource::Fence; Participant::Status warns if it does not.
  absl::StatusOr<Participant*> AddParticipant(const std::string& name,
                                              Resource* resource,
                                              const ParticipantOptions& options,
                                              LogStore* log);
  absl::StatusOr<Coordinator*> AddCoordinator(const std::string& name,
                                              const CoordinatorOptions& options,
                                              LogStore* log);

  // Destroys the role, if it exists. When it returns, the role's log and
  // resource are no longer used, and the role can be added again. Other threads
  // may be calling the node meanwhile, but not the role itself.
  void Remove(const std::string& name);

  // For a clean shutdown. Drains the coordinators, which refuse new
  // transactions from now on, and then the participants, which vote no. Waits
  // up to `patience`, and returns whether all have finished their work and
  // Health is OK. If not, each role's Status() lists the rest. To serve again,
  // remove the roles and add them.
  bool Drain(absl::Duration patience);

  // OK, or the error of a role that has stopped, with its name.
  absl::Status Health() const;

  Executor* executor() const;
  GrpcTransport* transport() const;

 private:
  class Impl;
  explicit Node(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

// How a front end reaches an elected coordinator over gRPC.
struct CoordinatorClientOptions {
  std::string coordinator;  // The role's name.

  // Of all its candidates, separated by commas, as in their `net.peers`.
  std::string addresses;

  // One of the coordinator's ElectedOptions::callers. Front ends share it. With
  // `tls`, their certificate must have it as a DNS name.
  std::string caller;

  // As in GrpcTransportOptions. Changed files are used within a second.
  std::optional<TlsFiles> tls = std::nullopt;
  bool allow_plaintext = false;
  std::function<std::string(std::string_view role)> certificate_name = nullptr;
};

// Returns a client, which needs no Node. It connects at its first call.
//   kInvalidArgument     An option or a PEM file is invalid, or the certificate
//                        lacks the caller's name or clientAuth.
//   kFailedPrecondition  The process was forked after trivet used gRPC.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<CoordinatorClient>>
OpenCoordinatorClient(const CoordinatorClientOptions& options);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_NODE_NODE_H_
