// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/cluster/cluster.h"

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/cluster/change/change_driver.h"
#include "src/parts/cluster/change/change_machine.h"
#include "src/parts/cluster/forward/forwarder.h"
#include "src/parts/cluster/forward/try_server.h"
#include "src/parts/cluster/group_calls.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/keeper.h"
#include "src/parts/embed/attachment.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/rows/group_rule.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/requests.h"
#include "src/txn/requests/results.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

using cluster::ChangeDriver;
using cluster::ChangeMachine;
using cluster::CheckRing;
using cluster::GroupCalls;
using cluster::Keeper;
using cluster::Names;
using cluster::NodeTable;
using cluster::NotAMember;
using cluster::RingOf;
using cluster::Verb;

absl::Status CheckClusterOptions(const ClusterOptions& options) {
  absl::Status status = ValidateGroupRule(options.groups);
  if (options.host.work == nullptr)
    status = internal::InvalidValue("host.work", "null",
                                    "the function that runs a Part");
  if (options.ring.has_value())
    status.Update(internal::WithContext(
        "ring", RingOf({{"a", 1}}, *options.ring).status()));
  return internal::CheckFields("ClusterOptions", {status});
}

absl::Status CheckList(const NodeList& list, const ClusterOptions& options,
                       const NodeTable& table) {
  if (list.number == 0)
    return internal::InvalidValue(
        "NodeList.number", 0,
        "1 for the first list, and higher for each later one");
  absl::Status status =
      internal::CheckLimit("the number of nodes", list.nodes.size(), 1,
                           options.host.coordinator.max_branches);
  for (const auto& [node, weight] : list.nodes)
    status.Update(CheckNodeName("a node's name", node));
  HashRingOptions even;
  even.placement = Placement::kEven;
  status.Update(CheckRing(list.nodes, table.is_founded()
                                          ? table.ring
                                          : options.ring.value_or(even)));
  for (const std::string& node : options.host.lock_nodes) {
    if (list.nodes.count(node) > 0 || list.number < table.list.number) continue;
    status.Update(absl::InvalidArgumentError(
        "the list lacks lock node " + internal::Quoted(node) +
        "; keep it with the weight 0, or change lock_nodes first"));
  }
  if (!table.is_founded() && list.nodes.count(options.host.name) == 0) {
    status.Update(absl::InvalidArgumentError(
        "the list lacks this node, " + internal::Quoted(options.host.name) +
        ", which is in no cluster; list it, or call on a member"));
  }
  return status;
}

absl::Status CheckDamaged(const Names& nodes, const std::string& self,
                          const NodeTable& table) {
  if (nodes.empty() || nodes.count(self) > 0 || !table.HasMember(self))
    return absl::InvalidArgumentError(
        "call ReadmitAsync on an undamaged member, with the names of the "
        "damaged nodes");
  for (const std::string& node : nodes) {
    if (table.AllNodes().count(node) == 0)
      return absl::InvalidArgumentError(
          "node " + internal::Quoted(node) +
          " is not in the cluster; add it with SetNodesAsync");
  }
  return absl::OkStatus();
}

}  // namespace

// `node` is declared last, and so is destroyed first, because its jobs and
// tasks use the other fields.
class Cluster::Impl {
 public:
  explicit Impl(ClusterOptions given) : options(std::move(given)) {}

  bool Receive(const Frame& frame) {
    if (frame.kind == Frame::kForwardedTries) return server.Receive(frame);
    if (frame.kind == Frame::kTryAnswers) return forwarder.Receive(frame);
    return changes->Receive(frame);
  }

  const ClusterOptions options;
  const std::shared_ptr<Keeper> keeper = std::make_shared<Keeper>(
      options,
      [this] { node.executor().Post([this] { changes->OnTable(); }); });
  GroupCalls calls{&node, keeper.get(), options.host};
  cluster::Forwarder forwarder{&node, options.host};
  cluster::TryServer server{&node, keeper.get()};
  std::shared_ptr<ChangeDriver> changes;
  HostNode node;
};

absl::StatusOr<std::unique_ptr<Cluster>> Cluster::Open(KeyValueStore* store,
                                                       ClusterOptions options) {
  absl::Status status = CheckClusterOptions(options);
  if (!status.ok()) return status;
  auto impl = std::make_unique<Impl>(std::move(options));
  HostOptions host = impl->options.host;
  host.work = [keeper = impl->keeper](Rows& rows, const std::string& work) {
    return keeper->RunBranch(rows, work);
  };
  const auto receive = [parts = impl.get()](const Frame& frame) {
    return parts->Receive(frame);
  };
  status = impl->node.Open(store, std::move(host),
                           {impl->keeper, receive, &impl->forwarder});
  if (!status.ok()) return status;
  impl->changes = std::make_shared<ChangeDriver>(
      &impl->node, impl->keeper.get(), impl->options);
  impl->changes->OnTable();
  impl->changes->Watch();
  return std::unique_ptr<Cluster>(new Cluster(std::move(impl)));
}

Cluster::Cluster(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Cluster::~Cluster() {
  if (attachment_ != nullptr) attachment_->Detach();
  impl_->changes->Shutdown();
  impl_->calls.Close();
  impl_->node.Close();
}

int Cluster::fd() const { return impl_->node.fd(); }

void Cluster::Poll() { impl_->node.Poll(); }

Executor* Cluster::executor() { return &impl_->node.executor(); }

bool Cluster::Deliver(std::string_view bytes) {
  return impl_->node.router().Deliver(bytes);
}

LockClient* Cluster::locks() { return impl_->node.locks(); }

void Cluster::StopAsync(absl::Duration timeout, Done<absl::Status> done) {
  impl_->changes->Enqueue(ChangeMachine::Stopped{});
  impl_->node.Stop(timeout, impl_->node.OnLoop(std::move(done)));
}

void Cluster::CommitAsync(std::string key, std::vector<Part> parts,
                          absl::Duration timeout, CommitDone done,
                          CommitOptions options) {
  impl_->calls.Run(
      Verb::kRun,
      internal::RunOptions::ForCommit(std::move(key), std::move(options)),
      std::move(parts), timeout,
      internal::PassResultsTo(impl_->node.OnLoop(std::move(done))));
}

void Cluster::ReadAsync(Part part, absl::Duration timeout, Done<Result> done) {
  internal::RunOptions options;
  options.key = internal::Requests::kKeyOfRead;
  impl_->calls.Run(Verb::kRead, std::move(options), {std::move(part)}, timeout,
                   [reply = impl_->node.OnLoop(std::move(done))](
                       absl::StatusOr<internal::Outcome> outcome) mutable {
                     Results results = internal::ResultsOf(std::move(outcome));
                     std::move(reply)(results.ok()
                                          ? Result(std::move(results->front()))
                                          : results.status());
                   });
}

void Cluster::TransactAsync(const std::string& group, const LocalWork& work,
                            absl::Duration timeout, Done<Result> done) {
  impl_->calls.Transact(group, work, executor()->Now() + timeout,
                        impl_->node.OnLoop(std::move(done)));
}

std::string Cluster::OwnerOf(std::string_view group) const {
  if (group.empty()) return impl_->options.host.name;
  const auto view = impl_->keeper->view();
  return view->is_founded() ? view->Owner(view->TokenOf(group)) : "";
}

void Cluster::SetNodesAsync(NodeList list, absl::Duration timeout,
                            Done<absl::Status> done) {
  Done<absl::Status> reply = impl_->node.OnLoop(std::move(done));
  const absl::Status valid =
      CheckList(list, impl_->options, *impl_->keeper->view());
  if (!valid.ok()) return std::move(reply)(valid);
  impl_->changes->Call(std::move(list), {}, timeout, std::move(reply));
}

void Cluster::ReadmitAsync(std::set<std::string> nodes, absl::Duration timeout,
                           Done<absl::Status> done) {
  Done<absl::Status> reply = impl_->node.OnLoop(std::move(done));
  const absl::Status valid =
      CheckDamaged(nodes, impl_->options.host.name, *impl_->keeper->view());
  if (!valid.ok()) return std::move(reply)(valid);
  impl_->changes->Call({}, std::move(nodes), timeout, std::move(reply));
}

absl::Status Cluster::Health() const {
  absl::Status health = impl_->node.Health();
  const std::string& self = impl_->options.host.name;
  const auto view = impl_->keeper->view();
  if (!view->HasMember(self)) health.Update(NotAMember(self, *view));
  return health;
}

ClusterStatus Cluster::Status() const {
  ClusterStatus status = impl_->changes->Status();
  status.host = impl_->node.Status();
  status.host.health = Health();
  return status;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
