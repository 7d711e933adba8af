# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends trivet_test_servers libmariadb::libmariadb)
foreach(subject conformance nemesis)
  trivet_test(NAME mysql_${subject}_test SOURCES mysql_${subject}_test.cc
              DEPS ${deps} LABELS servers TIMEOUT 300)
  add_dependencies(servers mysql_${subject}_test)
endforeach()

set(sources mysql_and_postgres.cc mysql_crash_test.cc mysql_database_test.cc
            mysql_guide_test.cc mysql_store_test.cc mysql_tool_test.cc)
if(NOT (TARGET trivet_cli_txn AND TARGET trivet_postgres AND TARGET trivet_sqlite))
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set_property(GLOBAL APPEND PROPERTY TRIVET_SOURCES_LEFT_OUT ${sources})
  return()
endif()
trivet_test(NAME mysql_servers_test
            SOURCES ${sources} ../databases/servers/two_servers.cc
            DEPS ${deps} trivet_cli_txn PostgreSQL::PostgreSQL SQLite3::SQLite3
                 ${CMAKE_DL_LIBS}
            LABELS servers TIMEOUT 900)
target_compile_definitions(mysql_servers_test
                           PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
add_dependencies(mysql_servers_test trivet_cli)
add_dependencies(servers mysql_servers_test)
