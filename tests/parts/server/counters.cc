// SPDX-License-Identifier: Apache-2.0
//
// The complete node of src/manual/data/replicated-rows.md.

// [node]
#include <chrono>
#include <cstdlib>
#include <exception>
#include <future>
#include <iostream>
#include <stdexcept>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/server.h"

// Adds 1 to a counter. The payload is the counter's name.
absl::StatusOr<std::string> Increment(trivet::embed::Rows& rows,
                                      const std::string& counter) {
  const auto count = std::stoll(rows.Get(counter).value_or("0")) + 1;
  rows.Put(counter, std::to_string(count));
  return std::to_string(count);
}

int main(int argc, char** argv) try {
  if (argc != 4) throw std::runtime_error("usage: counters HOST PORT URL");
  const std::string name = argv[1];
  const std::string port = std::string(":") + argv[2];

  trivet::NodeOptions setup;
  setup.net.listen = name + port;
  setup.net.address_of = [port](const auto& host) { return host + port; };
  setup.net.tls = trivet::TlsFiles{"ca.pem", name + ".pem", name + ".key"};
  const auto node = trivet::Node::Open(setup).value();

  trivet::RocksDbOptions rocks;
  rocks.create = true;  // The other replicas refill an empty store.
  trivet::embed::ReplicatedOptions options;
  options.name = name;
  options.work = Increment;
  options.groups = trivet::embed::GroupRule::WholeKey();
  options.shards.shards = 32;  // As in `trivet shards create`.
  const auto rows =
      trivet::OpenReplicatedRows(
          *node, trivet::OpenVersionedStore(argv[3]).value(),
          trivet::OpenLockBackend(argv[3], node->executor()).value(),
          trivet::RocksDbStore::Open("data-" + name, rocks).value(), options)
          .value();

  // Each line is "KEY COUNTER". After an error, repeat it on any node.
  const absl::Duration timeout = absl::Seconds(30);
  const auto input = std::async(std::launch::async, [&] {
    for (std::string key, counter; std::cin >> key >> counter;) {
      const auto count =
          rows->CommitAsync(key, {counter, counter}, timeout, trivet::kFuture)
              .get();
      std::cout << count.value_or(count.status().ToString()) << "\n";
    }
  });
  while (input.wait_for(std::chrono::seconds(1)) != std::future_status::ready) {
    if (rows->node()->HasStopped()) std::_Exit(1);
  }
  rows->StopAsync(timeout, trivet::kFuture).wait();
  return 0;
} catch (const absl::BadStatusOrAccess& error) {
  std::cerr << error.status() << "\n";
  return 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
// [/node]
