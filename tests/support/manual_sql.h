// SPDX-License-Identifier: Apache-2.0
//
// Lets a test run the SQL that a page of the manual shows.

#ifndef TRIVET_TESTS_SUPPORT_MANUAL_SQL_H_
#define TRIVET_TESTS_SUPPORT_MANUAL_SQL_H_

#include <cstddef>
#include <fstream>
#include <sstream>
#include <string>

#include "gtest/gtest.h"

namespace trivet {

inline std::string TextOfSource(const std::string& path) {
  std::stringstream text;
  text << std::ifstream(path).rdbuf();
  EXPECT_NE(text.str(), "") << path;
  return text.str();
}

// The first block of `language` in `page` after `words`.
inline std::string BlockAfter(const std::string& page, const std::string& words,
                              const std::string& language) {
  const std::string text = TextOfSource(page);
  const std::string fence = "```" + language + "\n";
  const size_t at = text.find(fence, text.find(words));
  if (at == std::string::npos) {
    ADD_FAILURE() << page << " has no " << language << " after " << words;
    return "";
  }
  const size_t begin = at + fence.size();
  return text.substr(begin, text.find("\n```", begin) - begin);
}

inline std::string SqlAfter(const std::string& page, const std::string& words) {
  return BlockAfter(page, words, "sql");
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_MANUAL_SQL_H_
