# SPDX-License-Identifier: Apache-2.0
# Beside ZooKeeper's own client.
find_package(ZooKeeper REQUIRED)
function(trivet_zookeeper_test test)
  trivet_test(NAME ${test}_test SOURCES ${test}_test.cc
              DEPS trivet::testkit trivet::zookeeper trivet::thread
                   ZooKeeper::zookeeper_mt trivet_test_servers
              LABELS servers TIMEOUT 300 ${ARGN})
endfunction()
foreach(test zookeeper_foreign zookeeper_nemesis zookeepers_nemesis)
  trivet_zookeeper_test(${test})
endforeach()
trivet_zookeeper_test(zookeeper_lock_backend
                      SOURCES zookeeper_nodes_test.cc zookeeper_refusals_test.cc
                      TOGETHER ZooKeeperNodesTest.*)
trivet_zookeeper_test(zookeeper_conformance TOGETHER ZooKeeperLockBackend_*)
trivet_zookeeper_test(zookeeper_tls_nemesis TOGETHER ZooKeeperTls_*)
