# SPDX-License-Identifier: Apache-2.0
# The benchmarks run, and the summary table is right. No time decides a test.
find_package(benchmark CONFIG REQUIRED)

add_test(NAME bench.SummaryShowsMediansAndTheirRatio
         COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/summary_table_test.sh
                 $<TARGET_FILE:summary_table>)
set_tests_properties(bench.SummaryShowsMediansAndTheirRatio
                     PROPERTIES LABELS unit)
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
  add_test(NAME bench.EveryProgramRuns
           COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.sh
                   $<TARGET_FILE_DIR:summary_table>
                   ${CMAKE_CURRENT_BINARY_DIR}/results)
  set_tests_properties(bench.EveryProgramRuns PROPERTIES LABELS unit)
endif()
