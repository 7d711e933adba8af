// SPDX-License-Identifier: Apache-2.0
//
// One node of a bank whose accounts are spread over several nodes. A transfer
// commits on both accounts or on neither. README.md has the commands.

#include <cstdint>
#include <exception>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "arguments.h"
#include "input.h"
#include "nodes_file.h"
#include "repair.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/server.h"

namespace {

using ::trivet::kFuture;
using ::trivet::embed::Cluster;

constexpr absl::Duration kTimeout = absl::Seconds(10);

// [work]
// The payload is "ACCOUNT CHANGE". Each account starts with 1000.
absl::StatusOr<std::string> Book(trivet::embed::Rows& rows,
                                 const std::string& payload) {
  const std::string account = payload.substr(0, payload.find(' '));
  const int64_t change = std::stoll(payload.substr(account.size()));
  const int64_t sum = std::stoll(rows.Get(account).value_or("1000")) + change;
  if (sum < 0) return absl::FailedPreconditionError(account + " lacks funds");
  if (change != 0) rows.Put(account, std::to_string(sum));
  return std::to_string(sum);
}
// [/work]

// [options]
trivet::embed::ClusterOptions BankOptions(const std::string& name) {
  trivet::embed::ClusterOptions options;
  options.host.name = name;
  options.host.work = Book;
  options.groups = trivet::embed::GroupRule::WholeKey();
  return options;
}
// [/options]

// [calls]
Cluster::Result Move(Cluster& bank, const std::string& key,
                     const std::string& from, const std::string& to,
                     uint32_t amount) {
  const std::vector<trivet::embed::Part> parts = {
      {from, absl::StrCat(from, " -", amount)},
      {to, absl::StrCat(to, " ", amount)}};
  const auto balances = bank.CommitAsync(key, parts, kTimeout, kFuture).get();
  if (!balances.ok()) return balances.status();
  return absl::StrJoin(*balances, " ");
}

Cluster::Result Balance(Cluster& bank, const std::string& account) {
  return bank.ReadAsync({account, account + " 0"}, kTimeout, kFuture).get();
}
// [/calls]

// Runs one half of a transfer. With the transfer's key, it completes a transfer
// that a lost disk has left incomplete.
Cluster::Result BookAlone(Cluster& bank, const std::string& key,
                          const std::string& account,
                          const std::string& change) {
  uint32_t amount = 0;
  if (!absl::SimpleAtoi(absl::StripPrefix(change, "-"), &amount)) {
    return absl::InvalidArgumentError("the change is " + change +
                                      "; use -4294967295 to 4294967295");
  }
  const std::string payload =
      absl::StrCat(account, change.front() == '-' ? " -" : " ", amount);
  const auto balance =
      bank.CommitAsync(key, {{account, payload}}, kTimeout, kFuture).get();
  if (!balance.ok()) return balance.status();
  return balance->front();
}

Cluster::Result SetNodes(Cluster& bank, const std::string& nodes_file) {
  const absl::StatusOr<NodesFile> file = NodesFile::Read(nodes_file);
  if (!file.ok()) return file.status();
  absl::Status set = bank.SetNodesAsync(file->list, kTimeout, kFuture).get();
  if (!set.ok()) return set;
  return absl::StrCat("list ", file->list.number);
}

Cluster::Result BackUp(trivet::RocksDbStore& store, const std::string& folder) {
  absl::Status saved = store.BackUp(folder);
  if (!saved.ok()) return saved;
  return "verified";
}

Cluster::Result Serve(Cluster& bank, trivet::RocksDbStore& store,
                      const std::string& line, const std::string& nodes_file) {
  const std::vector<std::string> words = WordsOf(line);
  const auto is = [&](const char* verb, int size) {
    return static_cast<int>(words.size()) == size && words[0] == verb;
  };
  uint32_t amount = 0;
  if (is("move", 5) && absl::SimpleAtoi(words[4], &amount))
    return Move(bank, words[1], words[2], words[3], amount);
  if (is("book", 4)) return BookAlone(bank, words[1], words[2], words[3]);
  if (is("get", 2)) return Balance(bank, words[1]);
  if (is("owner", 2)) return bank.OwnerOf(words[1]);
  if (is("nodes", 1)) return SetNodes(bank, nodes_file);
  if (is("backup", 2)) return BackUp(store, words[1]);
  if (!is("health", 1)) {
    return absl::InvalidArgumentError(
        "use move KEY FROM TO AMOUNT, book KEY ACCOUNT CHANGE, get ACCOUNT, "
        "owner ACCOUNT, nodes, backup FOLDER or health; AMOUNT is 0 to "
        "4294967295");
  }
  const absl::Status health = bank.Health();
  return health.ok() ? Cluster::Result("serving") : health;
}

// Omits the error's payloads, which are meant for RefusalOf and TxnIdOf.
std::string TextOf(const absl::Status& error) {
  return error.ToString(absl::StatusToStringMode::kWithNoExtraData);
}

int RunNode(const NodeArguments& args) {
  Input input(args.keep_serving);
  const NodesFile file = NodesFile::Read(args.nodes_file).value();

  // [open]
  trivet::NodeOptions setup;
  setup.net.listen = file.AddressOf(args.name).value();
  setup.net.address_of = [path = args.nodes_file](const std::string& name) {
    return CurrentAddressOf(name, path);
  };
  setup.net.tls = args.tls;
  const auto node = trivet::Node::Open(setup).value();

  trivet::RocksDbOptions rocks;
  rocks.create = args.create;
  const std::shared_ptr<trivet::RocksDbStore> store =
      trivet::RocksDbStore::Open(args.folder, rocks).value();

  trivet::embed::ClusterOptions options = BankOptions(args.name);
  options.host.storage.replay_after_repair = args.replay;
  const auto bank = trivet::OpenCluster(*node, store, options).value();
  // [/open]

  // [nodes]
  bank->SetNodesAsync(file.list, absl::InfiniteDuration(),
                      [](const absl::Status& set) {
                        if (!set.ok()) std::cerr << set << "\n";
                      });
  // [/nodes]

  while (const auto line = input.NextLine()) {
    const Cluster::Result answer = Serve(*bank, *store, *line, args.nodes_file);
    std::cout << (answer.ok() ? "OK " + *answer : TextOf(answer.status()))
              << "\n";
  }

  const absl::Status stopped = bank->StopAsync(kTimeout, kFuture).get();
  if (stopped.ok()) return 0;
  std::cerr << stopped << "\n";
  return absl::IsDeadlineExceeded(stopped) ? 2 : 1;
}

int Verify(const std::vector<std::string>& words) {
  const absl::Status status = words.size() == 2
                                  ? trivet::RocksDbStore::VerifyBackup(words[1])
                                  : UsageError("--verify needs one folder");
  (status.ok() ? std::cout : std::cerr) << status << "\n";
  return status.ok() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv + 1, argv + argc);
  if (!words.empty() && words[0] == "--verify") return Verify(words);
  if (words.empty() || words[0] != "--repair")
    return RunNode(NodeArguments::Parse(words).value());
  std::cout << Repair(RepairArguments::Parse(words).value(), BankOptions(""));
  return 0;
} catch (const absl::BadStatusOrAccess& error) {
  std::cerr << error.status() << "\n";
  return 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
