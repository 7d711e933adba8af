// SPDX-License-Identifier: Apache-2.0
//
// The clients of compare.py, each on a thread of its own.
//
//   replicas_load etcd URL | gateways URL | replicas URL FOLDER ADDRESS
//
// For each line "CLIENTS KEYS 0", they write for 2 s. With a size in place of
// the 0, they write each key once. It prints the writes a second, and the
// median and longest time in ms.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/embed/rocks.h"
#include "examples/11_iot_gateways/client.h"
#include "src/internal/backoff.h"
#include "src/internal/bytes.h"
#include "src/internal/wait.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/transport.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet::embed {
namespace {

// `number` is new for each write.
using Write = std::function<absl::Status(const std::string& key,
                                         uint64_t number, size_t size)>;

void Measure(const Write& write, size_t clients, uint64_t keys, size_t size) {
  static std::atomic<uint64_t> next{1};
  const uint64_t end = next + keys;
  const absl::Time began = absl::Now();
  const auto run = [&] {
    std::vector<double> times;
    for (uint64_t number = next++;
         size > 0 ? number < end : absl::Now() < began + absl::Seconds(2);
         number = next++) {
      const absl::Time sent = absl::Now();
      const absl::Status status =
          write(absl::StrCat("d", number % keys), number, size);
      Require(status.ok(), status.ToString());
      times.push_back(absl::ToDoubleMilliseconds(absl::Now() - sent));
    }
    return times;
  };
  std::vector<std::future<std::vector<double>>> threads(clients);
  for (auto& thread : threads) thread = std::async(std::launch::async, run);
  std::vector<double> all;
  for (auto& thread : threads) {
    for (const double time : thread.get()) all.push_back(time);
  }
  std::sort(all.begin(), all.end());
  std::cout << static_cast<double>(all.size()) /
                   absl::ToDoubleSeconds(absl::Now() - began)
            << " " << all[all.size() / 2] << " " << all.back() << "\n";
}

void ServeLines(const Write& write) {
  for (size_t clients = 0, keys = 0, size = 0;
       std::cin >> clients >> keys >> size;)
    Measure(write, clients, keys, size);
}

// Each write creates a key, so that none needs a read or conflicts.
void LoadEtcd(const std::string& url) {
  const auto store = OpenVersionedStore(url).value();
  ServeLines([&](const std::string&, uint64_t number, size_t) {
    return internal::Block<absl::StatusOr<uint64_t>>([&](auto done) {
             store->CompareAndSet(absl::StrCat(number), 0, "on", done);
           })
        .status();
  });
}

void LoadGateways(const std::string& url) {
  ClusterClient client({url});
  ServeLines([&](const std::string& key, uint64_t number, size_t) {
    return client.Ask("put", key, absl::StrCat(number)).status();
  });
}

std::string RandomState(uint64_t seed, size_t size) {
  internal::SplitMix64 random(seed);
  std::string state = "on";
  while (state.size() < size)
    state += internal::ToBigEndian(random.Next() | 0x4040404040404040, 8);
  return state;
}

// Through a node with the weight 0, so each request crosses a socket.
void LoadReplicas(const std::string& url, const std::string& folder,
                  const std::string& address) {
  Rocks store(folder);
  const auto executor = ThreadExecutor::Create().value();
  GrpcTransportOptions grpc;
  grpc.listen = address;
  grpc.allow_plaintext = true;
  grpc.address_of = [](const std::string& name) { return name; };
  const auto net = GrpcTransport::Create(executor.get(), grpc).value();
  ReplicatedOptions options;
  options.name = address;
  options.weight = 0;
  options.shards.shards = 32;
  options.groups = GroupRule::WholeKey();
  options.work = [](Rows&, const std::string&) {
    return absl::UnimplementedError("a front end");
  };
  options.send = [&](const std::string& to, std::string bytes) {
    net->Send({address, to, std::move(bytes)});
  };
  const auto table = OpenVersionedStore(url).value();
  const auto locks = OpenLockBackend(url, executor.get()).value();
  const auto node = ReplicatedRows::Open(executor.get(), table.get(),
                                         locks.get(), &store, options)
                        .value();
  net->Register(address,
                [&](const Envelope& got) { node->Deliver(got.payload); });
  ServeLines([&](const std::string& key, uint64_t number, size_t size) {
    const Part part = {key, "report " + key + " " + RandomState(number, size)};
    return node
        ->CommitAsync(absl::StrCat(number), part, absl::Minutes(5), kFuture)
        .get()
        .status();
  });
  net->Unregister(address);
}

}  // namespace
}  // namespace trivet::embed

int main(int argc, char** argv) {
  namespace bench = trivet::embed;
  const std::string way = argc > 1 ? argv[1] : "";
  if (way == "etcd" && argc == 3) {
    bench::LoadEtcd(argv[2]);
  } else if (way == "gateways" && argc == 3) {
    bench::LoadGateways(argv[2]);
  } else {
    bench::Require(way == "replicas" && argc == 5, "run compare.py instead");
    bench::LoadReplicas(argv[2], argv[3], argv[4]);
  }
}
