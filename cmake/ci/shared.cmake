# SPDX-License-Identifier: Apache-2.0
# cmake -C cmake/ci/shared.cmake: shared libraries, for the tests of the package.
include(${CMAKE_CURRENT_LIST_DIR}/unity.cmake)
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
set(BUILD_SHARED_LIBS ON CACHE BOOL "")
set(TRIVET_WERROR ON CACHE BOOL "")
set(TRIVET_BUILD_MUTANTS OFF CACHE BOOL "")
# Every component must link all that it uses.
set(CMAKE_SHARED_LINKER_FLAGS -Wl,--no-undefined CACHE STRING "")
