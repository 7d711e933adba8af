// SPDX-License-Identifier: Apache-2.0
//
// Runs tests with the planted bug that the argument names. Succeeds if one
// fails.

#include "gtest/gtest.h"
#include "tests/mutants/mutant.h"

int main(int argc, char** argv) {
  ::testing::InitGoogleTest(&argc, argv);
  if (argc != 2) return 2;
  trivet::internal::active_mutant = argv[1];
  return RUN_ALL_TESTS() != 0 ? 0 : 1;
}
