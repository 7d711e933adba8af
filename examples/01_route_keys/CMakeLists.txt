# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(route_keys LANGUAGES CXX)

find_package(trivet 0.9 CONFIG REQUIRED COMPONENTS ring)

add_executable(route_keys main.cc)
target_link_libraries(route_keys PRIVATE trivet::ring)
