# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(three_processes LANGUAGES CXX)

find_package(trivet 0.4 CONFIG REQUIRED COMPONENTS elected node sqlite)

add_executable(bank main.cc)
target_link_libraries(bank PRIVATE trivet::elected trivet::node)
add_executable(account account.cc)
target_link_libraries(account PRIVATE trivet::elected trivet::node trivet::sqlite)
