# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME cli_txn_test SOURCES txn_log_test.cc
            DEPS trivet_cli_txn trivet::file trivet::inprocess trivet::thread)
target_compile_definitions(cli_txn_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(cli_txn_test trivet_cli)
