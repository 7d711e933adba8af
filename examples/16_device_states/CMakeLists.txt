# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(device_states LANGUAGES CXX)

find_package(trivet 0.11 CONFIG REQUIRED COMPONENTS replicas backends grpc thread)
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)  # Debian: librocksdb-dev

add_executable(devices main.cc)
target_link_libraries(devices PRIVATE trivet::replicas trivet::backends trivet::grpc
                                      trivet::thread ${ROCKSDB_LIBRARY})
