// SPDX-License-Identifier: Apache-2.0
//
// Handlers that are slow, fail or throw. All times are virtual.

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/replicas/rows_test.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet::embed::replicas {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ReplicaHandlerTest : public RowsTest {
 protected:
  // For the row "slow", the handler takes `handler_time_`, and its reads of the
  // store take `read_time_` each.
  ReplicaHandlerTest() {
    options.shards.shards = 8;
    options.work = [this](Rows& rows, const std::string& work) {
      is_slow_ = absl::StartsWith(work, "slow");
      if (is_slow_) worked += handler_time_;
      absl::StatusOr<std::string> result = TestWork(rows, work);
      is_slow_ = false;
      return result;
    };
    for (const char name : {'a', 'b', 'c'}) {
      machines[name].on_call = [this] {
        if (is_slow_) worked += read_time_;
      };
    }
  }
  void TearDown() override { Kill("abc"); }

  void KeepWriting(const std::string& row, absl::Duration pause) {
    if (sim.Elapsed() >= end_) return;
    node('a').CommitAsync(
        absl::StrCat(++writes_), {row, row + " add"}, timeout,
        [this, row, pause](const ReplicatedRows::Result& result) {
          EXPECT_EQ(result.status(), absl::OkStatus());
          After(pause, [this, row, pause] { KeepWriting(row, pause); });
        });
  }

  // Writes the row "slow" without a pause, beside rows of the other shards.
  void RunLoad() {
    end_ = sim.Elapsed() + absl::Seconds(30);
    KeepWriting("slow", absl::ZeroDuration());
    for (int i = 0; i < 16; ++i)
      KeepWriting(absl::StrCat("row", i), absl::Milliseconds(300));
    sim.RunFor(absl::Seconds(45));
  }

  absl::Duration handler_time_;
  absl::Duration read_time_;

 private:
  bool is_slow_ = false;
  int writes_ = 0;
  absl::Duration end_;
};

TEST_F(ReplicaHandlerTest, R14_ASlowHandlerIsNamedAndEvictsNoNode) {
  Found("abc");
  const uint64_t version = router.Report().version;
  for (const int milliseconds : {1200, 2000}) {
    handler_time_ = absl::Milliseconds(milliseconds);
    RunLoad();
    EXPECT_TRUE(Settle());
    EXPECT_EQ(router.Report().version, version) << warnings;
  }
  EXPECT_THAT(warnings, ::testing::ContainsRegex("slow_handler.* for 1.2s"));
  EXPECT_THAT(warnings, Not(HasSubstr("disk")));
}

TEST_F(ReplicaHandlerTest, R14_SlowReadsAreBlamedOnTheDisk) {
  Found("abc");
  read_time_ = absl::Milliseconds(1500);
  RunLoad();
  EXPECT_THAT(warnings, HasSubstr("disk"));
  EXPECT_THAT(warnings, Not(HasSubstr("slow_handler")));
}

TEST_F(ReplicaHandlerTest, AnExceptionIsLoggedWithoutItsText) {
  Found("abc");
  EXPECT_THAT(Do('a', "1", "ann take"), HasSubstr("FAILED_PRECONDITION"));
  EXPECT_EQ(warnings, "");
  for (const char* const key : {"2", ""}) {
    warnings.clear();
    EXPECT_THAT(Do('a', key, "ann throw"), HasSubstr("thrown"));
    EXPECT_THAT(warnings, HasSubstr("embed.work_threw"));
    EXPECT_THAT(warnings, Not(HasSubstr("thrown")));
  }
}

// The manual lists these codes.
TEST_F(ReplicaHandlerTest, FiveCodesAreRetriedAndTheOthersReject) {
  using Code = absl::StatusCode;
  options.work = [](Rows&, const std::string& work) {
    return absl::Status(static_cast<Code>(std::stoi(work)), "no");
  };
  Found("abc");
  timeout = absl::Seconds(1);
  for (int number = 1; number <= 16; ++number) {
    const auto code = static_cast<Code>(number);
    const bool is_retried =
        code == Code::kUnavailable || code == Code::kAborted ||
        code == Code::kDeadlineExceeded || code == Code::kResourceExhausted ||
        code == Code::kInternal;
    EXPECT_THAT(Do('a', "k", absl::StrCat(number)),
                HasSubstr(is_retried ? "DEADLINE"
                                     : "FAILED_PRECONDITION: refused: no"));
  }
}

}  // namespace
}  // namespace trivet::embed::replicas
