# SPDX-License-Identifier: Apache-2.0
# cmake -C cmake/ci/tsan.cmake: ThreadSanitizer, for abseil and then for trivet.
# This is also the build that tries clang 19.
include(${CMAKE_CURRENT_LIST_DIR}/test.cmake)
set(CMAKE_CXX_COMPILER clang++-19 CACHE STRING "")
# clang 18 changed the mangled name of a function of abseil that gRPC calls.
set(CMAKE_CXX_FLAGS
    "-fsanitize=thread -fno-omit-frame-pointer -gline-tables-only -fclang-abi-compat=17"
    CACHE STRING "")
set(CMAKE_PREFIX_PATH "${CMAKE_CURRENT_LIST_DIR}/../../build/tsan-abseil"
    CACHE STRING "")
set(TRIVET_WERROR ON CACHE BOOL "")
set(TRIVET_BUILD_BENCH OFF CACHE BOOL "")
set(TRIVET_BUILD_EXAMPLES OFF CACHE BOOL "")
set(TRIVET_INSTALL OFF CACHE BOOL "")
