# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(count_words LANGUAGES CXX)

find_package(trivet 0.2 CONFIG REQUIRED COMPONENTS shards backends sqlite)

add_executable(count_words main.cc)
target_link_libraries(count_words PRIVATE trivet::shards trivet::backends)
