# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(own_adapters LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS ring roles store thread)
find_package(SQLite3 3.37 REQUIRED)     # Debian: libsqlite3-dev
find_library(ZMQ_LIBRARY zmq REQUIRED)  # Debian: libzmq3-dev
include_directories(${SQLite3_INCLUDE_DIRS})
set(libraries trivet::ring trivet::roles trivet::store trivet::thread ${SQLite3_LIBRARIES}
              ${ZMQ_LIBRARY})

add_executable(own_adapters main.cc)
target_link_libraries(own_adapters PRIVATE ${libraries} absl::flags absl::flags_parse)

option(WITH_TESTS "Build the tests, which need GoogleTest and Python" OFF)
if(WITH_TESTS)
  find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS testkit)
  find_package(GTest REQUIRED)
  add_executable(adapters_test adapters_test.cc system_test.cc)
  target_link_libraries(adapters_test PRIVATE ${libraries} trivet::testkit GTest::gtest_main)
  enable_testing()
  add_test(NAME adapters_test COMMAND adapters_test)
  add_test(NAME server_test COMMAND python3 ${PROJECT_SOURCE_DIR}/server_test.py
                                    $<TARGET_FILE:own_adapters>)
endif()
