# SPDX-License-Identifier: Apache-2.0
# Builds the programs that tests run beside today's, all on one unoptimized build of
# the previous release's library. The sources come from the git history.
cmake_minimum_required(VERSION 3.22)
project(previous_release LANGUAGES CXX)

set(previous_release ac4175d7)  # 0.13.0
cmake_path(SET today NORMALIZE ${PROJECT_SOURCE_DIR}/../../..)

# unpack(TREE FOLDER): puts a commit, or a COMMIT:PATH, into FOLDER.
function(unpack tree folder)
  if(NOT EXISTS ${folder})
    execute_process(COMMAND git archive -o ${folder}.tar ${tree}
                    WORKING_DIRECTORY ${today} COMMAND_ERROR_IS_FATAL ANY)
    file(ARCHIVE_EXTRACT INPUT ${folder}.tar DESTINATION ${folder}.partial)
    file(RENAME ${folder}.partial ${folder})
  endif()
endfunction()

set(source ${PROJECT_BINARY_DIR}/${previous_release})
unpack(${previous_release} ${source})
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 64)
add_subdirectory(${source} trivet EXCLUDE_FROM_ALL)
find_library(UV_LIBRARY uv REQUIRED)

# add_program(NAME SOURCE LIBRARY...)
function(add_program name main)
  add_executable(${name} ${main})
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

add_program(iot ${source}/examples/11_iot_gateways/main.cc
            trivet::shards trivet::backends trivet::file)
add_program(kv_server ${source}/examples/15_own_server/main.cc
            trivet::cluster trivet::rocksdb ${UV_LIBRARY})
add_program(devices ${source}/examples/16_device_states/main.cc
            trivet::server trivet::backends trivet::rocksdb)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
add_subdirectory(../members members)

# Example 15 of 0.10 writes the stores that tests/parts/cluster/adopt.py adopts.
set(before_cluster ${PROJECT_BINARY_DIR}/before_cluster)
unpack(934db39f:examples/15_own_server ${before_cluster})
add_program(kv_server_before_cluster ${before_cluster}/main.cc
            trivet::embed trivet::ring trivet::rocksdb ${UV_LIBRARY})
