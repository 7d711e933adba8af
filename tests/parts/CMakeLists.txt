# SPDX-License-Identifier: Apache-2.0
trivet_add_room(locks TARGETS trivet_backends)
if(NOT TRIVET_ALL_TESTS)
  return()
endif()

foreach(part databases server shards embed cluster)
  trivet_add_room(${part} TARGETS trivet_${part})
endforeach()
trivet_add_room(node TARGETS trivet_node trivet_elected)
trivet_add_room(roles TARGETS trivet_elected trivet_sqlite)
trivet_add_room(replicas TARGETS trivet_replicas trivet_testkit)
