# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(roles_on_storage LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS embed inprocess ring roles thread)

add_executable(roles_on_storage main.cc)
target_link_libraries(roles_on_storage PRIVATE trivet::embed trivet::inprocess trivet::ring
                                               trivet::roles trivet::thread)
