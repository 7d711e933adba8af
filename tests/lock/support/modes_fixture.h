// SPDX-License-Identifier: Apache-2.0
//
// LockClientFixture for shared locks and once-per-period jobs.

#ifndef TRIVET_TESTS_LOCK_SUPPORT_MODES_FIXTURE_H_
#define TRIVET_TESTS_LOCK_SUPPORT_MODES_FIXTURE_H_

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {

class ModesFixture : public LockClientFixture {
 protected:
  // Runs until `result` is there, and returns it.
  template <typename T>
  T Await(const std::shared_ptr<std::optional<T>>& result) {
    EXPECT_TRUE(executor_.RunUntil([&] { return result->has_value(); },
                                   absl::Minutes(10)));
    executor_.RunUntilIdle();
    return std::move(*result).value_or(absl::UnknownError("no result"));
  }

  // The leases in the store.
  std::vector<std::string> Held() {
    executor_.RunUntilIdle();
    std::vector<std::string> names;
    memory_.ListHeld("", executor_.Now(), [&](const auto& held) {
      for (const HeldLease& lease : held.value()) names.push_back(lease.lock);
    });
    std::sort(names.begin(), names.end());
    return names;
  }

  const std::unique_ptr<LockClient> client_ = MakeClient();
};

}  // namespace trivet

#endif  // TRIVET_TESTS_LOCK_SUPPORT_MODES_FIXTURE_H_
