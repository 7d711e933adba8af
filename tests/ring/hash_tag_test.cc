// SPDX-License-Identifier: Apache-2.0

#include "trivet/ring/hash_tag.h"

#include <string_view>

#include "gtest/gtest.h"

namespace trivet {
namespace {

static_assert(HashTagOf("user:{42}:cart") == "42");

TEST(RingHashTag, IsBetweenTheFirstOpeningAndTheNextClosing) {
  EXPECT_EQ(HashTagOf("{a}"), "a");
  EXPECT_EQ(HashTagOf("x{a}{b}"), "a");
  EXPECT_EQ(HashTagOf("x{{a}}y"), "{a");
  EXPECT_EQ(HashTagOf("}x{a}"), "a");
  EXPECT_EQ(HashTagOf(std::string_view("\0{\0}", 4)),
            std::string_view("\0", 1));
}

TEST(RingHashTag, IsTheWholeKeyIfMissingOrEmpty) {
  for (const std::string_view key :
       {"", "a", "{", "a{b", "a}b{", "{}", "x{}{a}"}) {
    EXPECT_EQ(HashTagOf(key), key);
  }
}

TEST(RingHashTag, DelimitersMayBeEqual) {
  EXPECT_EQ(HashTagOf("{x}$a$b$", '$', '$'), "a");
  EXPECT_EQ(HashTagOf("x$a", '$', '$'), "x$a");
}

}  // namespace
}  // namespace trivet
