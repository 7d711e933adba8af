# SPDX-License-Identifier: Apache-2.0
# Also a project of its own, which compare.sh builds without the ring.
cmake_minimum_required(VERSION 3.22)
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  project(txn_throughput LANGUAGES CXX)
  set(TRIVET_MODULES "lock;txn" CACHE STRING "" FORCE)
  add_subdirectory(../.. trivet EXCLUDE_FROM_ALL)
endif()

add_executable(txn_throughput throughput.cc)
target_link_libraries(txn_throughput PRIVATE trivet::txn trivet::file
                                             trivet::inprocess trivet::thread)
if(TARGET trivet::grpc)
  target_compile_definitions(txn_throughput PRIVATE TRIVET_BENCH_GRPC)
  target_link_libraries(txn_throughput PRIVATE trivet::grpc)
  find_package(gRPC CONFIG REQUIRED)
  add_executable(grpc_round_trip grpc_round_trip.cc)
  target_link_libraries(grpc_round_trip PRIVATE trivet::host gRPC::grpc++)
endif()
if(TARGET trivet::postgres)
  find_package(PostgreSQL REQUIRED)
  add_executable(postgres_branches postgres_branches.cc)
  target_link_libraries(postgres_branches PRIVATE trivet::postgres PostgreSQL::PostgreSQL)
endif()
