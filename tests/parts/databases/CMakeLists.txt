# SPDX-License-Identifier: Apache-2.0
set(sources commit_spans_test.cc decision_rule_test.cc interleaving_test.cc
            shared_call_test.cc)
set(deps trivet::databases)
if(TARGET trivet_sqlite)
  list(APPEND sources run_transaction_test.cc)
  list(APPEND deps trivet::sqlite SQLite3::SQLite3)
endif()
trivet_test(NAME databases_test SOURCES ${sources} DEPS ${deps}
            LONG DatabaseInterleavingTest.*)
trivet_add_room(servers TARGETS trivet_postgres trivet_sqlite trivet_cli_txn
                                trivet_test_servers)
