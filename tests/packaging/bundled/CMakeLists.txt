# SPDX-License-Identifier: Apache-2.0
# A project that carries trivet's sources with it, one way or another. Nothing
# but the libraries may come along.
cmake_minimum_required(VERSION 3.22)
project(bundled LANGUAGES CXX)
enable_testing()

set(settings BUILD_SHARED_LIBS CMAKE_BUILD_TYPE CMAKE_MODULE_PATH CMAKE_UNITY_BUILD)
foreach(setting IN LISTS settings)
  set(earlier_${setting} "${${setting}}")
endforeach()

if(WAY STREQUAL "fetch_content")
  include(FetchContent)
  FetchContent_Declare(trivet SOURCE_DIR ${TRIVET_SOURCE})
  FetchContent_MakeAvailable(trivet)
else()
  add_subdirectory(${TRIVET_SOURCE} trivet EXCLUDE_FROM_ALL)
endif()

foreach(setting IN LISTS settings)
  if(NOT "${${setting}}" STREQUAL "${earlier_${setting}}")
    message(FATAL_ERROR "trivet has changed the project's ${setting}")
  endif()
endforeach()
foreach(part TESTS BENCH EXAMPLES CLI TESTKIT)
  if(TRIVET_BUILD_${part})
    message(FATAL_ERROR "TRIVET_BUILD_${part} is on in somebody else's project")
  endif()
endforeach()
if(TRIVET_INSTALL OR TRIVET_WERROR)
  message(FATAL_ERROR "trivet meddles with somebody else's project")
endif()

add_executable(bundled ../stranger/use_host.cc)
target_link_libraries(bundled PRIVATE trivet::host)
