# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(two_databases LANGUAGES CXX)

# It needs a trivet with these components: databases postgres
find_package(trivet 0.11 CONFIG REQUIRED)

add_executable(two_databases main.cc)
target_link_libraries(two_databases PRIVATE trivet::trivet)
