# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(transfer_money LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS txn thread inprocess file)

add_executable(transfer_money main.cc)
target_link_libraries(transfer_money PRIVATE trivet::txn trivet::thread
                                             trivet::inprocess trivet::file)
