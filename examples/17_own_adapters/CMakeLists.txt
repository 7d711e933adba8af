# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(own_adapters LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS ring lock txn thread)
find_package(SQLite3 3.37 REQUIRED)  # Debian: libsqlite3-dev

add_executable(own_adapters main.cc)
target_link_libraries(own_adapters PRIVATE trivet::ring trivet::lock trivet::txn
                                           trivet::thread SQLite::SQLite3)

option(WITH_TESTS "Build the tests, which need GoogleTest and Python" OFF)
if(WITH_TESTS)
  find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS testkit)
  find_package(GTest REQUIRED)
  add_executable(adapters_test adapters_test.cc system_test.cc)
  target_link_libraries(adapters_test PRIVATE trivet::ring trivet::testkit trivet::thread
                                              GTest::gtest_main SQLite::SQLite3)
  enable_testing()
  add_test(NAME adapters_test COMMAND adapters_test)
  add_test(NAME server_test COMMAND python3 ${PROJECT_SOURCE_DIR}/server_test.py
                                    $<TARGET_FILE:own_adapters>)
endif()
