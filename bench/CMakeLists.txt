# SPDX-License-Identifier: Apache-2.0
# Google Benchmark programs, and the program that prints the summary table.
# They are built in every type of build, and run in Release only.
if(TRIVET_SERVERS AND TARGET trivet_lock AND TRIVET_BUILD_TESTS)
  add_subdirectory(locks)
endif()
trivet_add_room(shards TARGETS lock_cost trivet_shards trivet_etcd)
trivet_add_room(embed TARGETS lock_cost trivet_cluster)
trivet_add_room(replicas TARGETS lock_cost trivet_server)
trivet_add_room(parts TARGETS lock_cost trivet_elected trivet_etcd trivet_postgres
                              trivet_prometheus trivet_redis trivet_ring trivet_sqlite trivet_cli)
if(TRIVET_BUILD_BENCH STREQUAL "ON" OR TRIVET_ALL_TESTS)
  trivet_add_room(txn TARGETS trivet_txn)
endif()
if(NOT TARGET trivet_ring)
  return()
endif()
find_package(benchmark CONFIG QUIET)
if(NOT benchmark_FOUND)
  trivet_leave_out(TRIVET_BUILD_BENCH "the ring's benchmarks"
                   "Google Benchmark (Debian: libbenchmark-dev)")
  return()
endif()

# trivet_bench_main(TARGET BUILD_TYPE): gives TARGET the main program, which
# takes itself to be built so.
function(trivet_bench_main target build_type)
  target_sources(${target}
                 PRIVATE ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/bench_main.cc)
  trivet_compile_options(${target})
  target_compile_definitions(
    ${target}
    PRIVATE TRIVET_BENCH_BUILD_TYPE="${build_type}"
            TRIVET_BENCH_COMPILER="${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}")
  target_link_libraries(${target} PRIVATE benchmark::benchmark)
endfunction()

add_library(bench_workload OBJECT workload.cc memory.cc)
set_target_properties(bench_workload PROPERTIES UNITY_BUILD OFF)
trivet_compile_options(bench_workload)
target_include_directories(bench_workload PUBLIC ${PROJECT_SOURCE_DIR})
target_include_directories(bench_workload SYSTEM
                           PUBLIC ${TRIVET_XXHASH_INCLUDE_DIR})
target_link_libraries(bench_workload PUBLIC trivet::ring absl::int128
                                            benchmark::benchmark)
foreach(name summary lookup change successor snapshot balance)
  add_executable(${name}_bench ${name}_bench.cc)
  trivet_bench_main(${name}_bench $<CONFIG>)
  target_link_libraries(${name}_bench PRIVATE bench_workload)
endforeach()

find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
  pkg_check_modules(TRIVET_LIBMEMCACHED QUIET IMPORTED_TARGET GLOBAL libmemcached)
endif()
if(TARGET PkgConfig::TRIVET_LIBMEMCACHED)
  target_compile_definitions(bench_workload INTERFACE TRIVET_BENCH_LIBMEMCACHED)
  target_link_libraries(bench_workload INTERFACE PkgConfig::TRIVET_LIBMEMCACHED)
else()
  message(STATUS "trivet's benchmark against libmemcached needs that library "
                 "(Debian: libmemcached-dev pkg-config)")
endif()

find_package(nlohmann_json CONFIG QUIET)
if(NOT nlohmann_json_FOUND)
  trivet_leave_out(TRIVET_BUILD_BENCH "the benchmarks' summary table"
                   "nlohmann-json (Debian: nlohmann-json3-dev)")
  return()
endif()
add_executable(summary_table summary_table.cc)
trivet_compile_options(summary_table)
target_compile_options(summary_table PRIVATE -O0)  # Compiles slowly, runs briefly.
target_link_libraries(summary_table PRIVATE absl::strings
                                            nlohmann_json::nlohmann_json)
