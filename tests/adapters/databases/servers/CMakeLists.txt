# SPDX-License-Identifier: Apache-2.0
set(example ${PROJECT_SOURCE_DIR}/examples/09_two_databases)
set(deps trivet::postgres trivet::sqlite PostgreSQL::PostgreSQL SQLite3::SQLite3)
trivet_test_objects(two_databases_main SOURCES ${example}/main.cc DEPS ${deps})
target_compile_definitions(two_databases_main PRIVATE main=ExampleMain)
trivet_test(NAME database_servers_test
            SOURCES database_crash_test.cc database_rules_test.cc two_servers.cc
            DEPS two_databases_main trivet_test_servers ${CMAKE_DL_LIBS}
            LABELS servers TIMEOUT 300)

add_executable(two_databases ${example}/main.cc)
target_link_libraries(two_databases PRIVATE ${deps})
add_test(NAME DatabaseExample.ReadmeCommandWorks
         COMMAND sh ${example}/with_servers.sh $<TARGET_FILE:two_databases> 30)
set_tests_properties(
  DatabaseExample.ReadmeCommandWorks
  PROPERTIES LABELS servers
             ENVIRONMENT PG_BIN=${TRIVET_SERVERS}/usr/lib/postgresql/15/bin
             PASS_REGULAR_EXPRESSION "^commit\neast 70, west 130\n$")
add_dependencies(servers database_servers_test two_databases)
