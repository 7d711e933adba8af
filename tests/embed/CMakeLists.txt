# SPDX-License-Identifier: Apache-2.0
set(sources format_test.cc guide_test.cc host_locks_test.cc host_problems_test.cc
            host_repair_test.cc host_test.cc one_write_test.cc row_locks_test.cc
            storage_test.cc)
set(deps trivet::embed absl::strings)
if(TARGET trivet_testkit)
  list(APPEND sources suites_test.cc)
  list(APPEND deps trivet::testkit)
endif()
trivet_test(NAME embed_test SOURCES ${sources} DEPS ${deps})

# examples/15_own_server, as several processes. CI sets TRIVET_SERVERS, so a missing
# library fails there.
if(NOT TRIVET_SERVERS OR NOT TARGET trivet_ring)
  return()
endif()
find_library(UV_LIBRARY uv REQUIRED)            # Debian: libuv1-dev
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)  # Debian: librocksdb-dev
set(example ${PROJECT_SOURCE_DIR}/examples/15_own_server)

# Builds PROGRAM from a copy of the example, in which WRONG replaces RIGHT.
function(plant_in_own_server program right wrong)
  foreach(file main.cc hand_over.h routing.h)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example}/${file})
    file(READ ${example}/${file} text)
    string(REPLACE "${right}" "${wrong}" text "${text}")
    file(CONFIGURE OUTPUT ${program}.src/${file} CONTENT "@text@" @ONLY)
  endforeach()
  add_executable(${program} ${CMAKE_CURRENT_BINARY_DIR}/${program}.src/main.cc)
  add_dependencies(servers ${program})
endfunction()

add_executable(kv_server ${example}/main.cc)
# A request has another key on each node.
plant_in_own_server(kv_server_planted "Run(id," "Run(id + owners_->self(),")
# A repeat is not looked for at the old owners.
plant_in_own_server(kv_server_forgetful "RefusalOf(old) != kWrongNode"
                    "RefusalOf(old) != kWrongNode && !(old.ok() && old->key_has_committed)")
foreach(program kv_server kv_server_planted kv_server_forgetful)
  trivet_compile_options(${program})
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_include_directories(${program} PRIVATE ${example})
  target_link_libraries(${program} PRIVATE trivet::embed trivet::ring
                                           ${UV_LIBRARY} ${ROCKSDB_LIBRARY})
endforeach()
add_dependencies(short_servers kv_server)

set(load python3 ${example}/load.py --accounts 100)
add_test(NAME OwnServer.BalancesSurviveKills
         COMMAND ${load} --commits 700 --kills 6 $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.TheAuditSeesAPlantedBug
         COMMAND ${load} --commits 200 --kills 1 $<TARGET_FILE:kv_server_planted>)
add_test(NAME OwnServer.GoesFromThreeToFiveToFourNodes
         COMMAND ${load} --resize --clients 8 $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.TheAuditSeesAForgottenKey
         COMMAND ${load} --resize --clients 8 $<TARGET_FILE:kv_server_forgetful>)
set_tests_properties(OwnServer.TheAuditSeesAForgottenKey PROPERTIES LABELS servers-long
                     TIMEOUT 400 PASS_REGULAR_EXPRESSION "wrong repeat|ALREADY_EXISTS")
set_tests_properties(OwnServer.BalancesSurviveKills OwnServer.GoesFromThreeToFiveToFourNodes
                     PROPERTIES LABELS servers TIMEOUT 400)
set_tests_properties(OwnServer.TheAuditSeesAPlantedBug PROPERTIES LABELS servers-long
                     TIMEOUT 400 PASS_REGULAR_EXPRESSION "wrong balance")
