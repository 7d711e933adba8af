# SPDX-License-Identifier: Apache-2.0
# cmake -C cmake/ci/coverage.cmake: which lines and branches the tests reach, of
# what clang has optimized.
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
set(CMAKE_CXX_COMPILER clang++ CACHE STRING "")
# Atomic: a count that threads lose would make what is subtracted from it wrong.
set(CMAKE_CXX_FLAGS
    "-fprofile-instr-generate -fcoverage-mapping -fprofile-update=atomic"
    CACHE STRING "")
set(TRIVET_WERROR ON CACHE BOOL "")
set(TRIVET_INSTALL OFF CACHE BOOL "")
set(TRIVET_BUILD_BENCH OFF CACHE BOOL "")
set(TRIVET_BUILD_MUTANTS OFF CACHE BOOL "")
