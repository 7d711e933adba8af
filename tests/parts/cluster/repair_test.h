// SPDX-License-Identifier: Apache-2.0
//
// ClusterRepairTest: transfers between nodes, disasters, and the audit of a
// repair. Each transfer counts two rows of its own, so the rows show exactly
// which of its parts have taken effect, and how often.

#ifndef TRIVET_TESTS_PARTS_CLUSTER_REPAIR_TEST_H_
#define TRIVET_TESTS_PARTS_CLUSTER_REPAIR_TEST_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed::cluster {

class ClusterRepairTest : public ClusterTest {
 protected:
  using Disks = std::map<char, TestStore::Data>;
  using Repaired = absl::StatusOr<ClusterRepairReport>;

  struct Transfer {
    std::string key;
    std::string first;
    std::string second;

    std::vector<Part> parts() const {
      return {{first, "+" + first}, {second, "+" + second}};
    }
  };

  // A try that timed out would give its transfer a second transaction.
  ClusterRepairTest() { options.coordinator.prepare_timeout = kLong; }

  // --- Before the disaster --------------------------------------------------

  // Also waits until each node has ended the bootstrap's transactions.
  void Bootstrap() {
    Start("abcd");
    Change(1, "abc");
    Settle("abc");
  }

  Transfer NewTransfer(std::string first, std::string second) {
    return transfers_.emplace_back(Transfer{
        absl::StrCat("t", ++serial_), std::move(first), std::move(second)});
  }
  std::string RowOn(char node) { return Moving(node, node, "abc"); }

  void Launch(const Transfer& transfer, char via) {
    ++running_;
    At(via).CommitAsync(transfer.key, transfer.parts(), kLong,
                        [this](const Cluster::Results&) { --running_; });
  }

  // Starts a transfer for each pair of "abc", through each of these nodes.
  void LaunchMany() {
    for (const char via : {'a', 'b', 'c'}) {
      for (const char* const pair : {"ab", "bc", "ca"})
        Launch(NewTransfer(RowOn(pair[0]), RowOn(pair[1])), via);
    }
  }

  // Waits until the transfers have ended on all of `nodes`.
  void Settle(const std::string& nodes) {
    RunUntil([this] { return running_ == 0; });
    for (const char node : nodes) {
      RunUntil([&] {
        return EntriesOf(node, Table::kBranch).empty() &&
               At(node).Status().host.coordinator.unfinished.empty();
      });
    }
  }
  void Pay(const Transfer& transfer, char via, const std::string& nodes) {
    Launch(transfer, via);
    Settle(nodes);
  }
  void PayMany() {
    LaunchMany();
    Settle("abc");
  }

  // Returns a backup of `node` that has a prepared branch.
  TestStore::Data BackUpInDoubt(char node) {
    TestStore::Data backup;
    RunUntil([&] {
      backup = StoreOf(node).Copy();
      return !PreparedRows(backup).empty();
    });
    return backup;
  }

  // Loses the messages of two-phase commit on `lost_link`.
  void CutTransactions(const std::string& lost_link) {
    drops_ = [lost_link](const std::string& link, const Frame& frame) {
      return link == lost_link && frame.kind == Frame::kToClusterParticipant;
    };
  }

  // --- The disaster and its repair ------------------------------------------

  // Cuts the power of all nodes, and replaces the stores of some.
  void Strike(const Disks& replaced) {
    for (const char node : std::string("abcde")) CutPower({node});
    drops_ = nullptr;
    repair_.damaged.clear();
    for (const auto& [node, data] : replaced) {
      StoreOf(node).Restore(data);
      repair_.damaged.insert({node});
    }
    survived_ = DisksOf("abcde");
  }

  Disks DisksOf(const std::string& nodes) {
    Disks disks;
    for (const char node : nodes) disks[node] = StoreOf(node).Copy();
    return disks;
  }

  size_t SyncsOf(const std::string& nodes) {
    size_t syncs = 0;
    for (const char node : nodes) syncs += StoreOf(node).syncs;
    return syncs;
  }

  Repaired CallRepair(const std::string& nodes, bool dry_run = false) {
    std::map<std::string, KeyValueStore*> stores;
    for (const char node : nodes) stores[{node}] = &StoreOf(node);
    repair_.dry_run = dry_run;
    return RepairCluster(stores, {options, groups_, ring_}, repair_);
  }

  // Also checks that a dry run writes nothing, and predicts the real run.
  ClusterRepairReport Repair(const std::string& nodes) {
    const size_t syncs = SyncsOf(nodes);
    const Repaired predicted = CallRepair(nodes, /*dry_run=*/true);
    EXPECT_EQ(SyncsOf(nodes), syncs);
    const Repaired report = CallRepair(nodes);
    EXPECT_EQ(report.status(), absl::OkStatus());
    if (!report.ok() || !predicted.ok()) return {};
    EXPECT_EQ(report->ToString(), predicted->ToString());
    for (const ClusterRepairReport::FinishedBranch& branch : report->branches) {
      if (branch.decision == Decision::kAbort && branch.may_be_incomplete)
        doubtful_aborts_.insert(branch.key);
    }
    return *report;
  }

  void ExpectRefusal(
      const std::string& nodes, const std::string& text,
      absl::StatusCode code = absl::StatusCode::kFailedPrecondition) {
    const size_t syncs = SyncsOf(nodes);
    const absl::Status status = CallRepair(nodes).status();
    EXPECT_EQ(status.code(), code) << status;
    EXPECT_THAT(status, Says(text));
    EXPECT_EQ(CallRepair(nodes, /*dry_run=*/true).status(), status);
    EXPECT_EQ(SyncsOf(nodes), syncs);
  }

  // --- The audit ------------------------------------------------------------

  static std::set<std::string> PreparedRows(const TestStore::Data& data) {
    std::set<std::string> rows;
    for (const auto& [key, value] : data) {
      if (!IsIn(Table::kBranch, key)) continue;
      const BranchEntry branch =
          Unseal<BranchEntry>(value, key).value_or(BranchEntry());
      for (const auto& [row, write] : branch.rows) rows.insert(row);
    }
    return rows;
  }

  // Returns how many parts of `transfer` are on their owners among `nodes`.
  size_t PartsOf(const Transfer& transfer, const std::string& nodes = "abc") {
    const HashRing ring = RingFor(nodes);
    size_t parts = 0;
    for (const std::string& row : {transfer.first, transfer.second})
      parts += StoreOf(ring.Lookup(row).id[0]).Copy().count(row);
    return parts;
  }

  // Starts the repaired `nodes`, and checks their rows and their health.
  void AuditRepair(const std::string& nodes) {
    if (HasFailure()) return;
    const std::vector<Transfer> transfers = transfers_;
    for (const Transfer& transfer : transfers) CheckSurvivors(transfer, nodes);
    Start(nodes);
    AwaitSweeps(nodes);
    model_.clear();
    for (const Transfer& transfer : transfers) CheckRepeat(transfer, nodes);
    CheckAudits(nodes);
    if (HasFailure()) return;
    CheckRows(nodes);

    // No sign of the loss is left.
    Strike({});
    EXPECT_EQ(CallRepair(nodes).status(), absl::OkStatus());
  }

  // A part stays if its owner had it. A prepared part takes effect if the other
  // part does, unless the report warns. No other part appears.
  void CheckSurvivors(const Transfer& transfer, const std::string& nodes) {
    const HashRing ring = RingFor(nodes);
    const size_t parts = PartsOf(transfer, nodes);
    for (const std::string& row : {transfer.first, transfer.second}) {
      const char owner = ring.Lookup(row).id[0];
      const bool exists = StoreOf(owner).Copy().count(row) > 0;
      const bool is_prepared = PreparedRows(survived_[owner]).count(row) > 0;
      const bool commits =
          parts > 0 && doubtful_aborts_.count(transfer.key) == 0;
      EXPECT_EQ(exists, is_prepared ? commits : survived_[owner].count(row) > 0)
          << "row " << row << " of " << transfer.key << " on " << owner;
    }
  }

  void AwaitSweeps(const std::string& nodes) {
    const std::string key = KeyOf(Table::kProgress);
    for (const char node : nodes) {
      RunUntil([&] {
        const Progress progress =
            Unseal<Progress>(StoreOf(node).Copy()[key], key)
                .value_or(Progress());
        return At(node).Status().stage == Stage::kSteady &&
               progress.sweep_from.empty();
      });
    }
  }

  // As the runbook says: a repeat runs a lost transfer again, changes nothing
  // after a whole one, and fails for an incomplete one. A repeat of each part
  // alone then completes that transfer.
  void CheckRepeat(const Transfer& transfer, const std::string& nodes) {
    if (HasFailure()) return;
    const bool is_incomplete = PartsOf(transfer, nodes) == 1;
    const Cluster::Results results =
        Request(transfer.key, transfer.parts(), nodes[0]);
    if (is_incomplete) {
      EXPECT_TRUE(absl::IsAlreadyExists(results.status())) << results.status();
      for (const Part& part : transfer.parts()) {
        EXPECT_EQ(Request(transfer.key, {part}, nodes[0]),
                  Cluster::Results(std::vector<std::string>{"1"}));
      }
    } else {
      EXPECT_EQ(results, Cluster::Results(std::vector<std::string>{"1", "1"}));
    }
    model_[transfer.first] = "1";
    model_[transfer.second] = "1";
  }

  // A node runs a branch only after it has audited that branch's coordinator.
  // The restart forces a second audit, which counts the new commits too.
  void CheckAudits(const std::string& nodes) {
    for (const bool restarts : {false, true}) {
      if (restarts) Start(nodes);
      for (const char via : nodes) {
        for (const char owner : nodes) {
          if (!HasFailure()) Count(NewRowOn(owner), via);
        }
      }
    }
    for (const char node : nodes) {
      if (HasFailure()) return;
      RunUntil([&] {
        const HostStatus status = At(node).Status().host;
        return status.participant.unfinished.empty() &&
               status.participant.warnings.empty() &&
               status.coordinator.warnings.empty();
      });
    }
  }

  std::string NewRowOn(char owner) {
    while (true) {
      std::string row = absl::StrCat("n", ++serial_);
      if (At(owner).OwnerOf(row)[0] == owner) return row;
    }
  }

  ClusterRepairOptions repair_;
  Disks survived_;                         // The stores before the repair.
  std::set<std::string> doubtful_aborts_;  // The keys that a report has named.
  std::vector<Transfer> transfers_;
  int running_ = 0;
};

}  // namespace trivet::embed::cluster

#endif  // TRIVET_TESTS_PARTS_CLUSTER_REPAIR_TEST_H_
