# SPDX-License-Identifier: Apache-2.0
# What needs no server. The rest stands in servers/.
trivet_test(
  NAME zookeeper_test
  SOURCES toy_zookeeper.cc zookeeper_connection_test.cc
          zookeeper_history_test.cc zookeeper_leases_test.cc
          zookeeper_nonsense_test.cc
  DEPS trivet::zookeeper absl::str_format
  LONG ZooKeeperHistoryTest.*)
trivet_add_room(servers TARGETS trivet_testkit trivet_thread
                                trivet_test_servers)
