# SPDX-License-Identifier: Apache-2.0
# What needs no server. The rest stands in servers/.
trivet_test(NAME postgres_nonsense_test SOURCES postgres_nonsense_test.cc primary_watch_test.cc
            DEPS trivet::postgres)
trivet_add_room(servers TARGETS trivet_testkit trivet_thread
                                trivet_test_servers)
