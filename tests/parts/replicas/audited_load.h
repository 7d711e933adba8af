// SPDX-License-Identifier: Apache-2.0
//
// AuditedLoad: clients that repeat their requests through any node. Each write
// numbers itself and names the write before it, so the answers show each
// group's history.

#ifndef TRIVET_TESTS_PARTS_REPLICAS_AUDITED_LOAD_H_
#define TRIVET_TESTS_PARTS_REPLICAS_AUDITED_LOAD_H_

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <sstream>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/replicas/world.h"
#include "tests/support/refusal_checker.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/testing/violations.h"

namespace trivet::embed::replicas {

class AuditedLoad {
 public:
  // Create it before the nodes start.
  explicit AuditedLoad(World* world) : world_(*world) {
    world->options.work = Work;
  }

  void Start(int clients) {
    while (clients-- > 0) Continue();
  }

  // Ends the faults and the load, reads each group, and compares the copies.
  void Finish() {
    is_finishing_ = true;
    world_.sim.Calm();
    AwaitAnswers();
    for (uint64_t group = 0; group < groups; ++group) Begin(group, "get");
    AwaitAnswers();
    world_.ExpectEqualCopies();
    EXPECT_FALSE(writer_of_.empty());
    EXPECT_EQ(violations_.ToString(), "");
  }

  uint64_t Draw(uint64_t among) {
    return world_.sim.Draw("load", draws_++) % among;
  }

  uint64_t groups = 20;
  absl::Duration think = absl::Milliseconds(200);
  absl::Duration longest;  // Of a request.
  // If true, each request that the handler may refuse also has a delayed copy.
  bool sends_copies = false;

 private:
  struct Operation {
    Part part() const { return {group, group + " " + verb}; }

    std::string key;
    std::string group;
    std::string verb;
    int known = 0;  // The group's highest number that an answer had before.
    absl::Duration began;
  };

  // Each write also replaces a row. The result is "NUMBER KEY PREVIOUS_KEY".
  static absl::StatusOr<std::string> Work(Rows& rows, const std::string& work) {
    const std::pair<std::string, std::string> words = absl::StrSplit(work, ' ');
    const auto row = [&](int number) {
      return absl::StrCat(words.first, "/", number);
    };
    std::string state = rows.Get(words.first).value_or("0 - -");
    int number = 0;
    std::string last;
    std::istringstream(state) >> number >> last;
    if (number > 0 &&
        (rows.Get(row(number)) != last || rows.Get(row(number - 1))))
      return "-1 torn rows";
    if (words.second == "get") return state;
    if (words.second == "picky" && number % 2 == 1)
      return absl::OutOfRangeError("odd");
    state = absl::StrCat(number + 1, " ", rows.context().key, " ", last);
    rows.Delete(row(number));
    rows.Put(row(number + 1), rows.context().key);
    rows.Put(words.first, state);
    return state;
  }

  void AwaitAnswers() {
    EXPECT_TRUE(
        world_.sim.RunUntil([this] { return open_ == 0; }, absl::Minutes(5))
            .ok())
        << world_.warnings;
  }

  void Continue() {
    constexpr const char* kVerbs[] = {"add", "add", "picky", "get", "get"};
    if (is_finishing_) return;
    const uint64_t group = Draw(Draw(2) == 0 ? 2 : groups);
    Begin(group, kVerbs[Draw(5)]);
  }

  void Begin(uint64_t number, const char* verb) {
    const std::string group = absl::StrCat("g", number);
    ++open_;
    const Operation operation = {absl::StrCat("k", ++keys_), group, verb,
                                 highest_[group], world_.sim.Elapsed()};
    Try(operation);
    if (!sends_copies || operation.verb != "picky") return;
    world_.After(absl::Milliseconds(Draw(3000)),
                 [this, operation] { SendCopy(operation); });
  }

  // Returns null if the chosen node is down.
  ReplicatedRows* AnyNode() {
    return std::next(world_.machines.begin(),
                     static_cast<int>(Draw(world_.machines.size())))
        ->second.rows;
  }

  void SendCopy(const Operation& operation) {
    ReplicatedRows* const rows = AnyNode();
    if (rows == nullptr || is_finishing_) return;
    ++open_;
    rows->CommitAsync(
        operation.key, operation.part(), absl::Seconds(2),
        [this, key = operation.key](const ReplicatedRows::Result& result) {
          refusals_.Told(key, result.status());
          --open_;
        });
  }

  void End() {
    --open_;
    world_.After(think * Draw(100) / 100, [this] { Continue(); });
  }

  void Try(const Operation& operation) {
    const absl::Duration age = world_.sim.Elapsed() - operation.began;
    if (operation.verb != "get" && age > world_.options.key_retention / 2)
      return End();
    const auto done = [this, operation](const ReplicatedRows::Result& result) {
      if (!result.ok() && !absl::IsFailedPrecondition(result.status()))
        return world_.After(absl::Milliseconds(10),
                            [this, operation] { Try(operation); });
      Audit(operation, result);
      End();
    };
    ReplicatedRows* const rows = AnyNode();
    if (rows == nullptr) return done(absl::UnavailableError("down"));
    const Part part = operation.part();
    if (++tries_ % 16 == 0) CallWithBadInput(rows, part);
    if (operation.verb == "get")
      return rows->ReadAsync(part, absl::Seconds(2), done);
    rows->CommitAsync(operation.key, part, absl::Seconds(2), done);
  }

  // No fault may make a node accept, or crash on, an invalid request.
  void CallWithBadInput(ReplicatedRows* rows, Part part) const {
    const uint64_t mistake = tries_ / 16 % 3;
    const std::string key = mistake == 0 ? "" : "invalid";
    if (mistake == 1) part.group.clear();
    const absl::Duration timeout = absl::Seconds(mistake == 2 ? 0 : 2);
    rows->CommitAsync(key, std::move(part), timeout,
                      [](const ReplicatedRows::Result& result) {
                        const absl::Status& status = result.status();
                        EXPECT_TRUE(absl::IsInvalidArgument(status) ||
                                    absl::IsCancelled(status))
                            << status;
                      });
  }

  void Audit(const Operation& operation, const ReplicatedRows::Result& result) {
    longest = std::max(longest, world_.sim.Elapsed() - operation.began);
    if (::testing::Test::HasFailure()) return;
    refusals_.Told(operation.key, result.status());
    if (!result.ok()) return Place(operation.group, 0, operation.key);
    int number = 0;
    std::string last;
    std::string previous;
    std::istringstream(*result) >> number >> last >> previous;
    const bool reads = operation.verb == "get";
    EXPECT_GE(number, operation.known + (reads ? 0 : 1))
        << "stale: " << *result;
    EXPECT_TRUE(reads || last == operation.key) << "another request's result";
    Place(operation.group, number, last);
    Place(operation.group, number - 1, previous);
    highest_[operation.group] = std::max(highest_[operation.group], number);
  }

  // The number 0 stands for a refusal.
  void Place(const std::string& group, int number, const std::string& key) {
    if (key == "-") return;
    if (number > 0) refusals_.Committed(key);
    EXPECT_EQ(number_of_.emplace(key, number).first->second, number)
        << key << " has two outcomes";
    if (number == 0) return;
    EXPECT_EQ(writer_of_.emplace(std::pair(group, number), key).first->second,
              key)
        << "an observed write was lost";
  }

  World& world_;
  testing::Violations violations_;
  RefusalChecker refusals_{&violations_};
  uint64_t draws_ = 0;
  uint64_t keys_ = 0;
  uint64_t tries_ = 0;
  int open_ = 0;
  bool is_finishing_ = false;
  std::map<std::string, int> highest_;
  std::map<std::string, int> number_of_;
  std::map<std::pair<std::string, int>, std::string> writer_of_;
};

}  // namespace trivet::embed::replicas

#endif  // TRIVET_TESTS_PARTS_REPLICAS_AUDITED_LOAD_H_
