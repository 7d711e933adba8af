# SPDX-License-Identifier: Apache-2.0
# What needs no server. The rest stands in servers/.
trivet_test(NAME redis_nonsense_test
            SOURCES redis_keys_test.cc redis_nonsense_test.cc
                    redis_replicas_test.cc
            DEPS trivet::redis hiredis::hiredis)
# With the adapter's own source: the linker, which puts the test's functions in
# the place of hiredis's, reaches into no shared library.
trivet_test(NAME redis_memory_test
            SOURCES redis_memory_test.cc
                    ${PROJECT_SOURCE_DIR}/src/adapters/redis/redis_reply.cc
            DEPS trivet::host hiredis::hiredis absl::strings absl::span)
foreach(call redisReaderCreate redisReaderFeed)
  target_link_options(redis_memory_test PRIVATE LINKER:--wrap=${call})
endforeach()
trivet_add_room(servers TARGETS trivet_testkit trivet_thread
                                trivet_test_servers)
