# SPDX-License-Identifier: Apache-2.0
set(deps trivet::elected trivet::postgres trivet::sqlite)
trivet_test_objects(candidate_main SOURCES candidate.cc DEPS ${deps} trivet::node trivet::thread)
add_executable(candidate)
target_link_libraries(candidate PRIVATE candidate_main GTest::gtest)
trivet_test(NAME six_processes_test
            SOURCES six_processes_test.cc
            DEPS ${deps} trivet::inprocess trivet_cli_txn trivet_test_servers
                 PostgreSQL::PostgreSQL SQLite3::SQLite3
            LABELS servers TIMEOUT 1800 LONG *)
target_compile_definitions(six_processes_test
                           PRIVATE TRIVET_CANDIDATE="$<TARGET_FILE:candidate>"
                                   TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(six_processes_test candidate trivet_cli)

trivet_test(NAME elected_servers_test
            SOURCES elected_stores_test.cc evidence_test.cc losses_test.cc
                    move_runbook_test.cc pace_test.cc parts_test.cc
                    postgres_contract_test.cc repairs_test.cc tally_restore_test.cc
            DEPS ${deps} commit_contract trivet::node trivet_cli_txn trivet_test_servers
                 PostgreSQL::PostgreSQL SQLite3::SQLite3
            LABELS servers TIMEOUT 300)
target_compile_definitions(elected_servers_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(elected_servers_test trivet_cli)

set(example ${PROJECT_SOURCE_DIR}/examples/10_three_processes)
add_executable(bank ${example}/main.cc)
add_executable(account ${example}/account.cc)
add_executable(front_end ${example}/front_end.cc)
foreach(program bank account front_end)
  target_link_libraries(${program} PRIVATE trivet::elected trivet::node trivet::sqlite)
  add_dependencies(short_servers ${program})
endforeach()
add_test(NAME ThreeProcesses.ReadmeCommandWorks
         COMMAND sh ${example}/run.sh $<TARGET_FILE_DIR:bank> 60000 60000)
set(paid "request-1: east has 40000, west has 160000\n")
set_tests_properties(
  ThreeProcesses.ReadmeCommandWorks
  PROPERTIES LABELS servers TIMEOUT 120 PASS_REGULAR_EXPRESSION
             "^${paid}the bank and east are killed[^\n]*\n${paid}request-2: insufficient funds\n$")
