# SPDX-License-Identifier: Apache-2.0
foreach(adapter thread inprocess file memory quorum sqlite redis zookeeper
                postgres backends prometheus databases node)
  trivet_add_room(${adapter} TARGETS trivet_${adapter})
endforeach()
trivet_add_room(elected TARGETS trivet_elected trivet_sqlite)
trivet_add_room(grpc TARGETS trivet_grpc trivet_testkit)
trivet_add_room(net TARGETS trivet_redis)
trivet_add_room(etcd TARGETS trivet_etcd trivet_testkit trivet_test_servers)
foreach(adapter kubernetes mysql s3)
  trivet_add_room(${adapter} TARGETS trivet_${adapter} trivet_testkit trivet_test_servers)
endforeach()
