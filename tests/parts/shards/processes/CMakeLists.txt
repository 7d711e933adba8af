# SPDX-License-Identifier: Apache-2.0
set(examples ${PROJECT_SOURCE_DIR}/examples)
add_executable(iot ${examples}/11_iot_gateways/main.cc)
add_executable(count_words ${examples}/12_count_words/main.cc)
# Example 11 with another application.h. The copy of main.cc has none beside it.
configure_file(${examples}/11_iot_gateways/main.cc notes_main.cc COPYONLY)
add_executable(iot_notes ${CMAKE_CURRENT_BINARY_DIR}/notes_main.cc)
target_include_directories(
  iot_notes PRIVATE notes ${examples}/11_iot_gateways ${PROJECT_SOURCE_DIR})
target_link_libraries(iot_notes PRIVATE trivet::file)
foreach(program iot iot_notes count_words)
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_link_libraries(${program} PRIVATE trivet::shards trivet::backends)
endforeach()
target_link_libraries(iot PRIVATE trivet::file)
add_test(NAME shards.ExamplesWork
         COMMAND sh tests/parts/shards/processes/examples.sh $<TARGET_FILE_DIR:iot>
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
set_tests_properties(shards.ExamplesWork PROPERTIES LABELS examples TIMEOUT 300)

if(TARGET trivet_cli_shards)
  trivet_test(NAME shards_guide_test SOURCES gateway_test.cc guide_test.cc
              DEPS trivet::shards trivet::backends LABELS examples TIMEOUT 300)
  target_compile_definitions(
    shards_guide_test PRIVATE TRIVET_PROGRAMS="$<TARGET_FILE_DIR:iot>"
                              TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
  add_dependencies(shards_guide_test iot iot_notes trivet_cli)
endif()

if(TRIVET_SERVERS AND TARGET trivet_etcd AND TARGET trivet_postgres
   AND TARGET trivet_kubernetes AND TARGET trivet_mysql AND TARGET trivet_s3)
  trivet_test(NAME shards_kill_test SOURCES failover_test.cc kill_test.cc
              DEPS trivet::shards trivet::backends trivet::postgres
                   PostgreSQL::PostgreSQL trivet_test_servers
              LABELS servers TIMEOUT 1800 LONG *)
  target_compile_definitions(shards_kill_test
                             PRIVATE TRIVET_PROGRAMS="$<TARGET_FILE_DIR:iot>")
  add_dependencies(shards_kill_test iot count_words)
endif()
