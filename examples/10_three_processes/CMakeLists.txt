# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(three_processes LANGUAGES CXX)

# It needs a trivet with these components: elected node sqlite
find_package(trivet 0.14 CONFIG REQUIRED)

add_executable(bank main.cc)
target_link_libraries(bank PRIVATE trivet::trivet)
add_executable(front_end front_end.cc)
target_link_libraries(front_end PRIVATE trivet::trivet)
add_executable(account account.cc)
target_link_libraries(account PRIVATE trivet::trivet)
