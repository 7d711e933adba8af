# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(shop LANGUAGES CXX)

find_package(trivet 0.1 CONFIG REQUIRED
             COMPONENTS ring lock txn thread inprocess file sqlite backends)

add_executable(
  shop
  audit.cc
  book.cc
  checkout.cc
  directory.cc
  evidence.cc
  front.cc
  keeper.cc
  main.cc
  node.cc
  orders.cc
  outcomes.cc
  reader.cc
  script.cc
  setup.cc
  shard.cc
  shop.cc
  valve.cc)
target_link_libraries(
  shop PRIVATE trivet::ring trivet::lock trivet::txn trivet::thread
               trivet::inprocess trivet::file trivet::sqlite trivet::backends)

include(orders.cmake)
add_dependencies(shop shop_orders)
