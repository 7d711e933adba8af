# SPDX-License-Identifier: Apache-2.0
set(example ${PROJECT_SOURCE_DIR}/examples/10_three_processes)
add_executable(bank ${example}/main.cc)
add_executable(account ${example}/account.cc)
foreach(program bank account)
  target_link_libraries(${program} PRIVATE trivet::node SQLite3::SQLite3)
endforeach()
add_test(NAME ThreeProcesses.ReadmeCommandWorks
         COMMAND sh ${example}/run.sh $<TARGET_FILE_DIR:bank> 60000 60000)
set_tests_properties(
  ThreeProcesses.ReadmeCommandWorks
  PROPERTIES LABELS servers
             PASS_REGULAR_EXPRESSION "^commit\nabort: insufficient funds\n$")

add_executable(standby standby.cc)
target_link_libraries(standby PRIVATE trivet::node trivet::etcd trivet::postgres)
trivet_test(NAME node_servers_test
            SOURCES failover_test.cc silent_peer_test.cc three_processes_test.cc
            DEPS trivet::node trivet::etcd trivet::postgres trivet_cli_txn
                 trivet_test_servers PostgreSQL::PostgreSQL SQLite3::SQLite3
            LABELS servers TIMEOUT 900)
target_compile_definitions(node_servers_test
                           PRIVATE TRIVET_PROGRAMS="$<TARGET_FILE_DIR:bank>")
add_dependencies(node_servers_test account bank standby)
add_dependencies(servers node_servers_test)
