# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME cli_shards_test SOURCES status_test.cc
            DEPS trivet::backends trivet::shards)
target_compile_definitions(cli_shards_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(cli_shards_test trivet_cli)

if(TRIVET_SERVERS AND TARGET trivet_etcd)
  trivet_test(NAME cli_shards_store_faults_test SOURCES store_faults_test.cc
              DEPS trivet::backends trivet::shards trivet_test_servers LABELS servers)
  target_compile_definitions(cli_shards_store_faults_test
                             PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
  add_dependencies(cli_shards_store_faults_test trivet_cli)
endif()
