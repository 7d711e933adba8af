# SPDX-License-Identifier: Apache-2.0
# cmake -C cmake/ci/test.cmake: the build of `dev.sh test`.
include(${CMAKE_CURRENT_LIST_DIR}/unity.cmake)
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
set(CMAKE_CXX_FLAGS_RELEASE "-O1 -DNDEBUG" CACHE STRING "")
set(TRIVET_BATCH_TESTS ON CACHE BOOL "")
set(TRIVET_BUILD_MUTANTS OFF CACHE BOOL "")
