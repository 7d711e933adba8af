// SPDX-License-Identifier: Apache-2.0
//
// The service's roles. The desk coordinates the bookings, and each node is a
// participant that sells a share of the seats.
//
// StartOnOwnLog takes a role's lease, opens the role and registers it with the
// network. It reopens the role after a failure, and logs the role's problems.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_ROLES_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_ROLES_H_

#include <array>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "order.h"
#include "process.h"
#include "queued_resource.h"
#include "request.h"
#include "seat_tables.h"
#include "store.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/service.h"
#include "trivet/txn/transaction.h"

inline constexpr char kDesk[] = "desk";

// Do not change the nodes once seats are sold. The ring would assign seats and
// keys to other nodes, and this example moves no data.
inline constexpr std::array<const char*, 2> kNodes = {"east", "west"};

// Creates the stores of all roles. `folder` must be empty, so that a second
// call cannot put a new store in the place of a lost one.
inline absl::Status CreateStores(const std::string& folder) {
  std::error_code error;
  if (!std::filesystem::is_empty(folder, error))
    return absl::FailedPreconditionError(folder + " is not an empty folder");
  absl::Status status = Process::CreateStores(folder, kDesk);
  for (const char* const node : kNodes) {
    status.Update(Process::CreateStores(folder, node));
    status.Update(
        Store::Create(PathOf(folder, node, "seats"), SeatTables::kSchema));
  }
  return status;
}

struct Node {
  static absl::StatusOr<Node> Start(const Settings& settings) {
    auto store = Store::Open(PathOf(settings.folder, settings.role, "seats"));
    if (!store.ok()) return store.status();
    auto process = Process::Open(settings);
    if (!process.ok()) return process.status();
    auto seats = std::make_unique<QueuedResource<SeatTables>>(
        SeatTables(*std::move(store)));
    auto role = trivet::ElectedParticipant::StartOnOwnLog(
        (*process)->network(), settings.role, seats.get(),
        (*process)->election());
    if (!role.ok()) return role.status();
    return Node{*std::move(process), std::move(seats), *std::move(role)};
  }

  std::unique_ptr<Process> process;
  std::unique_ptr<QueuedResource<SeatTables>> seats;
  std::unique_ptr<trivet::ElectedParticipant> role;  // Last, so it stops first.
};

struct Desk {
  static absl::StatusOr<Desk> Start(const Settings& settings) {
    auto process = Process::Open(settings);
    if (!process.ok()) return process.status();
    auto role = trivet::ElectedCoordinator::StartOnOwnLog(
        (*process)->network(), kDesk, (*process)->election());
    if (!role.ok()) return role.status();
    trivet::HashRing::Builder ring;
    for (const char* const node : kNodes) ring.Add(node);
    return Desk{ring.Build().value(), *std::move(process), *std::move(role)};
  }

  // Returns the answer for the client. Blocks, and is thread-safe.
  std::string Book(const Request& request, absl::Duration timeout) const {
    const trivet::CommitResult results =
        role->Commit(request.key, Divide(request, ring), timeout);
    if (results.ok()) return "booked: " + absl::StrJoin(*results, " ");
    const absl::Status& error = results.status();
    const absl::Status refusal = trivet::RefusalOf(error);
    if (!refusal.ok()) return absl::StrCat("refused: ", refusal.message());
    if (absl::IsAlreadyExists(error))
      return "invalid: the key was used for another request";
    // The commit may be stored all the same. Only a repeat with the same key
    // can tell.
    return absl::StrCat("unknown: ", error.message());
  }

  trivet::HashRing ring;
  std::unique_ptr<Process> process;
  std::unique_ptr<trivet::ElectedCoordinator> role;  // Last, so it stops first.
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_ROLES_H_
