# SPDX-License-Identifier: Apache-2.0
trivet_test_objects(commit_contract SOURCES commit_contract.cc
                    DEPS trivet::elected trivet::inprocess trivet::sqlite)
trivet_test(NAME elected_test
            SOURCES client_test.cc elected_test.cc giving_way_test.cc node_logs_test.cc
                    own_log_test.cc resignation_test.cc role_events_test.cc
                    sqlite_contract_test.cc
            DEPS commit_contract trivet::elected trivet::inprocess trivet::sqlite
                 SQLite3::SQLite3)
trivet_add_room(servers TARGETS trivet_test_servers trivet_node trivet_etcd
                                trivet_postgres trivet_cli_txn)
