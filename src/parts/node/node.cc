// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/node/node.h"

#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "src/internal/fork_generation.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The transport uses the executor, so it comes last and is destroyed first.
struct Node::Impl {
  std::unique_ptr<Executor> executor;
  std::unique_ptr<GrpcTransport> transport;
};

absl::StatusOr<std::unique_ptr<Node>> Node::Open(NodeOptions options) {
  auto threads = ThreadExecutor::Create(options.executor);
  if (!threads.ok()) return threads.status();
  auto network = GrpcTransport::Create(threads->get(), std::move(options.net));
  if (!network.ok()) return network.status();
  return std::unique_ptr<Node>(new Node(internal::MakeForkSafe<Impl>(
      Impl{*std::move(threads), *std::move(network)})));
}

Node::Node(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Node::~Node() = default;

Executor* Node::executor() const { return impl_->executor.get(); }
GrpcTransport* Node::transport() const { return impl_->transport.get(); }

TRIVET_NAMESPACE_END
}  // namespace trivet
