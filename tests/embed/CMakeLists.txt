# SPDX-License-Identifier: Apache-2.0
set(sources format_test.cc guide_test.cc host_locks_test.cc host_repair_test.cc
            host_test.cc row_locks_test.cc storage_test.cc)
set(deps trivet::embed absl::strings)
if(TARGET trivet_testkit)
  list(APPEND sources suites_test.cc)
  list(APPEND deps trivet::testkit)
endif()
trivet_test(NAME embed_test SOURCES ${sources} DEPS ${deps})

# examples/15_own_server, as three processes. CI sets TRIVET_SERVERS, so a missing
# library fails there.
if(NOT TRIVET_SERVERS OR NOT TARGET trivet_ring)
  return()
endif()
find_library(UV_LIBRARY uv REQUIRED)            # Debian: libuv1-dev
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)  # Debian: librocksdb-dev
set(example ${PROJECT_SOURCE_DIR}/examples/15_own_server)

# The planted bug gives a request another key on each node.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example}/main.cc)
file(READ ${example}/main.cc text)
string(REPLACE "RunOnceAsync(id," "RunOnceAsync(id + name_," text "${text}")
file(CONFIGURE OUTPUT planted_main.cc CONTENT "@text@" @ONLY)

add_executable(kv_server ${example}/main.cc)
add_executable(kv_server_planted ${CMAKE_CURRENT_BINARY_DIR}/planted_main.cc)
foreach(program kv_server kv_server_planted)
  trivet_compile_options(${program})
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_include_directories(${program} PRIVATE ${example})
  target_link_libraries(${program} PRIVATE trivet::embed trivet::ring
                                           ${UV_LIBRARY} ${ROCKSDB_LIBRARY})
endforeach()
add_dependencies(short_servers kv_server)
add_dependencies(servers kv_server_planted)

set(load python3 ${example}/load.py --accounts 100)
add_test(NAME OwnServer.BalancesSurviveKills
         COMMAND ${load} --commits 700 --kills 6 $<TARGET_FILE:kv_server>)
add_test(NAME OwnServer.TheAuditSeesAPlantedBug
         COMMAND ${load} --commits 200 --kills 1 $<TARGET_FILE:kv_server_planted>)
set_tests_properties(OwnServer.BalancesSurviveKills PROPERTIES LABELS servers TIMEOUT 400)
set_tests_properties(OwnServer.TheAuditSeesAPlantedBug PROPERTIES LABELS servers-long
                     TIMEOUT 400 PASS_REGULAR_EXPRESSION "wrong balance")
