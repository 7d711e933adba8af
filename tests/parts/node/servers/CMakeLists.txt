# SPDX-License-Identifier: Apache-2.0
add_executable(standby standby.cc)
target_include_directories(standby PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(standby PRIVATE trivet::node trivet::etcd trivet::postgres)
trivet_test(NAME node_servers_test
            SOURCES failover_test.cc front_end_test.cc idle_front_end_test.cc
                    silent_peer_test.cc
            DEPS trivet::node trivet::etcd trivet::postgres trivet_cli_txn trivet::elected
                 trivet_test_servers PostgreSQL::PostgreSQL SQLite3::SQLite3
            LABELS servers TIMEOUT 900
            LONG *.TheCoordinatorClosesAForgottenConnection)
target_compile_definitions(node_servers_test
                           PRIVATE TRIVET_PROGRAMS="$<TARGET_FILE_DIR:standby>"
                                   TRIVET_BANK="$<TARGET_FILE:bank>"
                                   TRIVET_SOURCES="${PROJECT_SOURCE_DIR}")
add_dependencies(node_servers_test standby bank)
