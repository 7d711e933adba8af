# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME cli_lock_run_test
            SOURCES guard_test.cc lock_arguments_test.cc lock_container_test.cc
                    lock_jobs_test.cc lock_kill_test.cc lock_modes_test.cc
                    lock_run_test.cc lock_start_test.cc lock_store_test.cc
                    process_list_test.cc
            DEPS trivet_cli_lock trivet::thread absl::strings TIMEOUT 300)
target_compile_definitions(cli_lock_run_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>"
                                   $<$<TARGET_EXISTS:trivet_mysql>:TRIVET_CLI_MYSQL>
                                   $<$<TARGET_EXISTS:trivet_redis>:TRIVET_CLI_REDIS>)
if(TARGET trivet_postgres AND TARGET trivet_cli_shards AND TARGET trivet_cli_txn)
  target_compile_definitions(cli_lock_run_test PRIVATE TRIVET_CLI_ALL_ON_POSTGRES)
endif()
add_dependencies(cli_lock_run_test trivet_cli)

# The smoke run of `dev.sh test --tools`: the manual's commands.
trivet_add_batch(cli.LockSmoke cli_lock_run_test *.WhatTheReadmeSaysWorks unit)
trivet_tool_test(cli.LockSmoke cli_lock_run_test)

# A sanitizer's runtime must be the first library to replace the clocks, so CI
# runs these tests in build/test. There they fail without libfaketime.
find_file(TRIVET_LIBFAKETIME libfaketime.so.1 PATH_SUFFIXES
          lib/${CMAKE_LIBRARY_ARCHITECTURE}/faketime lib/faketime)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize" OR NOT (TRIVET_LIBFAKETIME OR TRIVET_BATCH_TESTS))
  message(STATUS "trivet's test cli_fake_time_test needs libfaketime and no sanitizer")
  return()
endif()
trivet_test(NAME cli_fake_time_test TOOL SOURCES fake_time_test.cc
            DEPS trivet::lock absl::strings)
target_compile_definitions(cli_fake_time_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>"
                                   TRIVET_LIBFAKETIME="${TRIVET_LIBFAKETIME}")
add_dependencies(cli_fake_time_test trivet_cli)
