// SPDX-License-Identifier: Apache-2.0
//
// KeyValueStoreSuite on a store that fails; see failing_calls.h.

#include <array>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/failing_calls.h"
#include "tests/testing/conformance/key_value_subject.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/key_value_store_suite.h"

namespace trivet::failing_calls {
namespace {

// Start counts as a call, because it opens the store.
class FailingKeyValues final : public key_value_test::LoggedStore {
 public:
  using Suite = testing::KeyValueStoreSuite;
  static constexpr std::array kFailures = {Failure::kError,
                                           Failure::kException};

  explicit FailingKeyValues(FailingCalls* calls) : calls_(*calls) {}

  KeyValueStore* store() override {
    EXPECT_TRUE(is_open_);
    return this;
  }
  absl::Status Start() override {
    is_open_ = false;
    if (calls_.Fails()) return OwnError();
    is_open_ = true;
    return LoggedStore::Start();
  }

  absl::StatusOr<Value> Get(const std::string& key) override {
    if (calls_.Fails()) return OwnError();
    return LoggedStore::Get(key);
  }
  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    if (calls_.Fails()) return OwnError();
    return LoggedStore::Scan(first, end, limit);
  }
  absl::Status WriteAndSync(const Writes& writes) override {
    return calls_.Fails() ? OwnError() : LoggedStore::WriteAndSync(writes);
  }
  absl::Status CheckStoreMedium() const override {
    return calls_.Fails() ? OwnError() : absl::OkStatus();
  }

 private:
  FailingCalls& calls_;
  bool is_open_ = true;
};

void SweepKeyValues(const Reach& reach) {
  Sweep<FailingKeyValues>(
      reach, {"ALargeValueIsKept", "ABatchOfManyKeysIsKept",
              "ABatchOfManyBytesIsKept", "ALargeBatchIsWholeOrAbsent",
              "ScansMatchAnOrderedMap", "ScansMatchAfterReopening",
              "AWriteOutlivesAKill", "AWriteOutlivesAPowerCut"});
}

TEST(FailingKeyValuesTest, FirstCalls) { SweepKeyValues(kFirstCalls); }
TEST(FailingKeyValuesTest, AllCalls) { SweepKeyValues(kAllCalls); }

}  // namespace
}  // namespace trivet::failing_calls
