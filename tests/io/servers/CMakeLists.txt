# SPDX-License-Identifier: Apache-2.0
trivet_test(
  NAME net_servers_test
  SOURCES blocking_clients_test.cc connections_test.cc credentials_test.cc
          distance_test.cc fenced_write_test.cc
  DEPS trivet::backends trivet_test_servers hiredis::hiredis
       PostgreSQL::PostgreSQL
  LABELS servers TIMEOUT 300 LONG BlockingClientTest.Kubernetes*)
if(TARGET trivet_cli_lock)
  target_sources(net_servers_test PRIVATE lock_tool_test.cc thread_limit_test.cc)
  target_link_libraries(net_servers_test PRIVATE trivet_cli_lock)
  target_compile_definitions(net_servers_test
                             PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
  add_dependencies(net_servers_test trivet_cli)
endif()

add_executable(static_locks EXCLUDE_FROM_ALL static_locks.cc
                            ${PROJECT_SOURCE_DIR}/tests/servers/fake_dns.cc)
trivet_compile_options(static_locks)
target_include_directories(static_locks PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(static_locks PRIVATE trivet::backends OpenSSL::SSL
                                           GTest::gtest)
target_compile_definitions(
  net_servers_test PRIVATE TRIVET_STATIC_LOCKS="$<TARGET_FILE:static_locks>")
add_dependencies(net_servers_test static_locks)
