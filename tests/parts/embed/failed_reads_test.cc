// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/failed_reads.h"

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/host/monotonic_time.h"

namespace trivet::embed {
namespace {

// The fixture is a store in virtual time.
class FailedReadsTest : public ::testing::Test, public TestStore {
 public:
  absl::StatusOr<Value> Get(const std::string& key) override {
    ++gets_;
    if (bad_keys_.count(key) == 0) return TestStore::Get(key);
    now_ = now_ + failure_time_;
    return absl::DataLossError("bad sector");
  }

 protected:
  void RunFor(absl::Duration time) {
    const MonotonicTime end = now_ + time;
    for (; now_ <= end; now_ = now_ + absl::Milliseconds(100))
      failed_.RepeatIfDue(*this, [this] { return now_; });
  }

  FailedReads failed_;
  std::set<std::string> bad_keys_;
  MonotonicTime now_ = {};
  absl::Duration failure_time_;
  size_t gets_ = 0;
};

TEST_F(FailedReadsTest, AReadThatFailsOnceRaisesNoAlarm) {
  failed_.NoteGet("a");
  EXPECT_EQ(failed_.Health(), absl::OkStatus());
  RunFor(absl::Minutes(1));
  EXPECT_EQ(failed_.Health(), absl::OkStatus());
  EXPECT_EQ(gets_, 1U);
  EXPECT_EQ(failed_.due_at(), MonotonicTime::InfiniteFuture());
}

TEST_F(FailedReadsTest, HealthFailsUntilEachRowCanBeRead) {
  bad_keys_ = {"a", "b"};
  for (const char* key : {"a", "b", "c"}) failed_.NoteGet(key);
  RunFor(absl::Seconds(10));
  bad_keys_ = {"a"};
  RunFor(absl::Seconds(10));
  EXPECT_THAT(failed_.Health().ToString(), ::testing::HasSubstr("\"a\""));
  bad_keys_ = {};
  RunFor(absl::Seconds(1));
  EXPECT_EQ(failed_.Health(), absl::OkStatus());
}

TEST_F(FailedReadsTest, AFloodIsBoundedAndDisplacesNoKnownRow) {
  bad_keys_ = {"a"};
  for (int i = 0; i < 1000; ++i) failed_.NoteGet("a");
  for (int i = 0; i < 10000; ++i) failed_.NoteGet(absl::StrCat(i));
  RunFor(absl::Seconds(2));
  EXPECT_EQ(gets_, FailedReads::kReadsMax + 1);
  EXPECT_THAT(failed_.Health().ToString(), ::testing::HasSubstr("\"a\""));

  // The flood has left room for the next row.
  bad_keys_ = {"b"};
  failed_.NoteGet("b");
  RunFor(absl::Seconds(2));
  EXPECT_THAT(failed_.Health().ToString(), ::testing::HasSubstr("\"b\""));
}

TEST_F(FailedReadsTest, SlowRepeatsTakeATenthOfTheTime) {
  bad_keys_ = {"a"};
  failure_time_ = absl::Seconds(30);
  failed_.NoteGet("a");
  RunFor(absl::Minutes(50));
  EXPECT_EQ(gets_, 10U);
}

}  // namespace
}  // namespace trivet::embed
