# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(shop LANGUAGES CXX)

find_package(trivet 0.14 CONFIG REQUIRED COMPONENTS ring elected sqlite inprocess)

add_executable(shop ledger.cc main.cc orders.cc sell.cc)
target_link_libraries(shop PRIVATE trivet::ring trivet::elected trivet::sqlite
                                   trivet::inprocess)

include(orders.cmake)
add_dependencies(shop shop_orders)
