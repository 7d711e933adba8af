# SPDX-License-Identifier: Apache-2.0
# Real servers, from a folder into which their packages were unpacked.
add_custom_target(servers)        # All that needs them.
add_custom_target(short_servers)  # The part of it that CI runs.
add_dependencies(servers short_servers)
add_library(
  trivet_test_servers STATIC
  etcd_server.cc
  fake_dns.cc
  foreign_client.cc
  kubernetes_server.cc
  mysql_server.cc
  nemesis.cc
  nemesis_client.cc
  postgres_server.cc
  redis_server.cc
  s3_server.cc
  server_process.cc
  tcp_proxy.cc
  zookeeper_servers.cc)
trivet_compile_options(trivet_test_servers)
target_include_directories(trivet_test_servers PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(trivet_test_servers
                           PRIVATE TRIVET_SERVERS="${TRIVET_SERVERS}"
                                   TRIVET_BUILD="${CMAKE_CURRENT_BINARY_DIR}")
target_link_libraries(trivet_test_servers
                      PRIVATE trivet::lock trivet::testkit trivet::thread
                              GTest::gtest absl::flat_hash_map)
# Tests read the stores' clock, which no shared library exports.
target_link_libraries(trivet_test_servers PRIVATE trivet_io)

# Redis loads this library, so it must not need a sanitizer's runtime.
add_library(long_uptime MODULE long_uptime.cc)
target_compile_features(long_uptime PRIVATE cxx_std_17)
target_compile_options(long_uptime PRIVATE -fno-sanitize=all -fvisibility=default)
target_link_options(long_uptime PRIVATE -fno-sanitize=all)
set_target_properties(long_uptime PROPERTIES LIBRARY_OUTPUT_DIRECTORY
                                             ${CMAKE_CURRENT_BINARY_DIR})
add_dependencies(trivet_test_servers long_uptime)

trivet_test(NAME free_port_test SOURCES free_port_test.cc
            DEPS trivet::host trivet_test_servers)
