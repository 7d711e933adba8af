# SPDX-License-Identifier: Apache-2.0
foreach(test connections_test credentials_test fenced_write_test)
  trivet_test(NAME ${test} SOURCES ${test}.cc
              DEPS trivet::backends trivet_test_servers hiredis::hiredis
                   PostgreSQL::PostgreSQL
              LABELS servers)
endforeach()

trivet_test(NAME distance_test SOURCES distance_test.cc
            DEPS trivet::backends trivet_test_servers LABELS servers TIMEOUT 300)

if(TARGET trivet_cli_lock)
  trivet_test(NAME lock_tool_test SOURCES lock_tool_test.cc
              DEPS trivet::backends trivet_test_servers PostgreSQL::PostgreSQL
              LABELS servers TIMEOUT 300)
  target_compile_definitions(lock_tool_test PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
  add_dependencies(lock_tool_test trivet_cli)
endif()

add_executable(static_locks EXCLUDE_FROM_ALL static_locks.cc
                            ${PROJECT_SOURCE_DIR}/tests/servers/fake_dns.cc)
trivet_compile_options(static_locks)
target_include_directories(static_locks PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(static_locks PRIVATE trivet::backends OpenSSL::SSL
                                           GTest::gtest)
target_compile_definitions(
  credentials_test PRIVATE TRIVET_STATIC_LOCKS="$<TARGET_FILE:static_locks>")
add_dependencies(credentials_test static_locks)
