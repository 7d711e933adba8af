# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(leader LANGUAGES CXX)

find_package(trivet 0.5 CONFIG REQUIRED COMPONENTS backends kubernetes)

add_executable(leader main.cc)
target_link_libraries(leader PRIVATE trivet::backends)
