// SPDX-License-Identifier: Apache-2.0
//
// Runs the orders, while the coordinator and a node are stopped on purpose.

#include <atomic>
#include <cmath>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "shop.h"
#include "trivet/locks.h"
#include "trivet/service.h"
#include "trivet/txn/participant_machine.h"

namespace shop {
namespace {

using trivet::ElectedCoordinator;
using trivet::ElectedParticipant;

constexpr absl::Duration kPatience = absl::Seconds(30);

// Whether the same call may succeed later, or on the other coordinator.
bool IsWorthRepeating(const absl::Status& error) {
  return absl::IsDeadlineExceeded(error) || absl::IsCancelled(error) ||
         absl::IsResourceExhausted(error) || absl::IsUnavailable(error) ||
         absl::IsAborted(error);
}

// Returns the results of a commit, or a refusal. The order's id is its
// idempotency key, so the order can be repeated on either coordinator.
trivet::CommitResult Place(const Order& order, const Shop& shop,
                           ElectedCoordinator& first,
                           ElectedCoordinator& second) {
  const absl::Time end = absl::Now() + kPatience;
  while (true) {
    ElectedCoordinator& coordinator = first.Health().ok() ? first : second;
    trivet::CommitResult result =
        coordinator.Commit(order.id, BranchesOf(order, shop), absl::Seconds(5));
    if (result.ok() || absl::IsFailedPrecondition(result.status()))
      return result;
    if (!IsWorthRepeating(result.status()) || absl::Now() > end)
      Quit(kGaveUp, result.status().message());
  }
}

}  // namespace

void Sell(Shop& shop, const std::function<void()>& on_created) {
  const Options& options = shop.options;
  // Between machines, use a Node's executor and transport, and a postgres:// or
  // etcd:// URL as the store.
  const auto threads = OrQuit(trivet::ThreadExecutor::Create());
  trivet::InProcessTransport transport(threads.get());
  const trivet::RoleNetwork net(threads.get(), &transport);
  const std::string logs = std::filesystem::absolute(options.data + "/logs");
  const std::string store =
      "file://" + absl::StrReplaceAll(logs, {{"%", "%25"}, {"?", "%3F"}});

  trivet::LocksOptions timing;
  timing.client.lease.ttl = absl::Milliseconds(options.lease_ms);
  const auto leases = trivet::Locks::Open(
      options.leases.empty() ? "memory:" : options.leases, timing);
  if (!leases.ok()) Quit(kWrongInput, "--leases: ", leases.status().message());

  trivet::ParticipantOptions eager;
  eager.inquire_min = absl::Milliseconds(20);  // The coordinator is close by.
  std::map<std::string, std::unique_ptr<ElectedParticipant>> nodes;
  const auto start_node = [&](const std::string& name) {
    nodes[name] = OrQuit(ElectedParticipant::Start(
        net, name, shop.ledgers.at(name).get(), {store, shop.is_new}, eager));
    Check(nodes[name]->AwaitServing(kPatience));
  };
  for (const auto& [name, ledger] : shop.ledgers) start_node(name);

  trivet::ElectedOptions elected = {store, shop.is_new, leases->get()};
  elected.drain_timeout = absl::ZeroDuration();  // Stops in mid-flight.
  const auto first = OrQuit(ElectedCoordinator::Start(net, "shop", elected));
  Check(first->AwaitServing(kPatience + timing.client.lease.ttl));
  const auto standby = OrQuit(ElectedCoordinator::Start(net, "shop", elected));
  if (shop.is_new) on_created();

  const size_t count = shop.orders.size();
  const auto every = static_cast<size_t>(options.progress);
  const size_t step = every > 0 ? every : (count + 3) / 4;
  const std::string victim =
      shop.ring.nodes()[static_cast<size_t>(options.seed) % nodes.size()].id;
  const absl::Time begin = absl::Now();
  std::atomic<size_t> next = 0;
  std::atomic<size_t> decided = 0;
  const auto client = [&] {
    for (size_t i = next++; i < count; i = next++) {
      if (i == count * 2 / 5) {
        first->Stop();
        Check(standby->AwaitServing(kPatience));
        Say("the coordinator stopped in mid-flight, and its standby took over");
      }
      if (i == count * 4 / 5) {
        nodes[victim] = nullptr;
        start_node(victim);
        Say(victim, " stopped, and recovered from its log");
      }
      shop.orders[i].answer = Place(shop.orders[i], shop, *first, *standby);
      if (const size_t n = ++decided; n % step == 0)
        Say(n, " of ", count, " orders decided");
    }
  };
  std::vector<std::thread> clients(static_cast<size_t>(options.in_flight));
  for (std::thread& thread : clients) thread = std::thread(client);
  for (std::thread& thread : clients) thread.join();
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begin);
  Say(std::lround(static_cast<double>(count) / seconds), " orders a second");

  // A node needs the coordinator to finish what the first one left in doubt.
  for (const auto& [name, node] : nodes) {
    if (!node->Stop())
      Quit(kGaveUp, name, " has unfinished orders; run the shop again");
  }
}

}  // namespace shop
