// SPDX-License-Identifier: Apache-2.0
//
// Runs one transaction over three fake databases, with every placement of up to
// three disturbances: a lost request or reply, a COMMIT that arrives late, a
// crash, and recovery by another process, which can itself be disturbed.

#include <array>
#include <cstddef>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace interleaving_test {
namespace {

enum class State { kOpen, kPrepared, kCommitted, kAborted };

// Enumerates all sequences of choices, depth first. Choice 0 is free.
class Choices {
 public:
  int Next(int count) {
    if (budget_ == 0) return 0;
    if (at_ == path_.size()) path_.emplace_back(0, count);
    const int choice = path_[at_++].first;
    if (choice != 0) --budget_;
    return choice;
  }
  void Calm() { budget_ = 0; }
  bool Advance() {
    while (!path_.empty() && ++path_.back().first == path_.back().second)
      path_.pop_back();
    at_ = 0;
    budget_ = 3;
    return !path_.empty();
  }

 private:
  std::vector<std::pair<int, int>> path_;  // Choice, and their number.
  size_t at_ = 0;
  int budget_ = 3;
};

// The servers. Database 0 is the commit point.
struct World {
  Choices* choices = nullptr;
  std::array<State, 3> states = {};
  TxnId id;
  std::optional<Database::DecisionRow> row;
  bool finished = false;
  std::function<void()> late_commit;
  std::function<void()> recover;
};

// One process's view of the servers.
struct Network {
  absl::Status Call(absl::FunctionRef<void()> effect) {
    if (world->late_commit && world->choices->Next(2) == 1) {
      std::exchange(world->late_commit, nullptr)();
    }
    if (world->recover && !crashed && world->choices->Next(2) == 1) {
      const auto recover = std::exchange(world->recover, nullptr);
      recover();
      world->recover = recover;
    }
    enum { kWorks, kReplyLost, kRequestLost, kCrash };
    const int fate = crashed ? kCrash : world->choices->Next(4);
    crashed = fate == kCrash;
    if (fate <= kReplyLost) effect();
    return fate == kWorks ? absl::OkStatus() : absl::UnavailableError("lost");
  }

  template <typename T, typename Read>
  absl::StatusOr<T> Get(Read read) {
    T result;
    absl::Status status = Call([&] { read(result); });
    if (!status.ok()) return status;
    return result;
  }

  World* world;
  bool crashed = false;
};

struct FakeDatabase : Database {
  FakeDatabase(Network* network, size_t i)
      : net(*network),
        world(*net.world),
        state(world.states[i]),
        name(absl::StrCat(i)) {}

  const std::string& id() const override { return name; }
  bool can_prepare() const override { return name != "0"; }
  absl::StatusOr<std::vector<PreparedBranch>> ListPrepared() override {
    if (!can_prepare()) return Database::ListPrepared();
    return net.Get<std::vector<PreparedBranch>>([&](auto& list) {
      if (state == State::kPrepared) list.push_back({world.id, std::nullopt});
    });
  }
  absl::Status Finish(const TxnId&, Decision decision,
                      const std::string&) override {
    return net.Call([&] {
      if (state != State::kPrepared) return;
      state =
          decision == Decision::kCommit ? State::kCommitted : State::kAborted;
    });
  }
  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    return net.Get<DecisionRow>([&](auto& row) {
      world.row = row = world.row.value_or(DecisionRow{txn, std::nullopt});
    });
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    if (can_prepare()) return Database::ReadDecisions(only);
    return net.Get<std::vector<DecisionRow>>([&](auto& rows) {
      if (!world.row) return;
      if (only != nullptr ? world.row->id == *only
                          : world.row->parts && !world.finished)
        rows.push_back(*world.row);
    });
  }
  absl::Status MarkFinished(const TxnId&) override {
    return net.Call([&] { world.finished = true; });
  }
  absl::Status Forget(const std::vector<TxnId>&) override {
    return net.Call([&] { world.row.reset(); });
  }

  Network& net;
  World& world;
  State& state;
  std::string name;
};

struct FakeBranch : DatabaseBranch {
  explicit FakeBranch(FakeDatabase* database) : db(*database) {}

  void StartPrepare(const TxnId& id) override { db.world.id = id; }
  absl::StatusOr<std::string> AwaitPrepare() override {
    return db.net.Get<std::string>([&](std::string& receipt) {
      db.state = State::kPrepared;
      receipt = "r";
    });
  }
  void StartFinish(Decision decision) override {
    finished = db.Finish({}, decision, "");
  }
  absl::Status AwaitFinish() override { return finished; }
  absl::Status CommitWithDecision(const TxnId& id,
                                  const std::string& parts) override {
    const auto commit = [&world = db.world, id, parts] {
      world.states[0] = world.row ? State::kAborted : State::kCommitted;
      if (!world.row) world.row = {id, parts};
    };
    absl::Status status = db.net.Call(commit);
    if (db.state == State::kOpen) db.world.late_commit = commit;
    if (db.state != State::kCommitted) status.Update(absl::AbortedError(""));
    return status;
  }

  FakeDatabase& db;
  absl::Status finished;
};

struct Process {
  explicit Process(World* world) : net{world} {}

  Network net;
  FakeDatabase a{&net, 0}, b{&net, 1}, c{&net, 2};
  Databases all{{&a, &b, &c}, {absl::InfiniteDuration()}};
};

// Returns a label for the outcome.
std::string RunInterleaving(Choices* choices) {
  World world;
  world.choices = choices;
  world.recover = [&] { Process(&world).all.Recover().IgnoreError(); };
  absl::Status status;
  TxnId id;
  {
    Process service(&world);
    DatabaseTransaction txn(&service.all);
    for (FakeDatabase* const db : {&service.b, &service.a, &service.c}) {
      EXPECT_TRUE(
          txn.Join(db, [db] { return std::make_unique<FakeBranch>(db); }).ok());
    }
    status = txn.CommitOrError();
    id = txn.id();
  }
  std::exchange(world.recover, nullptr)();
  choices->Calm();
  Process next(&world);
  EXPECT_TRUE(next.all.Recover().ok() && next.all.Recover().ok());
  const bool is_unknown = absl::IsUnknown(status);
  EXPECT_TRUE(status.ok() || is_unknown || IsRollback(status)) << status;
  const bool committed =
      is_unknown ? next.all.OutcomeOf(id).value() == Decision::kCommit
                 : status.ok();
  if (world.late_commit) world.late_commit();

  for (const State state : world.states) {
    EXPECT_NE(state, State::kPrepared);
    EXPECT_EQ(state == State::kCommitted, committed);
  }
  EXPECT_TRUE(next.a.ReadDecisions(nullptr)->empty());
  return absl::StrCat(is_unknown ? "unknown " : "",
                      committed ? "commit" : "abort");
}

TEST(DatabaseInterleavingTest, AllCommitOrNoneAndTheCallerIsToldWhich) {
  Choices choices;
  std::map<std::string, int> runs;
  do {
    ++runs[RunInterleaving(&choices)];
  } while (!HasFailure() && choices.Advance());
  for (const auto& [outcome, count] : runs)
    std::cout << outcome << ": " << count << "\n";
  EXPECT_EQ(runs.size(), 4U);
}

}  // namespace
}  // namespace interleaving_test
}  // namespace trivet
