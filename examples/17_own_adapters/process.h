// SPDX-License-Identifier: Apache-2.0
//
// Process: what a role needs from the process that runs it. That is an
// executor, the network, a lock client for the role's election, and its log.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_PROCESS_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_PROCESS_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "log.h"
#include "network.h"
#include "registers.h"
#include "store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/process_log.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/service.h"
#include "trivet/store/blocking_store.h"

struct Settings {
  std::string role;
  std::string folder;  // All processes of the role share its stores.
  std::string listen;
  Network::Addresses peers;
  absl::Duration ttl;  // Of the role's lease.
};

inline std::string PathOf(const std::string& folder, const std::string& role,
                          const std::string& store) {
  return absl::StrCat(folder, "/", role, "-", store, ".db");
}

class Process {
 public:
  static absl::Status CreateStores(const std::string& folder,
                                   const std::string& role) {
    absl::Status status =
        Store::Create(PathOf(folder, role, "log"), Log::kSchema);
    status.Update(
        Store::Create(PathOf(folder, role, "leases"), Registers::kSchema));
    return status;
  }

  static absl::StatusOr<std::unique_ptr<Process>> Open(
      const Settings& settings) {
    std::unique_ptr<Process> process(new Process(settings.folder));
    auto executor = trivet::ThreadExecutor::Create();
    if (!executor.ok()) return executor.status();
    process->executor_ = *std::move(executor);
    absl::Status opened = process->OpenLocks(settings);
    if (!opened.ok()) return opened;
    auto network = Network::Open(settings.listen, settings.peers);
    if (!network.ok()) return network.status();
    process->network_ = *std::move(network);
    return process;
  }

  // These two are the arguments of StartOnOwnLog. The role must be destroyed
  // before this object.
  // [arguments]
  trivet::RoleNetwork network() const {
    return {executor_.get(), network_.get()};
  }

  trivet::ElectedOptions election() const {
    trivet::ElectedOptions options;
    options.lock_client = locks_.get();
    options.open_log = [this](const std::string& name, bool /*create*/) {
      return OpenLog(name);
    };
    return options;
  }
  // [/arguments]

 private:
  explicit Process(std::string folder) : folder_(std::move(folder)) {}

  absl::StatusOr<std::shared_ptr<trivet::LogStore>> OpenLog(
      const std::string& name) const {
    auto store = Store::Open(PathOf(folder_, name, "log"));
    if (!store.ok()) return store.status();
    return std::make_shared<Log>(*std::move(store));
  }

  absl::Status OpenLocks(const Settings& settings) {
    auto store = Store::Open(PathOf(folder_, settings.role, "leases"));
    if (!store.ok()) return store.status();
    auto registers = trivet::MakeVersionedStore(
        std::make_unique<Registers>(*std::move(store)));
    if (!registers.ok()) return registers.status();
    registers_ = *std::move(registers);
    backend_ = std::make_unique<trivet::CasLockBackend>(executor_.get(),
                                                        registers_.get());
    trivet::LockClientOptions options;
    options.lease.ttl = settings.ttl;
    options.event_log = trivet::ProcessLog();
    auto locks = trivet::LockClient::Create(executor_.get(), backend_.get(),
                                            settings.listen, options);
    if (!locks.ok()) return locks.status();
    locks_ = *std::move(locks);
    return absl::OkStatus();
  }

  const std::string folder_;
  // Each of these uses the ones above it.
  std::unique_ptr<trivet::ThreadExecutor> executor_;
  std::unique_ptr<trivet::VersionedStore> registers_;
  std::unique_ptr<trivet::CasLockBackend> backend_;
  std::unique_ptr<trivet::LockClient> locks_;
  std::unique_ptr<Network> network_;
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_PROCESS_H_
