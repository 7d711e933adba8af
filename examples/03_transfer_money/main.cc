// SPDX-License-Identifier: Apache-2.0
//
// Two accounts, kept by two participants with a log each, and a coordinator
// that moves money between them: all of a transfer happens, or none of it.
//
//   $ ./transfer_money
//   alice -> bob 30: commit
//   alice -> bob 500: refused (alice has 70)
//   alice 70 + bob 80 = 150

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "account.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/process_log.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace {

// Ends the program if `result` is an error, else gives its value.
template <typename T>
T OrDie(absl::StatusOr<T> result) {
  if (!result.ok()) {
    std::cerr << result.status() << "\n";
    std::exit(1);
  }
  return *std::move(result);
}

// A directory for the logs, gone with the program.
class ScratchDirectory {
 public:
  ScratchDirectory() {
    std::string pattern =
        std::filesystem::temp_directory_path() / "transfer_money_XXXXXX";
    if (mkdtemp(pattern.data()) == nullptr) std::exit(1);
    path_ = pattern;
  }
  ~ScratchDirectory() { std::filesystem::remove_all(path_); }
  std::string operator/(const std::string& name) const {
    return (path_ / name).string();
  }

 private:
  std::filesystem::path path_;
};

void Transfer(trivet::Coordinator& bank, int amount) {
  std::cout << "alice -> bob " << amount << ": ";
  // Each account is a participant with a log of its own. Both change, or none.
  // TryCommit makes one attempt. A real service calls Commit, which retries and
  // takes an idempotency key; see examples/17_own_adapters.
  const trivet::CommitResult result = bank.TryCommit(
      {{"alice", std::to_string(-amount)}, {"bob", std::to_string(amount)}});
  const absl::Status refusal = trivet::RefusalOf(result.status());
  if (result.ok()) {
    std::cout << "commit\n";
  } else if (!refusal.ok()) {
    std::cout << "refused (" << refusal.message() << ")\n";
  } else {
    std::cout << result.status() << "\n";
  }
}

}  // namespace

int main() {
  // What the roles stand on. Each outlives what is built on it.
  const ScratchDirectory directory;
  const auto executor = OrDie(trivet::ThreadExecutor::Create());
  const auto bank_log = OrDie(trivet::FileLogStore::Create(directory / "bank"));
  const auto alice_log =
      OrDie(trivet::FileLogStore::Create(directory / "alice"));
  const auto bob_log = OrDie(trivet::FileLogStore::Create(directory / "bob"));
  Account alice_account("alice", 100);
  Account bob_account("bob", 50);
  trivet::InProcessTransport net(executor.get());

  // The roles. They report their problems on stderr.
  trivet::ParticipantOptions participant;
  trivet::CoordinatorOptions coordinator;
  participant.event_log = coordinator.event_log = trivet::ProcessLog();
  const auto alice =
      OrDie(trivet::Participant::Open(executor.get(), &net, alice_log.get(),
                                      &alice_account, "alice", participant));
  const auto bob = OrDie(trivet::Participant::Open(
      executor.get(), &net, bob_log.get(), &bob_account, "bob", participant));
  const auto bank = OrDie(trivet::Coordinator::Open(
      executor.get(), &net, bank_log.get(), "bank", coordinator));

  // Each is reached under its name.
  net.Register("alice",
               [&](trivet::Envelope e) { alice->Receive(std::move(e)); });
  net.Register("bob", [&](trivet::Envelope e) { bob->Receive(std::move(e)); });
  net.Register("bank",
               [&](trivet::Envelope e) { bank->Receive(std::move(e)); });

  Transfer(*bank, 30);
  Transfer(*bank, 500);

  const int a = alice_account.balance();
  const int b = bob_account.balance();
  std::cout << "alice " << a << " + bob " << b << " = " << a + b << "\n";

  for (const char* role : {"alice", "bob", "bank"}) net.Unregister(role);
  return a == 70 && b == 80 ? 0 : 1;
}
