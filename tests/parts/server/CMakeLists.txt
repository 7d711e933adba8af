# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME server_test SOURCES server_test.cc
            DEPS trivet::server trivet::elected absl::strings TIMEOUT 400)
if(TARGET OpenSSL::SSL AND NOT TRIVET_WITH_OPENSSL STREQUAL "OFF")
  target_compile_definitions(server_test PRIVATE TRIVET_HAS_OPENSSL)
endif()

# examples/18_bank and the manual's short node, as several processes.
if(NOT TRIVET_SERVERS)
  return()
endif()
set(example ${PROJECT_SOURCE_DIR}/examples/18_bank)

function(add_node_program program source)
  add_executable(${program} ${source})
  trivet_compile_options(${program})
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_link_libraries(${program} PRIVATE trivet::server trivet::rocksdb ${ARGN})
  add_dependencies(servers ${program})
endfunction()

# add_process_test(NAME LABEL CASE PROGRAM...)
function(add_process_test name label)
  add_test(NAME ${name}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/process_test.py ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 400
                                          ENVIRONMENT PYTHONPATH=${example})
endfunction()

add_node_program(cluster_bank ${example}/main.cc)
add_dependencies(short_servers cluster_bank)
set(bank $<TARGET_FILE:cluster_bank>)
add_test(NAME Bank.SurvivesAKillAndGrows COMMAND python3 ${example}/run.py ${bank})
set_tests_properties(Bank.SurvivesAKillAndGrows PROPERTIES LABELS servers TIMEOUT 400)
add_process_test(Bank.ExplainsBadInput servers bad_input ${bank})
add_process_test(Bank.IsRepairedAfterALostDisk servers repair ${bank})
add_process_test(Bank.ServesWithoutInputAndStopsAsPid1 servers bank_in_a_container ${bank})
add_process_test(Bank.ReachesADeadMachinesNodeAtItsNewAddress servers dead_machine ${bank})
add_process_test(Bank.FollowsTheHostNameOfADeadMachine servers-long
                 dead_machine_with_a_host_name ${bank})

if(TARGET trivet_cli AND TARGET trivet_sqlite)
  add_node_program(counters counters.cc trivet::backends)
  add_dependencies(counters trivet_cli)
  add_dependencies(short_servers counters)
  add_process_test(Counters.CountOnceThroughAKill servers counters
                   $<TARGET_FILE:counters> $<TARGET_FILE:trivet_cli>)
  # tests/parts/replicas builds example 16.
  add_process_test(Devices.ServeWithoutInputAndStopAsPid1 servers devices_in_a_container
                   $<TARGET_FILE:devices> $<TARGET_FILE:trivet_cli>)
endif()
