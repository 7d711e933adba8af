# SPDX-License-Identifier: Apache-2.0
# Beside ZooKeeper's own client.
find_package(ZooKeeper REQUIRED)
foreach(test zookeeper_lock_backend zookeeper_conformance zookeeper_foreign
             zookeeper_nemesis zookeepers_nemesis zookeeper_tls_nemesis)
  trivet_test(NAME ${test}_test SOURCES ${test}_test.cc
              DEPS trivet::testkit trivet::zookeeper trivet::thread
                   ZooKeeper::zookeeper_mt trivet_test_servers
              LABELS servers TIMEOUT 300)
  add_dependencies(servers ${test}_test)
endforeach()
