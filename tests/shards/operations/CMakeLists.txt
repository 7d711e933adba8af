# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME shards_operations_test
            SOURCES cluster.cc copies_test.cc disks_test.cc drain_test.cc stalls_test.cc
            DEPS trivet::shards trivet::testkit)
