# SPDX-License-Identifier: Apache-2.0
trivet_test_objects(overload_rows
                    SOURCES cell.cc coordinator_service.cc crowd.cc lock_service.cc
                            node_services.cc rows.cc rule.cc service.cc
                    DEPS trivet::cluster trivet::replicas trivet::memory trivet::testkit
                         absl::strings absl::str_format)
add_executable(overload_table main.cc)
trivet_compile_options(overload_table)
target_include_directories(overload_table PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(overload_table PRIVATE overload_rows)

trivet_test(NAME overload_test SOURCES entry_points_test.cc rule_test.cc
            DEPS overload_rows LABELS tidy)

# overload_case(NAME ARGUMENT...): a test that runs a part of the table.
function(overload_case name)
  add_test(NAME Overload.${name} COMMAND overload_table ${ARGN})
  set_tests_properties(Overload.${name} PROPERTIES LABELS sim TIMEOUT 900)
endfunction()

# CI runs the contended rows at a distance, where they are hardest to pass.
# `dev.sh check overload` runs the whole table with a new seed.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  foreach(rows "*lock*hot" "*semaphore" "*cas_hot" slow_cas_spread forwarded_hot any_node_hot
               commit_hot commit_two_hot "*hot_line" pair_hot pair_two_hot)
    string(REPLACE "*" "any_" name ${rows})
    overload_case(${name} ${rows} rtt_ms=100)
  endforeach()
  overload_case(a_long_backlog_is_not_resent
                forwarded_spread event_us=200 scale=5 rtt_ms=1 timeout_ms=1000)
  overload_case(aborted_branches_leave_the_queue commit_hot rtt_ms=1 timeout_ms=1000)
  overload_case(a_slow_first_answer_hides_no_overload
                pair_hot rtt_ms=100 timeout_ms=1000 seed=7)
endif()
