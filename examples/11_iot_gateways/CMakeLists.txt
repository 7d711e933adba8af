# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(iot LANGUAGES CXX)

find_package(trivet 0.6 CONFIG REQUIRED COMPONENTS shards backends file sqlite)

add_executable(iot main.cc)
target_link_libraries(iot PRIVATE trivet::shards trivet::backends trivet::file)
