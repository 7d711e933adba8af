# SPDX-License-Identifier: Apache-2.0
# That the benchmarks run, that what they leave becomes tables, and that figures
# are judged rightly. No time decides anything here.
find_package(benchmark CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)

trivet_test(NAME bench_tables_test SOURCES tables_test.cc
            DEPS bench_report nlohmann_json::nlohmann_json)
trivet_test(NAME bench_peers_test SOURCES peers_test.cc DEPS bench_workload)

# A benchmark of another build than Release, in every build.
add_executable(bench_of_debug_build)
trivet_bench_main(bench_of_debug_build Debug)
add_test(NAME bench.RefusesAnotherBuildThanRelease
         COMMAND bench_of_debug_build)
set_tests_properties(
  bench.RefusesAnotherBuildThanRelease
  PROPERTIES LABELS unit PASS_REGULAR_EXPRESSION
             "was built as 'Debug'.*only a Release build is measured")

if(CMAKE_BUILD_TYPE STREQUAL "Release")
  add_test(NAME bench.EveryTableIsFilled
           COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.sh
                   $<TARGET_FILE_DIR:bench_tables>
                   ${CMAKE_CURRENT_BINARY_DIR}/results)
  set_tests_properties(bench.EveryTableIsFilled PROPERTIES LABELS unit)
endif()
