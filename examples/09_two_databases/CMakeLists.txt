# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(two_databases LANGUAGES CXX)

find_package(trivet 0.2 CONFIG REQUIRED COMPONENTS databases postgres)
find_package(PostgreSQL REQUIRED)

add_executable(two_databases main.cc)
target_link_libraries(two_databases PRIVATE trivet::postgres
                                            PostgreSQL::PostgreSQL)
