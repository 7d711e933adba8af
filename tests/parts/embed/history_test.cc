// SPDX-License-Identifier: Apache-2.0
//
// Random histories of three Hosts that sell from a small stock. Each order has
// delayed copies on other nodes, and the stock may be refilled in between.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "tests/support/refusal_checker.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::history_test {
namespace {

constexpr int kRequests = 40;
constexpr size_t kCallsPerRequest = 3;

// The work is "take", "refill" or "note". Each also writes a row that is named
// after the request's key, which shows whether the request has committed.
absl::StatusOr<std::string> Sell(Rows& rows, const std::string& work) {
  rows.Put(rows.context().key, work);
  if (work == "note") return "";
  const int stock =
      std::stoi(rows.Get("stock").value_or("0")) + (work == "take" ? -1 : 1);
  if (stock < 0) return absl::OutOfRangeError("out of stock");
  rows.Put("stock", absl::StrCat(stock));
  return "";
}

testing::FaultOptions FaultsOf(uint64_t seed) {
  testing::FaultOptions faults = testing::FaultOptions::Swarm(seed);
  faults.host_loss = 0;  // Rows have no replicas.
  faults.crash /= 8;     // One request passes dozens of crash points.
  faults.power_loss = 0.7;
  return faults;
}

class Shop {
 public:
  explicit Shop(uint64_t seed) : random_(seed), sim_(seed, FaultsOf(seed)) {
    for (const char* const name : {"a", "b", "c"}) {
      sim_.AddHost(name, [this, name](testing::SimHost& machine) {
        return Boot(name, machine);
      });
    }
  }

  // The nodes end first, because their last callbacks use the checker.
  ~Shop() {
    for (const auto& [name, host] : hosts_) sim_.FindHost(name)->Crash();
  }

  // Returns the violations.
  std::string Run() {
    for (int i = 0; i < kRequests; ++i) {
      BeginRequest(absl::StrCat("k", i));
      if (Draw(10) == 0) CutPower(AnyNode());
      sim_.RunFor(absl::Milliseconds(Draw(300)));
    }
    sim_.Calm();
    sim_.RunFor(absl::Minutes(1));
    for (const auto& [key, branches] : requests_) Audit(key, branches);
    for (const std::string& error : errors_)
      violations_.Add("false alarm", error);
    return violations_.ToString();
  }

  size_t refusals() const { return checker_.refusals(); }
  size_t commits() const { return commits_; }

 private:
  size_t Draw(size_t count) { return random_.Next() % count; }
  std::string AnyNode() { return {"abc"[Draw(3)]}; }
  void After(absl::Duration delay, Executor::Task task) {
    outside_->PostAt(outside_->Now() + delay, std::move(task));
  }

  std::shared_ptr<void> Boot(const std::string& name,
                             testing::SimHost& machine) {
    HostOptions options;
    options.name = name;
    options.work = Sell;
    options.storage.event_log = &log_;
    options.send = [&machine, name](const std::string& to, std::string bytes) {
      machine.transport()->Send({name, to, std::move(bytes)});
    };
    const size_t earlier_errors = errors_.size();
    auto opened = Host::Open(machine.key_value_store("rows"), options);
    if (!opened.ok()) {
      errors_.resize(earlier_errors);
      return nullptr;
    }
    hosts_[name] = *std::move(opened);
    machine.OnReceive(name, [this, name](const Envelope& envelope) {
      hosts_[name]->Deliver(envelope.payload);
    });
    return {this, [name](Shop* self) { self->hosts_[name] = nullptr; }};
  }

  void CutPower(const std::string& name) {
    testing::SimHost* const machine = sim_.FindHost(name);
    machine->PowerLoss();
    After(absl::Milliseconds(Draw(1000)), [machine] { machine->Restart(); });
  }

  // The stock is on "b". Without a note, "b" commits its calls in one write.
  void BeginRequest(const std::string& key) {
    std::vector<Branch>& branches = requests_[key];
    branches.push_back({"b", Draw(3) == 0 ? "refill" : "take"});
    if (Draw(2) == 0) branches.push_back({"c", "note"});
    for (size_t i = 0; i < kCallsPerRequest; ++i)
      After(absl::Milliseconds(i * Draw(1500)), [this, key] { Call(key); });
  }

  void Call(const std::string& key) {
    Host* const host = hosts_[AnyNode()].get();
    if (host == nullptr) return;
    host->CommitAsync(key, requests_[key], absl::Seconds(5),
                      [this, key](const CommitResult& result) {
                        checker_.Told(key, result.status());
                        if (absl::IsAlreadyExists(result.status()) ||
                            absl::IsUnimplemented(result.status()))
                          violations_.Add("result", result.status().ToString());
                      });
  }

  void Audit(const std::string& key, const std::vector<Branch>& branches) {
    size_t applied = 0;
    for (const Branch& branch : branches) {
      testing::SimHost* const machine = sim_.FindHost(branch.participant);
      if (machine->key_value_store("rows")->Get(key).value().has_value())
        ++applied;
    }
    if (applied == 0) return;
    if (applied < branches.size()) violations_.Add("atomic", key);
    checker_.Committed(key);
    ++commits_;
  }

  internal::SplitMix64 random_;
  testing::Violations violations_;
  RefusalChecker checker_{&violations_};
  std::map<std::string, std::vector<Branch>> requests_;
  size_t commits_ = 0;
  // The errors that the nodes have logged, except those of an Open that fails.
  std::vector<std::string> errors_;
  const EventLog log_{[this](const LogEvent& event) {
    if (event.level == LogEvent::Level::kError)
      errors_.push_back(event.ToString());
  }};
  std::map<std::string, std::unique_ptr<Host>> hosts_;
  testing::Simulation sim_;
  Executor* const outside_ = sim_.AddHost("outside").executor();
};

void CheckHistories(uint64_t count) {
  size_t refusals = 0;
  size_t commits = 0;
  for (uint64_t seed = 1; seed <= count; ++seed) {
    Shop shop(seed);
    ASSERT_EQ(shop.Run(), "") << "seed " << seed;
    refusals += shop.refusals();
    commits += shop.commits();
  }
  EXPECT_GT(refusals, count);
  EXPECT_GT(commits, count);
}

TEST(HostHistoryTest, SomeHistories) { CheckHistories(4); }

TEST(HostHistoryTest, ManyHistories) { CheckHistories(200); }

}  // namespace
}  // namespace trivet::embed::history_test
