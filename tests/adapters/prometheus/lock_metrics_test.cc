// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/prometheus/lock_metrics.h"

#include <prometheus/registry.h>
#include <prometheus/text_serializer.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace lock_metrics_test {
namespace {

using ::testing::HasSubstr;

TEST(LockMetricsTest, ExportsEveryEvent) {
  // [export]
  prometheus::Registry registry;
  const auto metrics = NewLockMetrics(&registry, "billing");
  LocksOptions options;
  options.client.observer = metrics.get();
  // [/export]
  options.client.lease.ttl = options.client.lease.renew_after = absl::Hours(1);
  {
    const auto locks = Locks::Open("memory:", options).value();
    const Lease lease = locks->Lock("job", kPatience).value();
    EXPECT_EQ(locks->TryLock("job").value(), std::nullopt);
  }
  const auto other = NewLockMetrics(&registry, "a\"b");
  other->OnRenewal("job", absl::UnavailableError(""), absl::Seconds(2));
  other->OnFailedAcquireRequest("job", absl::UnavailableError(""));
  other->OnLoss("job", absl::AbortedError(""), absl::Seconds(7));

  const std::string text =
      prometheus::TextSerializer().Serialize(registry.Collect());
  for (const char* const line :
       {R"(waits_total{client="billing"} 2)",
        R"(grants_total{client="billing"} 1)",
        R"(give_ups_total{client="billing"} 1)",
        R"(releases_total{client="billing"} 1)",
        R"(losses_total{client="billing"} 0)", R"(held{client="billing"} 0)",
        R"(waiting{client="billing"} 0)",
        R"(wait_seconds_count{client="billing"} 2)",
        R"(renewals_total{client="a\"b"} 1)",
        R"(failed_renewals_total{client="a\"b"} 1)",
        R"(failed_attempts_total{client="a\"b"} 1)",
        R"(renewal_seconds_sum{client="a\"b"} 2)",
        R"(losses_total{client="a\"b"} 1)",
        R"(hold_seconds_sum{client="a\"b"} 7)"}) {
    EXPECT_THAT(text, HasSubstr(std::string("\ntrivet_lock_") + line));
  }
}

}  // namespace
}  // namespace lock_metrics_test
}  // namespace trivet
