// SPDX-License-Identifier: Apache-2.0
//
// Two processes that share nothing but a socket: a shop, which coordinates, and
// its warehouse and its till, which take part. The transport between them is
// the host's own: see stream_transport.h.
//
//   $ ./own_transport
//   order 1: commit
//   order 2: refused (the warehouse has 1 left)
//   order 3: commit

#include <sys/socket.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "stock.h"
#include "stream_transport.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/process_log.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"

namespace {

template <typename T>
T OrDie(absl::StatusOr<T> result) {
  if (!result.ok()) {
    std::cerr << result.status() << std::endl;
    std::exit(1);
  }
  return *std::move(result);
}

// The process that keeps the stocks, until the shop hangs up.
int RunStocks(int socket, const std::filesystem::path& directory) {
  const auto executor = OrDie(trivet::ThreadExecutor::Create());
  const auto warehouse_log =
      OrDie(trivet::FileLogStore::Create(directory / "warehouse"));
  const auto till_log = OrDie(trivet::FileLogStore::Create(directory / "till"));
  Stock goods("warehouse", 3);
  Stock vouchers("till", 100);
  StreamTransport net(socket);

  trivet::ParticipantOptions options;
  options.event_log = trivet::ProcessLog();
  const auto warehouse = OrDie(trivet::Participant::Open(
      executor.get(), &net, warehouse_log.get(), &goods, "warehouse", options));
  const auto till = OrDie(trivet::Participant::Open(
      executor.get(), &net, till_log.get(), &vouchers, "till", options));
  net.Register("warehouse",
               [&](trivet::Envelope e) { warehouse->Receive(std::move(e)); });
  net.Register("till",
               [&](trivet::Envelope e) { till->Receive(std::move(e)); });
  net.Start();
  net.WaitForEnd();
  net.Stop();  // Before the roles that it serves are destroyed.
  return 0;
}

// The process that sells. Each order takes from the warehouse and the till.
int RunShop(int socket, const std::filesystem::path& directory) {
  const auto executor = OrDie(trivet::ThreadExecutor::Create());
  const auto log = OrDie(trivet::FileLogStore::Create(directory / "shop"));
  StreamTransport net(socket);
  trivet::CoordinatorOptions options;
  options.event_log = trivet::ProcessLog();
  const auto shop = OrDie(trivet::Coordinator::Open(
      executor.get(), &net, log.get(), "shop", options));
  net.Register("shop",
               [&](trivet::Envelope e) { shop->Receive(std::move(e)); });
  net.Start();

  int committed = 0;
  int order = 0;
  for (const char* pieces : {"2", "2", "1"}) {
    const absl::Status status =
        shop->TryCommit({{"warehouse", pieces}, {"till", "1"}}).status();
    const absl::Status refusal = trivet::RefusalOf(status);
    std::cout << "order " << ++order << ": ";
    if (status.ok()) {
      std::cout << "commit" << std::endl;
      ++committed;
    } else if (!refusal.ok()) {
      std::cout << "refused (" << refusal.message() << ")" << std::endl;
    } else {
      std::cout << status << std::endl;
    }
  }

  std::promise<void> drained;  // The stocks have heard of it all.
  const std::future<void> heard = drained.get_future();
  shop->Drain([done = std::move(drained)]() mutable { done.set_value(); });
  heard.wait();
  net.Stop();
  return committed == 2 ? 0 : 1;
}

}  // namespace

int main() {
  std::string pattern =
      std::filesystem::temp_directory_path() / "own_transport_XXXXXX";
  int sockets[2];
  if (mkdtemp(pattern.data()) == nullptr ||
      socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) != 0) {
    std::cerr << "no directory or no sockets\n";
    return 1;
  }
  const std::filesystem::path directory = pattern;

  // Before there are threads: neither process has anything of the other's.
  const pid_t stocks = fork();
  if (stocks < 0) return 1;
  if (stocks == 0) {
    close(sockets[0]);
    return RunStocks(sockets[1], directory);
  }
  close(sockets[1]);
  const int shop_result = RunShop(sockets[0], directory);
  int stocks_result = 0;
  waitpid(stocks, &stocks_result, 0);
  std::filesystem::remove_all(directory);
  return shop_result == 0 && stocks_result == 0 ? 0 : 1;
}
