// SPDX-License-Identifier: Apache-2.0
//
// The server's roles, each with its own stores. The desk coordinates the
// bookings, and each node is a participant that sells a share of the seats.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_ROLES_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_ROLES_H_

#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "log.h"
#include "network.h"
#include "reopening.h"
#include "report.h"
#include "seats.h"
#include "store.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"

// What all roles of a server share.
struct RoleContext {
  trivet::Executor* executor;
  Network* network;
  // Opening a role takes its log away from any other process. So a role opens
  // only while this lease is held, or two servers would keep stopping each
  // other.
  const trivet::Lease* lease;
  std::function<void()> on_change;
};

class Desk {
 public:
  using Role = Reopening<trivet::Coordinator>;

  Desk(const RoleContext& context, Store log)
      : log_(context.executor, std::move(log)),
        role_(
            context.network, kName, [this, context] { return Open(context); },
            context.on_change) {}

  const Role& role() const { return role_; }

 private:
  static constexpr char kName[] = "desk";

  Role::Opened Open(const RoleContext& context) {
    absl::Status held = context.lease->CheckHeld();
    if (!held.ok()) return held;
    return trivet::Coordinator::Open(context.executor, context.network, &log_,
                                     kName,
                                     WithLogging<trivet::CoordinatorOptions>());
  }

  Log log_;
  Role role_;  // Last, so that it closes before its log.
};

class Node {
 public:
  using Role = Reopening<trivet::Participant>;

  Node(const RoleContext& context, const std::string& name, Store log,
       Store seats)
      : log_(context.executor, std::move(log)),
        seats_(context.executor, std::move(seats)),
        role_(
            context.network, name,
            [this, context, name] { return Open(context, name); },
            context.on_change) {}

  const Role& role() const { return role_; }

 private:
  Role::Opened Open(const RoleContext& context, const std::string& name) {
    absl::Status held = context.lease->CheckHeld();
    if (!held.ok()) return held;
    return trivet::Participant::Open(context.executor, context.network, &log_,
                                     &seats_, name,
                                     WithLogging<trivet::ParticipantOptions>());
  }

  Log log_;
  Seats seats_;
  Role role_;  // Last, so that it closes before its log and seats.
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_ROLES_H_
