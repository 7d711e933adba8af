// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/locks/host_locks.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/bind_front.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/quorum/quorum_access.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/adapters/quorum/token_member.h"
#include "src/internal/quoted.h"
#include "src/lock/jobs/job_names.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/locks/lock_lists.h"
#include "src/parts/embed/locks/remote_registers.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/router.h"
#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// This backend refuses to grant or renew a lease while another node is known to
// have a different HostOptions::lock_nodes than this node. With several lock
// nodes, it also rejects the records of cron jobs.
class CheckedBackend final : public LockBackendWrapper {
 public:
  using Grant = std::optional<LeaseGrant>;

  CheckedBackend(LockBackend* backend, const LockLists* lists, bool is_quorum)
      : LockBackendWrapper(backend), lists_(lists), is_quorum_(is_quorum) {}

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<Grant> done) override {
    absl::Status status = CheckIsSupported(key);
    status.Update(lists_->Check());
    if (!status.ok()) return std::move(done)(status);
    // Check again when the reply arrives. If this node has just started, it
    // learns the other nodes' lock_nodes only during its first request, so the
    // check above may have missed a difference.
    LockBackendWrapper::Acquire(
        key, ttl, deadline,
        [lists = lists_,
         reply = std::move(done)](const absl::StatusOr<Grant>& grant) mutable {
          const absl::Status later = lists->Check();
          std::move(reply)(later.ok() ? grant : later);
        });
  }

  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<Grant> done) override {
    const absl::Status status = lists_->Check();
    if (!status.ok()) return std::move(done)(status);
    target()->Renew(key, ttl, deadline, std::move(done));
  }

  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override {
    const absl::Status status = CheckIsSupported(key);
    if (!status.ok()) return std::move(done)(status);
    target()->Inspect(key, deadline, std::move(done));
  }

 private:
  absl::Status CheckIsSupported(const LeaseKey& key) const {
    if (!is_quorum_ || !internal::IsJobPlace(key.lock)) return absl::OkStatus();
    return absl::UnimplementedError(
        "this store cannot run a job once per period: several lock_nodes "
        "cannot agree on the record of a run; use LockAsync and a request key "
        "that names the period, or one lock node, or a store such as etcd");
  }

  const LockLists* const lists_;
  const bool is_quorum_;
};

}  // namespace

absl::Status HostLocks::CheckNodes(const std::vector<std::string>& nodes) {
  if (nodes.size() == 2) {
    return absl::InvalidArgumentError(
        "lock_nodes has 2 names; it must have 1, or at least 3, because a "
        "majority of 2 needs both");
  }
  for (const std::string& node : nodes) {
    absl::Status status = CheckNodeName("lock_nodes[]", node);
    if (!status.ok()) return status;
    if (std::count(nodes.begin(), nodes.end(), node) > 1) {
      return absl::InvalidArgumentError("lock_nodes has " +
                                        internal::Quoted(node) +
                                        " twice; list each node once");
    }
  }
  return absl::OkStatus();
}

absl::Status HostLocks::Open(Executor* executor, Router* router,
                             const HostOptions& options) {
  std::vector<std::string> nodes = options.lock_nodes;
  // Sort the lock nodes, because the quorum uses their order to break ties, and
  // so the order must be the same on every node.
  std::sort(nodes.begin(), nodes.end());
  for (const std::string& node : nodes) {
    const auto added = registers_.try_emplace(
        node, executor, node, [router, to = node](std::string payload) {
          router->SendFrame(Frame::kRegisterRequest, to, std::move(payload));
        });
    members_.emplace_back(executor, &added.first->second);
  }
  if (nodes.empty()) return absl::OkStatus();
  LockBackend* backend = &members_.front();
  if (nodes.size() > 1) {
    absl::Status status = OpenQuorum(executor, options);
    if (!status.ok()) return status;
    backend = quorum_.get();
  }
  lists_ = std::make_unique<LockLists>(router, nodes);
  checked_ = std::make_unique<CheckedBackend>(backend, lists_.get(),
                                              /*is_quorum=*/quorum_ != nullptr);
  auto client =
      LockClient::Create(executor, checked_.get(), options.name, options.locks);
  if (!client.ok()) return client.status();
  owned_client_ = *std::move(client);
  client_ = owned_client_.get();
  return absl::OkStatus();
}

absl::Status HostLocks::OpenQuorum(Executor* executor,
                                   const HostOptions& options) {
  const internal::LockNodes list(options.lock_nodes.begin(),
                                 options.lock_nodes.end());
  std::vector<LockBackend*> backends;
  backends.reserve(registers_.size());
  for (auto& [node, registers] : registers_) {
    backends.push_back(&token_members_.emplace_back(
        &members_[backends.size()], list,
        absl::bind_front(&RemoteRegisters::AskCounter, &registers)));
  }
  auto quorum = QuorumLockBackend::Create(executor, backends);
  if (!quorum.ok()) return quorum.status();
  quorum_ = *std::move(quorum);
  internal::QuorumAccess::SetTokenSource(
      *quorum_,
      {absl::bind_front(internal::StoreToken, std::cref(token_members_)),
       options.locks.lease.clock_rate_bound});
  return absl::OkStatus();
}

std::string HostLocks::DescribeUnreleased() {
  if (client_ != nullptr && client_->Counters().held() > 0)
    return "a Lease is still held; destroy each one before StopAsync ends";
  for (auto& [node, registers] : registers_) {
    if (registers.IsBusy())
      return "lock node " + internal::Quoted(node) + " has not answered";
  }
  return "";
}

// A reply from a node that is not in lock_nodes is ignored. Such a reply is not
// an error, because this node may have sent the request before it was restarted
// with different lock_nodes.
bool HostLocks::Receive(const Frame& frame) {
  const auto found = registers_.find(frame.from);
  return found == registers_.end() || found->second.Receive(frame.payload);
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
