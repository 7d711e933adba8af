# SPDX-License-Identifier: Apache-2.0
# A project that builds trivet's dependencies itself, as users of gRPC do.
#
# With ABSEIL_SOURCE, it builds abseil from there. Without, it has the targets that
# the builds of gRPC and protobuf define, which here only wrap the system's files:
# building those two would take too long for a test.
cmake_minimum_required(VERSION 3.22)
project(own_dependencies LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

find_file(xxhash_header xxhash.h REQUIRED)
file(COPY ${xxhash_header} DESTINATION xxhash)
add_library(xxhash INTERFACE)
add_library(xxHash::xxhash ALIAS xxhash)
target_include_directories(xxhash INTERFACE ${PROJECT_BINARY_DIR}/xxhash)
set(TRIVET_XXHASH_INCLUDE_DIR "" CACHE PATH "Not the system's")

if(ABSEIL_SOURCE)
  set(ABSL_PROPAGATE_CXX_STD ON CACHE BOOL "")
  add_subdirectory(${ABSEIL_SOURCE} abseil EXCLUDE_FROM_ALL)
  set(components ring lock)
else()
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(system REQUIRED IMPORTED_TARGET GLOBAL grpc++ protobuf)
  foreach(library grpc++ libprotobuf)
    add_library(${library} INTERFACE)
    target_link_libraries(${library} INTERFACE PkgConfig::system)
  endforeach()
  foreach(program protoc grpc_cpp_plugin)
    find_program(${program}_path ${program} REQUIRED)
    add_executable(${program} run_program.cc)
    target_compile_definitions(${program} PRIVATE PROGRAM="${${program}_path}")
  endforeach()
  add_library(protobuf::libprotobuf ALIAS libprotobuf)
  add_executable(protobuf::protoc ALIAS protoc)
  set(components grpc)
endif()

add_subdirectory(${TRIVET_SOURCE} trivet EXCLUDE_FROM_ALL)
foreach(component IN LISTS components)
  add_executable(use_${component} ../stranger/use_${component}.cc)
  target_link_libraries(use_${component} PRIVATE trivet::${component})
endforeach()
