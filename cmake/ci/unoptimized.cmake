# SPDX-License-Identifier: Apache-2.0
# cmake -C cmake/ci/unoptimized.cmake: for builds that are linked and installed,
# and run only small programs.
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
set(CMAKE_CXX_FLAGS_RELEASE "-O0 -DNDEBUG" CACHE STRING "")
set(TRIVET_WERROR ON CACHE BOOL "")
set(TRIVET_BUILD_BENCH OFF CACHE BOOL "")
set(TRIVET_BUILD_MUTANTS OFF CACHE BOOL "")
# Every shared library must link all that it uses.
set(CMAKE_SHARED_LINKER_FLAGS -Wl,--no-undefined CACHE STRING "")
