# SPDX-License-Identifier: Apache-2.0
# trivet::trivet: every component that was built, except those that bring a
# framework along, and the headers to start from.
function(trivet_front_door)
  get_property(components GLOBAL PROPERTY TRIVET_COMPONENTS)
  list(REMOVE_ITEM components asio prometheus rocksdb testkit)
  list(TRANSFORM components PREPEND trivet:: OUTPUT_VARIABLE deps)

  # A DatabaseTransaction runs on the program's own connections.
  set(client_of_postgres PostgreSQL::PostgreSQL)
  set(client_of_mysql libmariadb::libmariadb)
  set(client_of_sqlite SQLite3::SQLite3)
  set(header_of_ring ring.h)
  set(header_of_locks locks.h)
  set(header_of_databases databases.h)
  set(header_of_elected service.h)
  set(header_of_shards shards.h)
  set(headers config.h)  # Every other header includes it.
  foreach(component IN LISTS components)
    list(APPEND deps ${client_of_${component}})
    list(APPEND headers ${header_of_${component}})
  endforeach()
  trivet_library(NAME trivet HEADERS ${headers} PUBLIC_DEPS ${deps} absl::strings)
endfunction()
trivet_front_door()
