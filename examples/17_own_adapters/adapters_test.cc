// SPDX-License-Identifier: Apache-2.0
//
// Each adapter under its conformance suite, with restarts, power cuts, failed
// commits, a store that hangs, and a second process.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "log.h"
#include "network.h"
#include "order.h"
#include "queued_resource.h"
#include "registers.h"
#include "seat_tables.h"
#include "store.h"
#include "test_disk.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/store/blocking_store.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/log_store_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/testing/conformance/transport_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"

namespace {

namespace kit = trivet::testing;

// What each subject needs, in real time.
template <typename Subject>
struct OnThreads : Subject {
  kit::Pace pace() const override { return real_time; }

  const kit::Pace real_time;
};

// An adapter on a new store. A hook returns true to say that it is supported.
template <typename Subject, typename Adapter>
struct OnDisk : OnThreads<Subject> {
  using Make = std::unique_ptr<Adapter> (*)(Store);

  OnDisk(const char* schema, Make make_adapter) : make(make_adapter) {
    EXPECT_EQ(Store::Create(path, schema), absl::OkStatus());
    Reopen();
  }

  bool HoldUpStore(bool held) override {
    disk.HoldUp(path, held);
    return true;
  }

  std::unique_ptr<Adapter> Open() { return make(Store::Open(path).value()); }

  bool Reopen() {
    second = nullptr;
    adapter = nullptr;
    adapter = Open();
    return true;
  }

  void CutPower() { path = disk.CutPower(path); }

  // Returns the adapter that a second process would have.
  Adapter* Second() {
    if (second == nullptr) second = Open();
    return second.get();
  }

  const Make make;
  TestDisk disk;
  std::string path = disk.folder() + "/store";
  std::unique_ptr<Adapter> adapter;
  std::unique_ptr<Adapter> second;
};

std::unique_ptr<trivet::VersionedStore> MakeRegisters(Store store) {
  auto registers = std::make_unique<Registers>(std::move(store));
  return trivet::MakeVersionedStore(std::move(registers)).value();
}

struct RegistersSubject
    : OnDisk<kit::VersionedStoreSubject, trivet::VersionedStore> {
  RegistersSubject() : OnDisk(Registers::kSchema, MakeRegisters) {}

  trivet::VersionedStore* store() override { return adapter.get(); }
  trivet::VersionedStore* rival() override { return Second(); }
  bool Restart() override { return Reopen(); }
  bool RestartWithoutUnsyncedWrites() override {
    CutPower();
    return Reopen();
  }
};

std::unique_ptr<Log> MakeLog(Store store) {
  return std::make_unique<Log>(std::move(store));
}

struct LogSubject : OnDisk<kit::LogStoreSubject, Log> {
  LogSubject() : OnDisk(Log::kSchema, MakeLog) {}

  trivet::LogStore* log() override { return adapter.get(); }
  trivet::LogStore* rival() override { return Second(); }
  // Stop may run on the log's own thread, so only Start destroys the log.
  bool Stop(End how) override {
    if (how == End::kPowerLoss) CutPower();
    return true;
  }
  void Start() override { Reopen(); }
  bool FailNextAppend() override {
    disk.FailNextCommit(path);
    return true;
  }
};

using Seats = QueuedResource<SeatTables>;

std::unique_ptr<Seats> MakeSeats(Store store) {
  return std::make_unique<Seats>(SeatTables(std::move(store)));
}

struct SeatsSubject : OnDisk<kit::ResourceSubject, Seats> {
  SeatsSubject() : OnDisk(SeatTables::kSchema, MakeSeats) {}

  static std::string WorkFor(const std::string& customer,
                             const std::string& seat) {
    return Order{customer, {seat}, {seat}}.Encode();
  }
  std::string NewSeat() { return std::to_string(++last_seat); }

  trivet::Resource* resource() override { return adapter.get(); }
  trivet::Resource* standby_resource() override { return Second(); }
  std::string NewWork() override { return WorkFor("ann", NewSeat()); }
  std::string refused_work() override { return "not an order"; }
  std::string NewWorkOfTheLargestSize() override {
    const std::string seat = NewSeat();
    const auto room =
        trivet::ParticipantOptions().max_work_bytes - WorkFor("", seat).size();
    return WorkFor(std::string(room, 'c'), seat);
  }
  std::pair<std::string, std::string> NewConflictingWorkPair() override {
    const std::string seat = NewSeat();
    return {WorkFor("ann", seat), WorkFor("bob", seat)};
  }
  int CountDone() override {
    Store store = Store::Open(path).value();
    const auto sold = store.Transact([&]() -> absl::StatusOr<Cell> {
      return store.Get("SELECT count(*) FROM seats WHERE txn IS NULL");
    });
    return static_cast<int>(sold.value().number);
  }
  bool Restart() override { return Reopen(); }
  bool RestartWithoutUnsyncedWrites() override {
    CutPower();
    return Reopen();
  }
  bool FailNextCommitOfStore() override {
    disk.FailNextCommit(path);
    return true;
  }

  int last_seat = 0;
};

// Two processes, of which the second runs every role.
struct NetworkSubject : OnThreads<kit::TransportSubject> {
  std::string AddressOf(const std::string& name) const {
    return "ipc://" + disk.folder() + "/" + name;
  }

  trivet::Transport* transport() override {
    if (sender == nullptr)
      sender = Network::Open(AddressOf("sender"), peers).value();
    return sender.get();
  }
  void Serve(std::string role, Receiver deliver) override {
    peers.emplace(role, AddressOf("receiver"));
    receiver->Register(role, std::move(deliver));
  }
  bool StopServing(std::string_view role) override {
    receiver->Unregister(std::string(role));
    return true;
  }
  bool RouteToUnresponsivePeer(std::string_view role) override {
    peers.emplace(role, AddressOf("nobody"));
    return true;
  }

  TestDisk disk;
  Network::Addresses peers;
  std::unique_ptr<Network> sender;
  const std::unique_ptr<Network> receiver =
      Network::Open(AddressOf("receiver"), {}).value();
};

TRIVET_TEST_CONFORMANCE(OwnRegisters, VersionedStoreSuite,
                        [] { return std::make_unique<RegistersSubject>(); });
TRIVET_TEST_CONFORMANCE(OwnLog, LogStoreSuite,
                        [] { return std::make_unique<LogSubject>(); });
TRIVET_TEST_CONFORMANCE(OwnSeats, ResourceSuite,
                        [] { return std::make_unique<SeatsSubject>(); });
TRIVET_TEST_CONFORMANCE(OwnNetwork, TransportSuite,
                        [] { return std::make_unique<NetworkSubject>(); });

}  // namespace
