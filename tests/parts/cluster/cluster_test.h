// SPDX-License-Identifier: Apache-2.0
//
// ClusterTest: nodes with one-letter names, and a model of their rows. A list
// of nodes is a string, in which a capital letter has the weight 0.

#ifndef TRIVET_TESTS_PARTS_CLUSTER_CLUSTER_TEST_H_
#define TRIVET_TESTS_PARTS_CLUSTER_CLUSTER_TEST_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/embed/nodes_of.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet::embed::cluster {

// "+ROW" counts, "-ROW" deletes, "?ROW" reads, and "=VALUE ROW" writes.
inline absl::StatusOr<std::string> RunVerb(Rows& rows,
                                           const std::string& work) {
  const std::string row = work.substr(1);
  if (work[0] == '+')
    rows.Put(row, std::to_string(std::stoi(rows.Get(row).value_or("0")) + 1));
  if (work[0] == '-') rows.Delete(row);
  if (work[0] == '!') return absl::NotFoundError(row);
  if (work[0] != '=') return rows.Get(row).value_or("");
  const size_t space = row.find(' ');
  rows.Put(row.substr(space + 1), row.substr(0, space));
  return "";
}

inline auto Says(const std::string& text) {
  return testing::ResultOf(
      [](const absl::Status& status) { return status.ToString(); },
      testing::HasSubstr(text));
}

class ClusterTest : public testing::Test, public NodesOf<Cluster> {
 protected:
  using Stage = ClusterStatus::Stage;
  static constexpr absl::Duration kLong = absl::Seconds(40);
  // For a call that must time out.
  static constexpr absl::Duration kShort = absl::Milliseconds(200);

  ClusterTest() {
    Hurry();
    options.work = RunVerb;
    groups_.local_prefixes = {"own/"};
    copies = [this](const std::string&, const std::string& bytes) {
      const Frame frame = Unseal<Frame>(bytes).value_or(Frame());
      return drops_ != nullptr && drops_(frame.from + frame.to, frame) ? 0 : 1;
    };
  }
  void TearDown() override { nodes_.clear(); }

  // --- Nodes ----------------------------------------------------------------

  Cluster& At(char node) { return (*this)[{node}]; }
  TestStore& StoreOf(char node) { return store({node}); }
  bool Runs(char node) { return nodes_[{node}].host != nullptr; }

  absl::Status Open(char node) {
    options.name = {node};
    auto opened = Cluster::Open(&StoreOf(node), {options, groups_, ring_});
    if (!opened.ok()) return opened.status();
    nodes_[{node}].host = *std::move(opened);
    return absl::OkStatus();
  }
  // Cuts the power of those that run.
  void Start(const std::string& nodes) {
    for (const char node : nodes) {
      CutPower({node});
      ASSERT_EQ(Open(node), absl::OkStatus());
    }
  }
  void Restore(char node, TestStore::Data backup) {
    Close({node});
    StoreOf(node).Restore(std::move(backup));
    Start({node});
  }

  void SetClock(char node, absl::Duration time) {
    Close({node});
    const ClockEntry clock = {
        static_cast<uint64_t>(absl::ToInt64Microseconds(time))};
    Write(node, KeyOf(Table::kClock), Seal(clock, KeyOf(Table::kClock)));
    Start({node});
  }

  static NodeWeights Weights(const std::string& nodes) {
    NodeWeights weights;
    for (const char node : nodes)
      weights[{static_cast<char>(node | 0x20)}] = node < 'a' ? 0 : 1;
    return weights;
  }
  Awaiter<absl::Status> Begin(uint64_t number, const std::string& nodes,
                              char via = 'a', absl::Duration timeout = kLong) {
    Awaiter<absl::Status> result;
    At(via).SetNodesAsync({number, Weights(nodes)}, timeout, result.Done());
    return result;
  }
  absl::Status Set(uint64_t number, const std::string& nodes, char via = 'a',
                   absl::Duration timeout = kLong) {
    auto result = Begin(number, nodes, via, timeout);
    return Await(result);
  }
  // Also waits until each of `nodes` has applied the end.
  void Change(uint64_t number, const std::string& nodes, char via = 'a') {
    ASSERT_EQ(Set(number, nodes, via), absl::OkStatus());
    for (const auto& [node, weight] : Weights(nodes))
      EXPECT_EQ(Set(number, nodes, node[0]), absl::OkStatus());
  }
  // Founds "abc" with some rows. "d" and "e" run too.
  void Found() {
    Start("abcde");
    Change(1, "abc");
    CountMany();
  }
  // Begins list 2, "abcd". It cannot switch, because b's pages are lost.
  void CopyHalf() {
    for (const char from : {'a', 'b', 'c'}) Count(Moving(from, 'd'));
    Audit("abc");  // No late commit then adds a page.
    std::set<std::string> caught_up;
    drops_ = [&](const std::string& link, const Frame& frame) {
      if (ReportIn(frame).phase == Report::Phase::kCaughtUp &&
          ReportIn(frame).table.is_copying())
        caught_up.insert(frame.from);
      return IsPageOfB(link, frame);
    };
    Begin(2, "abcd");
    RunUntil([&] { return caught_up.count("a") + caught_up.count("c") == 2; });
    drops_ = IsPageOfB;
  }
  static bool IsPageOfB(const std::string& link, const Frame& frame) {
    return link == "bd" && frame.kind == Frame::kPiece;
  }
  static Report ReportIn(const Frame& frame) {
    return frame.kind == Frame::kReport
               ? Unseal<Report>(frame.payload).value_or(Report())
               : Report();
  }

  // Waits until the change of list `number` waits for `text`, and fails if that
  // change ends instead.
  void AwaitWait(uint64_t number, const std::string& text, char via = 'a') {
    ClusterStatus status;
    RunUntil([&] {
      status = At(via).Status();
      return absl::StrContains(status.waits_for, text) ||
             (status.list.number == number && status.stage == Stage::kSteady);
    });
    EXPECT_THAT(status.waits_for, testing::HasSubstr(text));
  }

  // --- Rows -----------------------------------------------------------------

  // A small ring is built sooner.
  static HashRingOptions SmallRing() {
    HashRingOptions ring;
    ring.placement = Placement::kEven;
    ring.arc_bits = 10;
    return ring;
  }
  HashRing RingFor(const std::string& nodes) const {
    HashRing::Builder builder(ring_.value_or(HashRingOptions()));
    for (const char node : nodes) builder.Add(std::string{node});
    return builder.Build().value();
  }
  // Returns a new group that has these owners in "abc" and in `next`.
  std::string Moving(char from, char to, const std::string& next = "abcd") {
    const HashRing before = RingFor("abc");
    const HashRing after = RingFor(next);
    while (true) {
      std::string group = absl::StrCat("m", ++serial_);
      if (before.Lookup(group).id[0] == from && after.Lookup(group).id[0] == to)
        return group;
    }
  }
  // Writes rows directly, as a server has done before its cluster.
  void Plant(const std::string& nodes, const TestStore::Data& rows) {
    const HashRing ring = RingFor(nodes);
    for (const auto& [row, value] : rows) {
      model_[row] = value;
      Write(ring.Lookup(groups_.GroupOf(row)).id[0], row, value);
    }
  }
  void Write(char node, const std::string& key,
             const KeyValueStore::Value& value) {
    EXPECT_TRUE(StoreOf(node).WriteAndSync({{key, value}}).ok());
  }
  static TestStore::Data ManyRows(int count, size_t size = 1) {
    TestStore::Data rows;
    for (int i = 0; i < count; ++i)
      rows[absl::StrCat("row", i)] = std::string(size, '1');
    return rows;
  }

  Cluster::Results Request(const std::string& key, std::vector<Part> parts,
                           char via = 'a', absl::Duration timeout = kLong) {
    Awaiter<Cluster::Results> results;
    At(via).CommitAsync(key, std::move(parts), timeout, results.Done());
    return Await(results);
  }
  Cluster::Result Read(const Part& part, char via = 'a') {
    Awaiter<Cluster::Result> result;
    At(via).ReadAsync(part, kLong, result.Done());
    return Await(result);
  }
  Cluster::Result Transact(const Part& part, char via,
                           absl::Duration timeout = kLong) {
    Awaiter<Cluster::Result> result;
    At(via).TransactAsync(
        part.group,
        [work = part.work](Rows& rows) { return RunVerb(rows, work); }, timeout,
        result.Done());
    return Await(result);
  }

  std::string CountInModel(const std::string& row) {
    return model_[row] = std::to_string(std::stoi("0" + model_[row]) + 1);
  }
  void Count(const std::string& row, char via = 'a') {
    const std::string key = absl::StrCat("k", ++serial_);
    history_[key] = {{{row, "+" + row}}, {CountInModel(row)}};
    EXPECT_EQ(Request(key, history_[key].parts, via),
              Cluster::Results(history_[key].results));
  }
  void CountMany(char via = 'a') {
    for (int i = 0; i < 12; ++i) Count(absl::StrCat("g", i), via);
  }
  void Erase(const std::string& row) {
    model_.erase(row);
    EXPECT_TRUE(Request(absl::StrCat("k", ++serial_), {{row, "-" + row}}).ok());
  }

  KeyValueStore::Entries EntriesOf(char node, Table table) {
    return StoreOf(node)
        .Scan(KeyOf(table), EndOf(KeyOf(table)), SIZE_MAX)
        .value();
  }
  // Returns what a prepared branch on `node` writes to `row`, or "".
  std::string PreparedValue(char node, const std::string& row) {
    for (const auto& [key, value] : EntriesOf(node, Table::kBranch)) {
      TouchedRows rows =
          Unseal<BranchEntry>(value, key).value_or(BranchEntry()).rows;
      if (rows.count(row) > 0) return rows[row].value_or("").value_or("");
    }
    return "";
  }
  bool HasPreparedSwitch(char node) {
    const std::string key = KeyOf(Table::kNodes);
    return Unseal<NodeTable>(PreparedValue(node, key), key)
               .value_or(NodeTable())
               .stage == NodeTable::Stage::kSwitched;
  }

  // A repeat would restore a row that is lost with its receipt.
  void Audit(const std::string& nodes) {
    CheckRows(nodes);
    Repeat(nodes[0]);
    CheckRows(nodes);
  }
  void Repeat(char via) {
    for (const auto& [key, first] : history_)
      ASSERT_EQ(Request(key, first.parts, via), Cluster::Results(first.results))
          << "wrong repeat of " << key;
  }
  // Each row of the model is on its owner, no other row exists, and no
  // transaction is left.
  void CheckRows(const std::string& nodes) {
    TestStore::Data all;
    for (const char node : nodes) {
      RunUntil([&] {
        return EntriesOf(node, Table::kBranch).empty() &&
               At(node).Status().host.coordinator.unfinished.empty();
      });
      EXPECT_EQ(At(node).Health(), absl::OkStatus());
      EXPECT_TRUE(EntriesOf(node, Table::kMark).empty());
      for (const auto& [row, value] : StoreOf(node).Copy()) {
        if (IsOwnKey(row) || groups_.GroupOf(row).empty()) continue;
        ASSERT_EQ(At(node).OwnerOf(groups_.GroupOf(row))[0], node) << row;
        all[row] = value;
      }
    }
    for (const auto& [row, value] : model_)
      ASSERT_TRUE(all.count(row) > 0 && all[row] == value)
          << "wrong row " << row;
    EXPECT_EQ(all.size(), model_.size()) << "a deleted row is back";
  }

  struct Committed {
    std::vector<Part> parts;
    std::vector<std::string> results;
  };

  GroupRule groups_ = GroupRule::HashTag();
  std::optional<HashRingOptions> ring_ = SmallRing();
  // `link` is the sender's name and then the recipient's.
  std::function<bool(const std::string& link, const Frame&)> drops_;
  TestStore::Data model_;
  std::map<std::string, Committed> history_;
  int serial_ = 0;
};

}  // namespace trivet::embed::cluster

#endif  // TRIVET_TESTS_PARTS_CLUSTER_CLUSTER_TEST_H_
