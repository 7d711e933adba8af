// SPDX-License-Identifier: Apache-2.0
//
// The stored formats of shared locks and of once-per-period jobs.

#include <cstdint>
#include <fstream>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/lock/backend_checks.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace shared_format_test {
namespace {

using internal::Holding;
using internal::JobRecord;

std::string Golden(const std::string& label, const std::string& format = "1") {
  std::ifstream file("tests/golden/shared_locks_v" + format + ".txt");
  for (std::string line; std::getline(file, line);) {
    if (absl::StartsWith(line, label + " "))
      return line.substr(label.size() + 1);
  }
  return "no line " + label;
}

TEST(SharedFormatTest, ASlotHasItsGatesNameAndToken) {
  EXPECT_EQ(internal::SlotName("gpu#shared", 63), Golden("slot"));
  EXPECT_EQ(internal::SlotOwner({7, 42}, "host:1234"), Golden("slot-owner"));
  const Holding holding({Golden("slot"), {Golden("slot-owner"), {7, 5}}});
  EXPECT_EQ(holding.lock, "gpu#shared");
  EXPECT_EQ(holding.slot, 63);
  EXPECT_EQ(holding.holder.owner, "host:1234");
  EXPECT_EQ(holding.holder.token, (FencingToken{7, 42}));
  for (const char* const plain : {"gpu#shared", "gpu#shared.64", "gpu.1",
                                  "gpu#shared.01", "gpu#shared.-1", "7"})
    EXPECT_EQ(Holding({plain, {}}).slot, -1) << plain;
  EXPECT_EQ(internal::kBrokenLeaseId, Golden("broken-id"));
}

TEST(SharedFormatTest, WritesAndReadsTheGoldenMark) {
  EXPECT_EQ(internal::JobPlaceName("report", absl::Hours(1), 2),
            Golden("mark"));
  EXPECT_TRUE(internal::IsJobPlace(Golden("mark")));
  for (const char* const lock : {"a#once.", "a#once.1s.6", "a#once.01s.0", "a"})
    EXPECT_FALSE(internal::IsJobPlace(lock)) << lock;
  JobRecord mark = {9, 42, "lease-1", 10, {}};
  for (const int64_t period : {14, 499680, 12, 13}) mark.Add(period);
  EXPECT_EQ(mark.Encode(), Golden("mark-owner"));
  EXPECT_EQ(JobRecord::Decode(mark.Encode()).value().ranges, mark.ranges);
}

TEST(SharedFormatTest, WritesAndReadsRunsNotesAndLines) {
  const internal::JobRun run = {absl::FromUnixSeconds(1'799'029'800),
                                "exit status 3", "web1:812"};
  JobRecord mark = {9, 42, "lease-1" + run.AsSuffix(), 0, {}};
  EXPECT_EQ(mark.Encode(), Golden("no-period", "2"));
  EXPECT_TRUE(JobRecord::Decode(mark.Encode()).value().ranges.empty());
  mark.Add(1'799'029'800'123);
  EXPECT_EQ(mark.Encode(), Golden("interval-owner", "2"));
  EXPECT_EQ(internal::JobRun::In(JobRecord::Decode(mark.Encode())->lease_id)
                .value_or(internal::JobRun())
                .Describe(),
            "2027-01-04T02:30:00Z on web1:812, and failed: exit status 3");
  EXPECT_EQ(internal::JobPlaceName("report", {}, 0), Golden("interval", "2"));
  EXPECT_EQ(internal::JobPlaceName("report", absl::Hours(1), 5),
            Golden("note", "2"));
  EXPECT_EQ(internal::EncodeNote(499680), Golden("note-owner", "2"));
  EXPECT_EQ(internal::DecodeNote(Golden("note-owner", "2")), 499680);
  EXPECT_EQ(internal::LineName("gpu#shared", 4), Golden("line", "2"));
}

TEST(SharedFormatTest, RefusesWhatIsNoMark) {
  for (const char* const owner : {"", "host:1", "once", "once1 1 2 id 0",
                                  "once1 1 2 id 0 5", "once1 1 2 id 0 7-8 1-2"})
    EXPECT_TRUE(absl::IsDataLoss(JobRecord::Decode(owner).status())) << owner;
  EXPECT_TRUE(absl::IsUnimplemented(JobRecord::Decode("once2 x").status()));
}

TEST(SharedFormatTest, O1_AMarkNeverForgetsInSilenceAndFitsIntoAnOwner) {
  constexpr int64_t kLastSecond = 253'402'300'799;
  internal::SplitMix64 random(1);
  const internal::JobRun run = {absl::FromUnixSeconds(kLastSecond),
                                std::string(99, 'r'), std::string(99, 'h')};
  JobRecord mark = {
      UINT64_MAX, UINT64_MAX, std::string(53, 'i') + run.AsSuffix(), 0, {}};
  std::set<int64_t> done;
  for (int64_t now = kLastSecond - 2000; now < kLastSecond - 40; ++now) {
    const int64_t period = now + static_cast<int64_t>(random.Next() % 40);
    if (period < mark.first_known) continue;
    ASSERT_EQ(mark.Has(period), done.count(period) > 0);
    if (done.insert(period).second) mark.Add(period);
    mark.Shorten();
    ASSERT_LE(mark.Encode().size(), internal::kLeaseFieldMax);
  }
  EXPECT_GT(mark.first_known, 0);
}

TEST(JobRecordTest, AFullMarkSparesEachHostsPresent) {
  JobRecord mark = {1, 1, "id", 0, {}};
  for (int64_t period = 1000; period < 2000; period += 10) mark.Add(period);
  mark.Shorten({1001, 1020});
  EXPECT_TRUE(mark.Has(1000) && mark.Has(1020) && mark.Has(1990));
  EXPECT_FALSE(mark.Has(1010) || mark.IsTooLong());
  EXPECT_GT(mark.first_known, 1030);
}

TEST(JobRecordTest, AFormerHoldersMarkIsOlderThanItsSuccessors) {
  const JobRecord late = {2, 7, "a", 0, {}};
  const JobRecord successor = {2, 8, "b", 0, {}};
  EXPECT_TRUE(late.IsOlderThan(successor));
  EXPECT_FALSE(successor.IsOlderThan(late));
}

}  // namespace
}  // namespace shared_format_test
}  // namespace trivet
