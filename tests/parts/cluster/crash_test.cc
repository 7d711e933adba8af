// SPDX-License-Identifier: Apache-2.0
//
// Changes of nodes through power cuts and a bad network.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"

namespace trivet::embed::cluster {
namespace {

class ClusterCrashTest : public ClusterTest {
 protected:
  bool HasEnded(uint64_t number, const std::string& nodes) {
    return std::all_of(nodes.begin(), nodes.end(), [&](char node) {
      const ClusterStatus status = At(node).Status();
      return status.list.number == number && status.stage == Stage::kSteady;
    });
  }

  // Each step of a change is one sync. The nodes return to `before` for each
  // cut. Only a change that has not begun is called again.
  void CutEachSync(size_t stride, uint64_t number, const std::string& list,
                   const std::string& nodes) {
    std::map<char, TestStore::Data> before;
    for (const char node : nodes) {
      Close({node});
      before[node] = StoreOf(node).Copy();
    }
    for (const char victim : nodes) {
      bool was_cut = true;
      for (size_t step = 0; was_cut && !HasFailure(); step += stride) {
        SCOPED_TRACE(
            absl::StrCat("node ", std::string{victim}, ", sync ", step));
        for (const char node : nodes) Restore(node, before[node]);
        TestStore& disk = StoreOf(victim);
        disk.last_sync = disk.syncs + step;
        Begin(number, list, 'b');
        RunUntil([&] {
          return disk.syncs > disk.last_sync || HasEnded(number, list);
        });
        was_cut = disk.syncs > disk.last_sync;
        Start({victim});
        if (At('a').Status().list.number < number) Begin(number, list, 'b');
        RunUntil([&] { return HasEnded(number, list); });
        for (const char node : nodes) {
          if (!absl::StrContains(list, node)) Close({node});
        }
        Audit(list);
      }
    }
  }

  // It repeats its request through any node until that has a result.
  struct Client {
    std::string key;
    std::vector<Part> parts;
    Awaiter<Cluster::Results> answer;
  };

  void Serve(Client* client, bool begins) {
    if (!client->key.empty()) {
      if (!client->answer.IsReady()) return;
      const Cluster::Results results = client->answer.Wait();
      EXPECT_FALSE(absl::IsAlreadyExists(results.status()) ||
                   absl::IsFailedPrecondition(results.status()))
          << results.status();
      if (results.ok()) {
        for (const Part& part : client->parts) CountInModel(part.group);
        history_[std::exchange(client->key, "")] = {
            std::exchange(client->parts, {}), *results};
      }
    }
    if (client->key.empty()) {
      if (!begins) return;
      client->key = absl::StrCat("k", ++serial_);
      for (size_t i = 1 + Draw(3); i > 0; --i) {
        const std::string row = absl::StrCat("g", Draw(60));
        client->parts.push_back({row, "+" + row});
      }
    }
    At(AnyNode()).CommitAsync(client->key, client->parts, absl::Seconds(1),
                              client->answer.Done());
  }

  void LiveThroughChanges() {
    Plant("abc", ManyRows(200, 10'000));
    Found();
    std::vector<Frame> late;
    drops_ = [&](const std::string&, const Frame& frame) {
      if (Draw(30) == 0) late.push_back(frame);
      return Draw(30) == 0;
    };
    std::vector<Client> clients(6);
    uint64_t number = 1;
    for (const char* const list : {"abcd", "abcde", "bCde", "bce", "abce"}) {
      const bool is_replaced = ++number % 2 == 0 && Draw(2) == 0;
      size_t crash_at = history_.size() + Draw(20);
      int crashes = 0;
      for (const char node : std::string("abcde")) Begin(number, list, node);
      RunUntil([&] {
        for (Client& client : clients) Serve(&client, /*begins=*/true);
        if (late.size() > 10) {
          for (const Frame& frame : std::exchange(late, {}))
            At(frame.to[0]).Deliver(Seal(frame));
        }
        if (history_.size() >= crash_at && ++crashes <= 4) {
          const char victim = AnyNode();
          Start({victim});
          Begin(number, list, victim);
          crash_at += Draw(20);
        }
        return is_replaced ? crashes > 1 : HasEnded(number, "b");
      });
    }
    RunUntil([&] {
      for (Client& client : clients) Serve(&client, /*begins=*/false);
      return std::all_of(
          clients.begin(), clients.end(),
          [](const Client& client) { return client.key.empty(); });
    });
    drops_ = nullptr;
    Change(number, "abce", 'b');
    Close("d");
    Audit("abce");
  }

  size_t Draw(size_t count) { return random_.Next() % count; }
  char AnyNode() { return "abcde"[Draw(5)]; }

  internal::SplitMix64 random_{0};
};

TEST_F(ClusterCrashTest, AChangeSurvivesACutAtSomeSteps) {
  Found();
  CutEachSync(5, 2, "abd", "abcd");
}

TEST_F(ClusterCrashTest, AChangeSurvivesACutAtEachStep) {
  Plant("abc", ManyRows(30, 100'000));
  Found();
  CutEachSync(1, 2, "abd", "abcd");
}

TEST_F(ClusterCrashTest, TheProposersRemovalSurvivesACutAtEachStep) {
  Found();
  CutEachSync(1, 2, "bc", "abc");
}

TEST_F(ClusterCrashTest, AnAdoptionSurvivesACutAtEachStep) {
  Plant("ab", ManyRows(30));
  CutEachSync(1, 1, "ab", "ab");
}

// This history has real threads. The folder sim has many more without them.
TEST_F(ClusterCrashTest, RequestsTakeEffectOnceThroughChanges) {
  LiveThroughChanges();
}

}  // namespace
}  // namespace trivet::embed::cluster
