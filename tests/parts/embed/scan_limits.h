// SPDX-License-Identifier: Apache-2.0
//
// The tests' stores check each Scan against the limits in key_value_store.h.

#ifndef TRIVET_TESTS_PARTS_EMBED_SCAN_LIMITS_H_
#define TRIVET_TESTS_PARTS_EMBED_SCAN_LIMITS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed {

inline void ExpectStatedScanLimits(const KeyValueStore& store,
                                   const std::string& first,
                                   const std::string& end, size_t limit) {
  if (limit == SIZE_MAX) return;  // A test lists a table for its own checks.
  EXPECT_FALSE(first.empty());
  EXPECT_LT(first, end);
  EXPECT_LE(first.size(), store.KeySizeMax() + 1);
  EXPECT_LE(end.size(), store.KeySizeMax());
  EXPECT_GE(limit, 1U);
  EXPECT_LE(limit, KeyValueStore::kScanLimitMax);
}

}  // namespace trivet::embed

#endif  // TRIVET_TESTS_PARTS_EMBED_SCAN_LIMITS_H_
