# SPDX-License-Identifier: Apache-2.0
trivet_add_room(operations TARGETS trivet_testkit)
trivet_add_room(sim TARGETS trivet_testkit)
trivet_add_room(processes TARGETS trivet_sqlite trivet_file)
trivet_test(NAME shards_test
            SOURCES machine_test.cc counter_test.cc node_format_test.cc
                    node_test.cc planner_test.cc table_test.cc zones_test.cc
                    slow_call_test.cc
            DEPS trivet::shards trivet::memory trivet::thread)
if(TARGET trivet_testkit)
  target_sources(shards_test PRIVATE host_suite_test.cc replication_suite_test.cc)
  target_link_libraries(shards_test PRIVATE trivet::testkit)
endif()
