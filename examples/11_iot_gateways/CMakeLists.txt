# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(iot LANGUAGES CXX)

# It needs a trivet with these components: shards backends file sqlite
find_package(trivet 0.10 CONFIG REQUIRED)

add_executable(iot main.cc)
target_link_libraries(iot PRIVATE trivet::trivet)
