# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME connections_test SOURCES connections_test.cc
            DEPS trivet::backends trivet::thread trivet_test_servers
            LABELS servers)
add_dependencies(servers connections_test)
