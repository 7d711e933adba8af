# SPDX-License-Identifier: Apache-2.0
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)  # Debian: librocksdb-dev
foreach(program host_cost cluster_move)
  add_executable(${program} ${program}.cc)
  trivet_compile_options(${program})
  target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${program} PRIVATE trivet::cluster ${ROCKSDB_LIBRARY})
endforeach()
