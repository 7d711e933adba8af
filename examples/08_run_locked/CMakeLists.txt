# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(run_locked LANGUAGES CXX)

# It needs a trivet with these components: backends sqlite
find_package(trivet 0.9 CONFIG REQUIRED)
find_package(SQLite3 REQUIRED)  # Debian: libsqlite3-dev

add_executable(run_locked main.cc)
target_include_directories(run_locked SYSTEM PRIVATE ${SQLite3_INCLUDE_DIRS})
target_link_libraries(run_locked PRIVATE trivet::trivet ${SQLite3_LIBRARIES})
