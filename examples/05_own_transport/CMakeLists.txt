# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(own_transport LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS txn thread file)

add_executable(own_transport main.cc stream_transport.cc)
target_link_libraries(own_transport PRIVATE trivet::txn trivet::thread
                                            trivet::file)
