// SPDX-License-Identifier: Apache-2.0
//
// Server: books seats for as long as one lease on the server's lock lasts.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_SERVER_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_SERVER_H_

#include <chrono>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "folder.h"
#include "network.h"
#include "order.h"
#include "report.h"
#include "request.h"
#include "roles.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/txn/transaction.h"

// Start, Drain and the destructor block, so do not call them on the executor.
class Server {
 public:
  using Reply = std::function<void(std::string answer)>;

  // The roles open in the background. `on_change` is called on any thread when
  // IsOpen has become true, or Health has failed. `lease` must outlive the
  // server.
  static absl::StatusOr<std::unique_ptr<Server>> Start(
      trivet::Executor* executor, const Folder& folder,
      const trivet::Lease* lease, std::function<void()> on_change) {
    std::unique_ptr<Server> server(new Server(executor, lease));
    const RoleContext context{executor, &server->network_, lease,
                              std::move(on_change)};
    for (const std::string name : kNodes) {
      auto log = folder.OpenStore(name + "-log");
      if (!log.ok()) return log.status();
      auto seats = folder.OpenStore(name + "-seats");
      if (!seats.ok()) return seats.status();
      server->nodes_.emplace_back(context, name, *std::move(log),
                                  *std::move(seats));
    }
    auto log = folder.OpenStore("desk-log");
    if (!log.ok()) return log.status();
    server->desk_ = std::make_unique<Desk>(context, *std::move(log));
    return server;
  }

  bool IsOpen() const {
    for (const Node& node : nodes_) {
      if (node.role().Get() == nullptr) return false;
    }
    return desk_->role().Get() != nullptr;
  }

  // Returns an error if a role cannot open without an operator's help.
  absl::Status Health() const {
    absl::Status health = desk_->role().Health();
    for (const Node& node : nodes_) health.Update(node.role().Health());
    return health;
  }

  // Never blocks. Calls `reply` once, on any thread or inside this call.
  void Book(const Request& request, absl::Duration timeout,
            const Reply& reply) {
    const auto desk = desk_->role().Get();
    if (desk == nullptr) return reply("unknown: the desk is reopening");
    desk->CommitAsync(request.key,
                      Divide(request, ring_, lease_->fencing_token()), timeout,
                      [reply](const trivet::CommitResult& result) {
                        reply(Describe(result));
                      });
  }

  // Lets the running transactions finish, so that no seats stay reserved. If
  // they take too long, the next server finishes them.
  void Drain() {
    const Deadline deadline = Clock::now() + std::chrono::seconds(5);
    bool is_drained = DrainRole(desk_->role(), deadline);
    for (const Node& node : nodes_)
      is_drained &= DrainRole(node.role(), deadline);
    if (!is_drained)
      Warn("not_drained", "the next start finishes the open transactions");
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Deadline = Clock::time_point;

  Server(trivet::Executor* executor, const trivet::Lease* lease)
      : lease_(lease), ring_(BuildRing()), network_(executor) {}

  static trivet::HashRing BuildRing() {
    trivet::HashRing::Builder builder;
    for (const char* name : kNodes) builder.Add(name);
    return builder.Build().value();
  }

  static std::string Describe(const trivet::CommitResult& result) {
    if (result.ok()) return "booked: " + result->front();
    const absl::Status& error = result.status();
    const absl::Status refusal = trivet::RefusalOf(error);
    if (!refusal.ok()) return absl::StrCat("refused: ", refusal.message());
    if (absl::IsAlreadyExists(error))
      return "invalid: the key was used for another request";
    // A repeat would fail in the same way, as when the order is too large.
    if (absl::IsInvalidArgument(error))
      return absl::StrCat("invalid: ", error.message());
    // The commit may be stored all the same. Only a repeat with the same key
    // can tell.
    return absl::StrCat("unknown: ", error.message());
  }

  template <typename Role>
  static bool DrainRole(const Role& reopening, Deadline deadline) {
    const auto role = reopening.Get();
    if (role == nullptr) return false;
    // The callback owns the promise, because it may run after the deadline.
    std::promise<void> promise;
    const std::future<void> drained = promise.get_future();
    role->Drain([done = std::move(promise)]() mutable { done.set_value(); });
    return drained.wait_until(deadline) == std::future_status::ready;
  }

  const trivet::Lease* const lease_;
  const trivet::HashRing ring_;
  Network network_;
  std::list<Node> nodes_;
  std::unique_ptr<Desk> desk_;
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_SERVER_H_
