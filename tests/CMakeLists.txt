# SPDX-License-Identifier: Apache-2.0
# Rooms as in src/. A room's tests are built where what they test is built.
if(NOT TRIVET_PORTABLE_ONLY)
  add_subdirectory(mutants)
endif()
# The worlds take longest to compile. At the end, they would leave a processor idle.
trivet_add_room(sim TARGETS trivet_testkit)
add_subdirectory(host)
add_subdirectory(internal)
foreach(module ring lock txn)
  trivet_add_room(${module} TARGETS trivet_${module})
endforeach()
if(TRIVET_SERVERS)
  add_subdirectory(servers)
endif()
trivet_add_room(store TARGETS trivet_backends)
add_subdirectory(adapters)
add_subdirectory(parts)
if(NOT TRIVET_ALL_TESTS)
  return()
endif()

if(TRIVET_PORTABLE_ONLY)
  return()
endif()
trivet_add_room(io TARGETS trivet_redis)
trivet_add_room(overload TARGETS trivet_cluster trivet_replicas trivet_testkit)
trivet_add_room(age TARGETS trivet_cluster trivet_replicas trivet_testkit)
trivet_add_room(testing TARGETS trivet_testkit)
trivet_add_room(own_adapters TARGETS trivet_ring trivet_lock trivet_txn trivet_testkit)
trivet_add_room(cli TARGETS trivet_cli)
trivet_add_room(shop TARGETS trivet_ring trivet_elected trivet_sqlite)
trivet_add_room(payments TARGETS trivet_backends trivet_postgres trivet_testkit
                                 trivet_test_servers)
trivet_add_room(fleet TARGETS trivet_test_servers)
trivet_add_room(bench TARGETS summary_table)

# What the decoders and machines of all rooms make of any bytes.
add_subdirectory(fuzz)

# What spin proves of the protocols.
if(TRIVET_MODELS)
  add_subdirectory(models)
endif()

# What holds the whole tree together.
add_subdirectory(tidy)
trivet_add_room(linking TARGETS trivet_server trivet_redis trivet_zookeeper
                                trivet_test_servers)
add_subdirectory(guides)
add_subdirectory(header)
add_subdirectory(must_not_compile)
if(TRIVET_INSTALL)
  add_subdirectory(packaging)
endif()
