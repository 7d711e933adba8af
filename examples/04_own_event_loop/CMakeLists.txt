# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(own_event_loop LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS txn)

add_executable(own_event_loop main.cc)
target_link_libraries(own_event_loop PRIVATE trivet::txn)
