// SPDX-License-Identifier: Apache-2.0
//
// Dialer, on real sockets and a clock that the test advances.

#include "src/io/dialer.h"

#include <sys/poll.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/io/endpoint.h"
#include "tests/servers/fake_dns.h"
#include "tests/support/nonsense_server.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace dialer_test {
namespace {

using internal::Dialer;
using ::testing::HasSubstr;

constexpr absl::Duration kTimeout = absl::Seconds(4);

class DialerTest : public ::testing::Test {
 protected:
  void TearDown() override { StallLookups(false); }

  void Dial(const std::vector<internal::Endpoint>& endpoints) {
    dialer_ =
        std::make_unique<Dialer>("store", endpoints, Dialer::Goal::kSocket);
  }

  // Each advances the dialer once and returns "ENDPOINT ADDRESS" of the winner,
  // or "".
  std::string Advance() {
    const auto winner = dialer_->Advance(now_, kTimeout);
    return winner.has_value()
               ? absl::StrCat(winner->endpoint, " ", winner->address)
               : "";
  }
  std::string AtTimer() {
    now_ = std::max(now_, dialer_->Next().until);
    return Advance();
  }
  std::string AtEvent() {
    pollfd event{dialer_->Next().fd, POLLIN, 0};
    EXPECT_EQ(poll(&event, 1, 60'000), 1);
    return Advance();
  }

  // Starts a round, and advances it once more when its look-up has ended.
  void LookUp() {
    StallLookups(true);
    EXPECT_EQ(AtTimer(), "");
    StallLookups(false);
    EXPECT_EQ(AtEvent(), "");
  }

  const NonsenseServer server_{0, nullptr};
  const int port_ = server_.port();
  const absl::Status down_ = absl::UnavailableError("down");
  MonotonicTime now_;
  std::unique_ptr<Dialer> dialer_;
};

TEST_F(DialerTest, ASilentAddressDelaysTheNextBy250Ms) {
  const SilentAddress silent(port_);
  Dial({{kTwoAddressHost, port_}});
  LookUp();
  EXPECT_EQ(AtTimer(), "");
  EXPECT_EQ(AtEvent(), "0 127.0.0.1");
  EXPECT_EQ(now_ - MonotonicTime(), absl::Milliseconds(250));
}

TEST_F(DialerTest, AHangingLookupFallsBackOnThePreviousAddresses) {
  Dial({{kTestHost, port_}});
  LookUp();
  EXPECT_EQ(AtEvent(), "0 127.0.0.1");
  dialer_->Confirm();
  StallLookups(true);
  dialer_->Lost(down_, now_);
  EXPECT_TRUE(dialer_->status().ok());
  EXPECT_EQ(AtTimer(), "");  // The pause ends.
  EXPECT_EQ(AtTimer(), "");  // The look-up is overdue.
  EXPECT_EQ(AtEvent(), "0 127.0.0.1");
  dialer_.reset();  // Does not wait for the look-up.
}

TEST_F(DialerTest, PausesGrowOnlyAfterTheOutageThatALeaseOutlasts) {
  Dial({{"127.0.0.1", port_}});
  for (int round = 0; round < 100; ++round) {
    ASSERT_EQ(AtTimer(), "");
    ASSERT_EQ(AtEvent(), "0 127.0.0.1");
    dialer_->Rejected(down_, now_);
    if (dialer_->Next().until - now_ > absl::Milliseconds(250)) break;
  }
  EXPECT_GT(dialer_->Next().until - now_, absl::Milliseconds(250));
  EXPECT_GT(now_ - MonotonicTime(), absl::Seconds(7));
}

TEST_F(DialerTest, AFirstLookupThatHangsTimesOut) {
  StallLookups(true);
  Dial({{kTestHost, port_}});
  for (int i = 0; i < 3; ++i) EXPECT_EQ(AtTimer(), "");
  EXPECT_EQ(dialer_->status().message(),
            "store: cannot look up its name: no answer for 4s");
}

TEST_F(DialerTest, ARoundFailsOnlyWhenAllEndpointsAreRejected) {
  Dial({{"127.0.0.1", port_}, {"127.0.0.1", port_}});
  for (const char* const winner : {"0 127.0.0.1", "1 127.0.0.1"}) {
    EXPECT_TRUE(dialer_->status().ok());
    EXPECT_EQ(AtTimer(), "");
    EXPECT_EQ(AtEvent(), winner);
    dialer_->Rejected(down_, now_);
  }
  EXPECT_EQ(
      dialer_->status().message(),
      absl::StrCat("store: no server is usable; 127.0.0.1:", port_, ": down"));
}

TEST_F(DialerTest, AWrongPasswordEndsTheRound) {
  Dial({{"127.0.0.1", port_}});
  EXPECT_EQ(AtTimer(), "");
  EXPECT_EQ(AtEvent(), "0 127.0.0.1");
  dialer_->Rejected(absl::UnauthenticatedError("no"), now_);
  EXPECT_TRUE(absl::IsUnauthenticated(dialer_->status()));
}

TEST_F(DialerTest, APathThatIsTooLongIsRefused) {
  Dial({{std::string(200, 'x'), 0, /*is_path=*/true}});
  EXPECT_EQ(AtTimer(), "");
  EXPECT_THAT(dialer_->status().ToString(), HasSubstr("the limit is 107"));
}

}  // namespace
}  // namespace dialer_test
}  // namespace trivet
