// SPDX-License-Identifier: Apache-2.0
//
// Reads the golden files of stores and frames.

#ifndef TRIVET_TESTS_PARTS_EMBED_GOLDEN_PAIRS_H_
#define TRIVET_TESTS_PARTS_EMBED_GOLDEN_PAIRS_H_

#include <fstream>
#include <sstream>
#include <string>

#include "tests/parts/embed/test_store.h"
#include "tests/support/hex.h"

namespace trivet::embed {

// The pairs of the golden file's lines that start with `kind`.
inline TestStore::Data GoldenPairs(const std::string& kind,
                                   const std::string& name = "embed_v1") {
  TestStore::Data pairs;
  std::ifstream file("tests/golden/" + name + ".txt");
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string first;
    std::string key;
    std::string value;
    words >> first >> key >> value;
    if (first == kind)
      pairs[kind.substr(0, 5) == "entry" ? BytesFromHex(key) : key] =
          BytesFromHex(value);
  }
  return pairs;
}

}  // namespace trivet::embed

#endif  // TRIVET_TESTS_PARTS_EMBED_GOLDEN_PAIRS_H_
