// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/cas/cas_takeover.h"
#include "src/lock/cas/cas_watch.h"
#include "src/lock/jobs/job_names.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace cas_decision_test {
namespace {

using internal::CasObservation;
using internal::CasRegister;
using internal::CasWatch;
using Action = internal::Takeover::Action;
using Origin = CasObservation::Origin;

MonotonicTime At(int seconds) {
  return MonotonicTime() + absl::Seconds(seconds);
}

CasRegister LeaseOf(const char* id) { return {id, "", absl::Seconds(10), 3}; }

CasObservation Held(uint64_t version, Origin origin = Origin::kClient) {
  return {version, LeaseOf("other"), origin};
}

CasObservation Aged(uint64_t version, int seconds) {
  return {version, LeaseOf("other"), Origin::kClient, absl::Seconds(seconds)};
}

// The holder's ttl is 10 s, and the contender's 30 s.
struct Row {
  const char* name;
  std::optional<CasObservation> earlier;  // At second 0.
  CasObservation seen;
  int second;
  Action action;
  int ttl;  // Of the decision's lease.
};

void Check(const std::string& lock, const std::vector<Row>& rows) {
  const auto decide = [&](const CasObservation& seen, int second,
                          const CasWatch& watch) {
    return internal::DecideTakeover({lock, "own", ""}, absl::Seconds(30), seen,
                                    watch.read + 1, At(second), watch);
  };
  for (const Row& row : rows) {
    const CasWatch watch = row.earlier.has_value()
                               ? decide(*row.earlier, 0, {}).watch
                               : CasWatch();
    const internal::Takeover next = decide(row.seen, row.second, watch);
    EXPECT_EQ(next.action, row.action) << row.name;
    EXPECT_EQ(next.lease.ttl, absl::Seconds(row.ttl)) << row.name;
  }
}

TEST(CasDecisionTest, ALeaseEndsOnlyAfterItsTtlWithoutAChange) {
  Check("lock",
        {{"never written", {}, {}, 0, Action::kCreate, 0},
         {"released", Held(5), {6}, 1, Action::kGrant, 0},
         {"own", {}, {5, LeaseOf("own")}, 0, Action::kRenew, 10},
         {"first sight", {}, Held(5), 99, Action::kReadNote, 10},
         {"before the ttl", Held(5), Held(5), 9, Action::kRefuse, 10},
         {"at the ttl", Held(5), Held(5), 10, Action::kGrant, 10},
         {"renewed", Held(5), Held(6), 10, Action::kRefuse, 10},
         {"lower version", Held(5), Held(4), 10, Action::kRefuse, 10},
         {"other id", Held(5), {5, LeaseOf("x")}, 10, Action::kRefuse, 10},
         {"just written", {}, Aged(5, 0), 0, Action::kRefuse, 10},
         {"young", {}, Aged(5, 9), 0, Action::kRefuse, 10},
         {"old", {}, Aged(5, 10), 0, Action::kGrant, 10},
         {"age and watch", Aged(5, 6), Aged(5, 10), 4, Action::kGrant, 10},
         {"clock jumps", Aged(5, 1), Aged(5, 99), 4, Action::kRefuse, 10},
         {"refuted age", Held(5), Aged(6, 99), 20, Action::kRefuse, 10}});
}

TEST(CasDecisionTest, OnlyALockWaitsForAnErasedHolder) {
  const CasObservation copy = Held(5, Origin::kCopy);
  const CasObservation stand_in = Held(5, Origin::kStandIn);
  Check("lock", {{"deleted", Held(5), {}, 609, Action::kCreate, 30},
                 {"cleaned up", Held(5), {}, 610, Action::kCreate, 0},
                 {"restored", Held(5), {4}, 1, Action::kCreate, 30},
                 {"copy", copy, copy, 29, Action::kRefuse, 30},
                 {"old copy", copy, copy, 30, Action::kGrant, 30},
                 {"stand-in", stand_in, stand_in, 29, Action::kRefuse, 30}});
  Check(internal::JobPlaceName("job", absl::Hours(1), 0),
        {{"deleted record", Held(5), {}, 1, Action::kCreate, 0},
         {"restored record", Held(5), {4}, 1, Action::kGrant, 0},
         {"copied record", copy, copy, 10, Action::kGrant, 10}});
}

TEST(CasDecisionTest, ANoteAllowsForTheErrorOfTheClock) {
  EXPECT_FALSE(internal::NoteProvesEnd(LeaseOf("other"), At(0), At(10)));
  EXPECT_TRUE(internal::NoteProvesEnd(LeaseOf("other"), At(0), At(11)));
}

TEST(CasDecisionTest, AnObservationHasWhatTheStoreReported) {
  const CasObservation copy =
      CasObservation::Of({internal::ReportCopy(LeaseOf("a")), 1,
                          internal::ReportAge(absl::Seconds(-1))})
          .value();
  EXPECT_EQ(copy.origin, Origin::kCopy);
  EXPECT_EQ(copy.lease.beat, 0U);
  EXPECT_TRUE(copy.age.has_value());
  const CasRegister lease = internal::StandInLease("", absl::Seconds(1), 1);
  const CasObservation stand_in =
      CasObservation::Of({internal::EncodeCasRegister(lease), 1}).value();
  EXPECT_EQ(stand_in.origin, Origin::kStandIn);
  EXPECT_FALSE(stand_in.age.has_value());
}

}  // namespace
}  // namespace cas_decision_test
}  // namespace trivet
