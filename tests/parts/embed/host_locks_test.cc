// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/layout.h"
#include "tests/parts/embed/hosts.h"
#include "tests/support/real_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace embed {
namespace {

using ::testing::HasSubstr;

absl::StatusOr<Lease> TakeLock(Hosts& nodes, const std::string& node,
                               absl::Duration timeout) {
  Awaiter<absl::StatusOr<Lease>> lease;
  nodes[node].locks()->LockAsync("job", timeout, lease.Done());
  return nodes.Await(lease);
}

void GiveBack(Hosts& nodes, Lease lease) {
  Awaiter<absl::Status> released;
  lease.ReleaseAsync(released.Done());
  EXPECT_EQ(nodes.Await(released), absl::OkStatus());
}

TEST(HostLocksTest, AQuorumExcludesAndSurvivesTheLossOfAnyNode) {
  const std::string names[] = {"a", "b", "c", "a", "b"};
  for (int dead = 0; dead < 3; ++dead) {
    Hosts nodes;
    nodes.options.lock_nodes = {"a", "b", "c"};
    nodes.OpenAll();
    for (const char* node : {"a", "b", "c"})
      nodes.RunUntil([&] { return nodes[node].Health().ok(); });
    nodes.CutPower(names[dead]);
    Lease lease = TakeLock(nodes, names[dead + 1], kPatience).value();
    const std::string& rival = names[dead + 2];
    nodes.CutPower(rival);
    ASSERT_TRUE(nodes.Open(rival).ok() && nodes.Open(names[dead]).ok());
    EXPECT_FALSE(TakeLock(nodes, rival, absl::ZeroDuration()).ok() &&
                 lease.CheckHeld().ok());
    GiveBack(nodes, std::move(lease));
    EXPECT_TRUE(TakeLock(nodes, rival, kPatience).ok());
  }
}

TEST(HostLocksTest, ACutOffHolderIsReplacedOnlyAfterItsLeaseHasEnded) {
  Hosts nodes;
  nodes.options.lock_nodes = {"a", "b", "c"};
  nodes.options.locks.lease.ttl = absl::Seconds(1);
  nodes.OpenAll();
  const Lease first = TakeLock(nodes, "a", kPatience).value();
  nodes.copies = [](const std::string& to, const auto&) { return to != "a"; };
  EXPECT_TRUE(TakeLock(nodes, "b", kPatience).ok());
  EXPECT_FALSE(first.CheckHeld().ok());
}

TEST(HostLocksTest, StopWaitsForLeasesAndTheirReleases) {
  Hosts nodes;
  nodes.options.lock_nodes = {"c"};
  nodes.options.locks.lease.ttl = absl::Hours(1);
  nodes.OpenAll();
  Awaiter<absl::Status> stopped;
  {
    Awaiter<absl::StatusOr<std::optional<Lease>>> turn;
    nodes["a"].locks()->LockAtMostEveryAsync("daily", absl::Hours(24),
                                             kPatience, turn.Done());
    EXPECT_TRUE(nodes.Await(turn).ok());  // Its record is no Lease.
    const Lease lease = TakeLock(nodes, "a", kPatience).value();
    nodes["a"].StopAsync(absl::Milliseconds(50), stopped.Done());
    EXPECT_THAT(nodes.Await(stopped).ToString(), HasSubstr("still held"));
  }
  nodes["a"].StopAsync(kPatience, stopped.Done());
  EXPECT_EQ(nodes.Await(stopped), absl::OkStatus());
  nodes.Close("a");
  EXPECT_TRUE(TakeLock(nodes, "b", kPatience / 2).ok());
}

TEST(HostLocksTest, ALostMessageDoesNotFailATry) {
  Hosts nodes;
  nodes.options.lock_nodes = {"c"};
  nodes.options.locks.lease.request_timeout = kPatience;
  nodes.options.locks.lease.ttl = kPatience;
  nodes.copies = [count = 0](const auto&, const auto&) mutable {
    return ++count % 4 != 1;
  };
  nodes.OpenAll();
  EXPECT_EQ(TakeLock(nodes, "a", absl::ZeroDuration()).status(),
            absl::OkStatus());
}

TEST(HostLocksTest, E5_FreeLocksLeaveTheStoreAndTokensStillRise) {
  Hosts nodes;
  nodes.options.lock_nodes = {"c"};
  nodes.options.locks.lease.ttl = absl::Hours(1);
  nodes.options.storage.key_retention = absl::Seconds(1);
  nodes.OpenAll();
  Awaiter<absl::StatusOr<Lease>> other;
  nodes["a"].locks()->LockAsync("kept", kPatience, other.Done());
  const Lease kept = nodes.Await(other).value();
  Lease lease = TakeLock(nodes, "a", kPatience).value();
  const uint64_t token = lease.fencing_token().value;
  EXPECT_FALSE(TakeLock(nodes, "b", absl::ZeroDuration()).ok());
  GiveBack(nodes, std::move(lease));
  const std::string table = KeyOf(Table::kRegister);
  nodes.RunUntil([&] {
    return nodes.store("c").Scan(table, EndOf(table), 2)->size() == 1;
  });
  nodes.CutPower("c");
  ASSERT_TRUE(nodes.Open("c").ok());
  EXPECT_GT(TakeLock(nodes, "b", kPatience).value().fencing_token().value,
            token);
  nodes["b"].locks()->LockAsync("kept", absl::ZeroDuration(), other.Done());
  EXPECT_FALSE(nodes.Await(other).ok());
}

TEST(HostLocksTest, OneLockNodeGivesRisingTokensAndPeriods) {
  Hosts nodes;
  nodes.options.lock_nodes = {"c"};
  nodes.copies = [](const auto&, const auto&) { return 2; };
  nodes.OpenAll();
  uint64_t last = 0;
  int runs = 0;
  for (const char* node : {"a", "b", "c"}) {
    nodes.CutPower("c");
    ASSERT_TRUE(nodes.Open("c").ok());
    Lease lease = TakeLock(nodes, node, kPatience).value();
    EXPECT_GT(lease.fencing_token().value, last);
    last = lease.fencing_token().value;
    GiveBack(nodes, std::move(lease));
    Awaiter<absl::StatusOr<std::optional<Lease>>> turn;
    nodes[node].locks()->LockAtMostEveryAsync("daily", absl::Hours(24),
                                              kPatience, turn.Done());
    if (std::optional<Lease> due = nodes.Await(turn).value()) {
      ++runs;
      GiveBack(nodes, *std::move(due));
    }
  }
  EXPECT_EQ(runs, 1);
}

TEST(HostLocksTest, DifferentListsStopLocksUntilTheyAgree) {
  Hosts nodes;
  nodes.options.lock_nodes = {"a", "b", "c"};
  nodes.options.locks.lease.ttl = absl::Seconds(2);
  nodes.OpenAll();
  const auto restart = [&](const char* node) {
    nodes.Close(node);
    ASSERT_EQ(nodes.Open(node), absl::OkStatus());
  };
  {
    const Lease lease = TakeLock(nodes, "a", kPatience).value();
    nodes.options.lock_nodes = {"a", "b", "c", "d", "e"};
    for (const char* node : {"c", "d", "e"}) restart(node);
    nodes.RunUntil([&] { return !lease.CheckHeld().ok(); });
  }
  const auto names_both =
      ::testing::AllOf(HasSubstr("[a, b, c]"), HasSubstr("[a, b, c, d, e]"));
  for (const char* node : {"a", "d"}) {
    EXPECT_THAT(
        TakeLock(nodes, node, absl::Milliseconds(100)).status().ToString(),
        names_both);
    EXPECT_THAT(nodes[node].Health().ToString(), names_both);
  }
  EXPECT_EQ(nodes.Run("a", "k", {{"d", "x 1"}}), "1;");
  for (const char* node : {"a", "b"}) restart(node);
  EXPECT_TRUE(TakeLock(nodes, "d", kPatience).ok());
  nodes.RunUntil([&] { return nodes["d"].Health().ok(); });
}

TEST(HostLocksTest, ATransactionRevealsAnotherListUntilThatNodeIsGone) {
  Hosts nodes;
  for (const char* node : {"a", "b"}) {
    nodes.options.lock_nodes = {node};
    ASSERT_EQ(nodes.Open(node), absl::OkStatus());
  }
  EXPECT_EQ(nodes.Run("a", "k", {{"b", "x 1"}}), "1;");
  nodes.RunUntil(
      [&] { return !nodes["a"].Health().ok() && !nodes["b"].Health().ok(); });
  nodes.Close("b");
  EXPECT_TRUE(TakeLock(nodes, "a", kPatience).ok());
}

// Such a node answers as trivet 0.9 does.
TEST(HostLocksTest, ANodeWithoutAListAgrees) {
  Hosts nodes;
  ASSERT_EQ(nodes.Open("a"), absl::OkStatus());
  nodes.options.lock_nodes = {"a"};
  ASSERT_EQ(nodes.Open("b"), absl::OkStatus());
  EXPECT_TRUE(TakeLock(nodes, "b", kPatience).ok());
  EXPECT_EQ(nodes["a"].Health(), absl::OkStatus());
}

}  // namespace
}  // namespace embed
}  // namespace trivet
