// SPDX-License-Identifier: Apache-2.0
//
// All three modules on a key-value store of your own. embed::Storage turns each
// node's store into the logs and the resource of its roles, and into locks.
//
// Both nodes run in this process. For several processes, replace
// InProcessTransport with your own Transport, such as network.h of example 17.
//
//   $ ./roles_on_storage
//   restock-1: committed
//   order-1: committed
//   order-1: committed
//   order-2: refused, because tea is sold out

#include <cstdint>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "map_store.h"
#include "trivet/embed.h"
#include "trivet/ring.h"
#include "trivet/service.h"
#include "trivet/txn.h"

namespace {

constexpr absl::Duration kTimeout = absl::Minutes(1);

// Each line of the work is "CHANGE ITEM". trivet locks each row that this
// function uses, and remembers each request's key with its result or refusal.
absl::StatusOr<std::string> ChangeStock(trivet::embed::Rows& rows,
                                        const std::string& work) {
  for (const auto line : absl::StrSplit(work, '\n', absl::SkipEmpty())) {
    const auto [number, item] = std::pair<std::string, std::string>(
        absl::StrSplit(line, absl::MaxSplits(' ', 1)));
    int32_t change = 0;
    if (!absl::SimpleAtoi(number, &change))
      return absl::InvalidArgumentError("not a change: " + number);
    const int64_t left = std::stoll(rows.Get(item).value_or("0")) + change;
    if (left < 0) return absl::FailedPreconditionError(item + " is sold out");
    rows.Put(item, std::to_string(left));
  }
  return "";
}

// [node]
// Call this once, when you set up a node. An ordinary start creates no log, and
// so fails on an empty store, such as a disk that is not mounted yet.
void CreateLogs(MapStore* store, const std::string& name) {
  const auto storage = trivet::embed::Storage::Open(store).value();
  for (const std::string& role : {name, name + "-desk"})
    const auto log = storage->OpenLog(role, /*create=*/true).value();
}

struct Node {
  Node(MapStore* store, const std::string& name,
       const trivet::RoleNetwork& network) {
    storage = trivet::embed::Storage::Open(store).value();
    resource = storage->NewResource(name, ChangeStock);
    trivet::ElectedOptions options;
    options.open_log = [this](const std::string& role, bool create) {
      return storage->OpenLog(role, create);
    };
    participant = trivet::ElectedParticipant::StartOnOwnLog(
                      network, name, resource.get(), options)
                      .value();
    coordinator = trivet::ElectedCoordinator::StartOnOwnLog(
                      network, name + "-desk", options)
                      .value();
  }

  // These are destroyed from the last to the first, which is a clean stop.
  std::unique_ptr<trivet::embed::Storage> storage;
  std::unique_ptr<trivet::Resource> resource;
  std::unique_ptr<trivet::ElectedParticipant> participant;
  std::unique_ptr<trivet::ElectedCoordinator> coordinator;
};
// [/node]

// A request has at most one branch for each node. No item may contain a line
// break. Do not change the ring once the nodes have data;
// src/manual/ring/move-data.md says why.
std::vector<trivet::Branch> Divide(const std::map<std::string, int>& changes,
                                   const trivet::HashRing& ring) {
  std::map<std::string, std::string> work_by_node;
  for (const auto& [item, change] : changes)
    absl::StrAppend(&work_by_node[ring.Lookup(item).id], change, " ", item,
                    "\n");
  std::vector<trivet::Branch> branches;
  branches.reserve(work_by_node.size());
  for (const auto& [node, work] : work_by_node)
    branches.push_back({node, work});
  return branches;
}

void Commit(const Node& node, const std::string& key,
            const std::vector<trivet::Branch>& branches) {
  const absl::Status status =
      node.coordinator->Commit(key, branches, kTimeout).status();
  const absl::Status refusal = trivet::RefusalOf(status);
  if (status.ok()) {
    std::cout << key << ": committed\n";
  } else if (!refusal.ok()) {
    std::cout << key << ": refused, because " << refusal.message() << "\n";
  } else if (absl::IsAlreadyExists(status) || absl::IsInvalidArgument(status)) {
    std::cout << key << ": the request is wrong: " << status << "\n";
  } else {
    std::cout << key << ": repeat it with this key, after " << status << "\n";
  }
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an error of value() ends it.
int main() {
  const auto executor = trivet::ThreadExecutor::Create().value();
  trivet::InProcessTransport transport(executor.get());
  const trivet::RoleNetwork network(executor.get(), &transport);
  MapStore east_store;
  MapStore west_store;
  CreateLogs(&east_store, "east");
  CreateLogs(&west_store, "west");
  const Node east(&east_store, "east", network);
  const Node west(&west_store, "west", network);
  const trivet::HashRing ring =
      trivet::HashRing::Builder().Add("east").Add("west").Build().value();

  // [locks]
  const auto registers = east.storage->NewRegisters();
  trivet::CasLockBackend backend(executor.get(), registers.get());
  trivet::LockClientOptions options;
  options.event_log = trivet::ProcessLog();
  const auto locks =
      trivet::LockClient::Create(executor.get(), &backend, "east", options)
          .value();
  // [/locks]
  {
    const trivet::Lease lease = locks->Lock("restock", kTimeout).value();
    Commit(east, "restock-1", Divide({{"tea", 3}, {"cups", 9}}, ring));
  }

  // Any node's coordinator takes any request, and a repeat changes nothing.
  const auto order = Divide({{"tea", -2}, {"cups", -1}}, ring);
  Commit(east, "order-1", order);
  Commit(west, "order-1", order);
  Commit(west, "order-2", order);
}
