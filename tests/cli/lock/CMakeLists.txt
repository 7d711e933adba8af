# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME cli_lock_run_test
            SOURCES lock_arguments_test.cc lock_jobs_test.cc lock_modes_test.cc
                    lock_run_test.cc
            DEPS trivet::lock absl::strings)
# A sanitizer's runtime must be the first library to replace the clocks.
find_file(TRIVET_LIBFAKETIME libfaketime.so.1 PATH_SUFFIXES
          lib/${CMAKE_LIBRARY_ARCHITECTURE}/faketime lib/faketime)
set(faketime "")
if(TRIVET_LIBFAKETIME AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  set(faketime "${TRIVET_LIBFAKETIME}")
endif()
target_compile_definitions(cli_lock_run_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>"
                                   TRIVET_LIBFAKETIME="${faketime}"
                                   $<$<TARGET_EXISTS:trivet_redis>:TRIVET_CLI_REDIS>)
add_dependencies(cli_lock_run_test trivet_cli)

# The smoke run of `dev.sh test`: the manual's commands.
trivet_add_batch(cli.LockSmoke cli_lock_run_test *.WhatTheReadmeSaysWorks unit)
trivet_quick_test(cli.LockSmoke cli_lock_run_test)
