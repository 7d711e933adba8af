// SPDX-License-Identifier: Apache-2.0
//
// One node of a service that keeps the states of devices in three copies.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <future>
#include <iostream>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "input.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/server.h"

namespace {

using ::trivet::kFuture;
using ::trivet::embed::ReplicatedRows;

constexpr absl::Duration kTimeout = absl::Seconds(30);

// The work is "VERB DEVICE [STATE]". A device's row is "REPORTS STATE".
absl::StatusOr<std::string> Work(trivet::embed::Rows& rows,
                                 const std::string& work) {
  std::string verb;
  std::string device;
  std::string state;
  std::istringstream(work) >> verb >> device >> state;
  std::string row = rows.Get(device).value_or("0 unknown");
  if (verb == "get") return row;
  if (verb != "report") return absl::UnavailableError("a later version's verb");
  const auto reports = std::stoll(row) + 1;
  rows.Put(device, absl::StrCat(reports, " ", state));
  return absl::StrCat(reports);
}

ReplicatedRows::Result Serve(ReplicatedRows& node, trivet::RocksDbStore& store,
                             const std::string& line) {
  std::string verb;
  std::string device;
  std::string state;
  std::string id;
  std::istringstream(line) >> verb >> device >> state >> id;
  // [calls]
  if (verb == "report")
    return node.CommitAsync(id, {device, line}, kTimeout, kFuture).get();
  if (verb == "get")
    return node.ReadAsync({device, line}, kTimeout, kFuture).get();
  // [/calls]
  if (verb == "backup") return store.BackUp(/*target=*/device).ToString();
  if (verb != "status")
    return absl::InvalidArgumentError(
        "use report DEVICE STATE ID, get DEVICE, backup FOLDER, or status");
  const auto status = node.Status();
  if (!status.health.ok()) return status.health;
  return absl::StrCat(node.node()->Counters().copies, " copies, ",
                      status.full_copies, " received in full");
}

// A node that has stopped needs a restart, also if no client talks to it.
void ExitIfStopped(ReplicatedRows* node,
                   const std::future<void>& end_of_input) {
  while (end_of_input.wait_for(std::chrono::seconds(1)) ==
         std::future_status::timeout) {
    if (node->node()->HasStopped()) std::_Exit(1);
  }
}

int Verify(const std::string& backup) {
  const absl::Status status = trivet::RocksDbStore::VerifyBackup(backup);
  (status.ok() ? std::cout : std::cerr) << status << "\n";
  return status.ok() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc == 3 && std::string_view(argv[1]) == "--verify")
    return Verify(argv[2]);
  bool keep_serving = false;
  bool allow_plaintext = false;
  for (; argc > 1; --argc) {
    const std::string_view last = argv[argc - 1];
    if (last != "--keep-serving" && last != "--allow-plaintext") break;
    (last == "--keep-serving" ? keep_serving : allow_plaintext) = true;
  }
  if (argc != 5 && argc != 8)
    throw std::runtime_error(
        "usage: devices URL DIR NAME LISTEN [CA CERT KEY] [--keep-serving] "
        "[--allow-plaintext]\n"
        "       devices --verify BACKUP");
  const std::string url = argv[1];
  Input input(keep_serving);

  // A node's name is its address, and its certificate names the host.
  trivet::NodeOptions setup;
  setup.net.listen = argv[4];
  setup.net.address_of = [](const std::string& name) { return name; };
  setup.net.certificate_name = [](std::string_view name) {
    return std::string(name.substr(0, name.rfind(':')));
  };
  if (argc == 8) setup.net.tls = trivet::TlsFiles{argv[5], argv[6], argv[7]};
  setup.net.allow_plaintext = allow_plaintext;
  const auto process = trivet::Node::Open(setup).value();

  trivet::RocksDbOptions rocks;
  rocks.create = true;  // trivet notices an emptied disk, and refills it.
  const std::shared_ptr<trivet::RocksDbStore> store =
      trivet::RocksDbStore::Open(argv[2], rocks).value();
  trivet::embed::ReplicatedOptions options;
  options.name = argv[3];
  options.work = Work;
  options.groups = trivet::embed::GroupRule::WholeKey();
  options.shards.shards = 32;  // As in `trivet shards create`.
  const auto node =
      trivet::OpenReplicatedRows(
          *process, trivet::OpenVersionedStore(url).value(),
          trivet::OpenLockBackend(url, process->executor()).value(), store,
          options)
          .value();

  std::promise<void> end_of_input;
  std::thread watch(ExitIfStopped, node.get(), end_of_input.get_future());
  while (const auto line = input.NextLine()) {
    const ReplicatedRows::Result result = Serve(*node, *store, *line);
    std::cout << result.value_or(result.status().ToString()) << "\n";
  }
  end_of_input.set_value();
  watch.join();
  node->StopAsync(kTimeout, kFuture).wait();
  return node->node()->HasStopped() ? 1 : 0;
} catch (const absl::BadStatusOrAccess& error) {
  std::cerr << error.status() << "\n";
  return 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
