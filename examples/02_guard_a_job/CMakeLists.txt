# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(guard_a_job LANGUAGES CXX)

find_package(trivet 0.9 CONFIG REQUIRED COMPONENTS lock thread memory)

add_executable(guard_a_job main.cc)
target_link_libraries(guard_a_job PRIVATE trivet::lock trivet::thread
                                          trivet::memory)
