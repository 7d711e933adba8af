// SPDX-License-Identifier: Apache-2.0
//
// What the tests share that plant a narrow field or a blocking call in an
// adapter.

#ifndef TRIVET_TESTS_TESTING_CONFORMANCE_LIMIT_MISTAKES_H_
#define TRIVET_TESTS_TESTING_CONFORMANCE_LIMIT_MISTAKES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/broken_by.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {

// Returns `number` as a column of that type would store it.
inline uint64_t In32Bits(uint64_t number) { return number & UINT32_MAX; }
inline uint64_t InADouble(uint64_t number) {
  return static_cast<uint64_t>(static_cast<double>(number));
}

// A store that can hang. An adapter's calls queue up meanwhile, except those of
// the method `blocking`, which wait.
class HangingStore {
 public:
  explicit HangingStore(std::string_view blocking) : blocking_(blocking) {}

  bool HoldUp(bool held) {
    if (!held) {
      std::vector<Work> queued;
      state_.Update([&] { queued.swap(queue_); });
      for (Work& work : queued) std::move(work)();
    }
    state_.Update([&] { is_held_ = held; });
    return true;
  }

  using Work = absl::AnyInvocable<void() &&>;
  void Run(std::string_view method, Work work) {
    if (method == blocking_) state_.Await([this] { return !is_held_; });
    state_.Update([&] {
      if (is_held_) queue_.push_back(std::exchange(work, nullptr));
    });
    if (work != nullptr) std::move(work)();
  }

 private:
  const std::string_view blocking_;
  const testing::Pace state_;
  bool is_held_ = false;
  std::vector<Work> queue_;
};

// A Subject is made from the name of its mistake, or from "" to have none.
template <typename Subject>
testing::Finding FindingOf(std::string_view mistake, std::string_view promise) {
  Subject subject(mistake);
  return PromiseNamed<typename Subject::Suite>(promise).check(subject);
}

template <typename Subject>
void ExpectFound(std::string_view mistake, std::string_view promise) {
  const testing::Finding honest = FindingOf<Subject>("", promise);
  EXPECT_EQ(honest.kind, testing::Finding::kKept) << promise << honest.text;
  EXPECT_EQ(honest.advice, "") << promise;
  EXPECT_EQ(FindingOf<Subject>(mistake, promise).kind,
            testing::Finding::kBroken)
      << promise << " misses the mistake: " << mistake;
}

// The name of this mistake is that of the method that blocks.
template <typename Subject>
void ExpectBlockingFound(std::string_view method) {
  constexpr char kPromise[] = "CallsDoNotWaitForTheStore";
  const testing::Finding honest = FindingOf<Subject>("", kPromise);
  EXPECT_EQ(honest.kind, testing::Finding::kKept) << honest.text;
  const testing::Finding finding = FindingOf<Subject>(method, kPromise);
  EXPECT_EQ(finding.kind, testing::Finding::kBroken);
  EXPECT_THAT(finding.text,
              ::testing::StartsWith(std::string(method) + " blocked"));
}

}  // namespace trivet

#endif  // TRIVET_TESTS_TESTING_CONFORMANCE_LIMIT_MISTAKES_H_
