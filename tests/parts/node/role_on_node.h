// SPDX-License-Identifier: Apache-2.0
//
// RoleOnNode: a Coordinator or Participant without an election, which runs on
// a Node's threads and receives from its transport.

#ifndef TRIVET_TESTS_PARTS_NODE_ROLE_ON_NODE_H_
#define TRIVET_TESTS_PARTS_NODE_ROLE_ON_NODE_H_

#include <memory>
#include <string>
#include <utility>

#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/parts/node/node.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"

namespace trivet {

// The node, the log and the resource must outlive this object.
template <typename Role>
class RoleOnNode {
 public:
  RoleOnNode(const Node& node, const std::string& name, LogStore* log,
             const CoordinatorOptions& options = {})
      : RoleOnNode(node, name,
                   Coordinator::Open(node.executor(), node.transport(), log,
                                     name, options)
                       .value()) {}
  RoleOnNode(const Node& node, const std::string& name, LogStore* log,
             Resource* resource)
      : RoleOnNode(node, name,
                   Participant::Open(node.executor(), node.transport(), log,
                                     resource, name, {})
                       .value()) {}
  ~RoleOnNode() { transport_->Unregister(name_); }
  RoleOnNode(const RoleOnNode&) = delete;
  RoleOnNode& operator=(const RoleOnNode&) = delete;

  Role* get() const { return role_.get(); }
  Role* operator->() const { return get(); }

 private:
  RoleOnNode(const Node& node, std::string name, std::unique_ptr<Role> role)
      : transport_(node.transport()),
        name_(std::move(name)),
        role_(std::move(role)) {
    transport_->Register(name_, [this](Envelope envelope) {
      role_->Receive(std::move(envelope));
    });
  }

  GrpcTransport* const transport_;
  const std::string name_;
  const std::unique_ptr<Role> role_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_NODE_ROLE_ON_NODE_H_
