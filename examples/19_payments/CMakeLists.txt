# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(payments LANGUAGES CXX)

# It needs a trivet with these components: backends databases postgres thread
find_package(trivet 0.14 CONFIG REQUIRED)
find_library(CURL_LIBRARY curl REQUIRED)  # Debian: libcurl4-openssl-dev

add_executable(shop main.cc)
target_link_libraries(shop PRIVATE trivet::trivet ${CURL_LIBRARY})

option(WITH_TESTS "Build the tests that need GoogleTest" OFF)
if(WITH_TESTS)
  find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS testkit)
  find_package(GTest REQUIRED)
  foreach(test conformance_test provider_test)
    add_executable(${test} ${test}.cc)
    target_link_libraries(${test} PRIVATE trivet::trivet trivet::testkit
                                          GTest::gtest_main ${CURL_LIBRARY})
  endforeach()
endif()
