# SPDX-License-Identifier: Apache-2.0
# The tests of examples/17_own_adapters, and of the guide that explains it.
if(TARGET trivet_embed AND TARGET trivet_store)
  trivet_test(NAME one_loop_test SOURCES one_loop_test.cc
              DEPS trivet::embed trivet::inprocess trivet::lock trivet::store
                   trivet::thread trivet::txn)
endif()

find_library(ZMQ_LIBRARY zmq)
if(NOT TARGET SQLite3::SQLite3 OR NOT TARGET trivet_roles OR NOT ZMQ_LIBRARY)
  message(STATUS "  not the tests of examples/17_own_adapters: they need trivet::roles, "
                 "libsqlite3 and libzmq")
  return()
endif()
set(example ${PROJECT_SOURCE_DIR}/examples/17_own_adapters)
set(deps trivet::ring trivet::roles trivet::store trivet::thread SQLite3::SQLite3
         ${ZMQ_LIBRARY})

trivet_test(NAME own_adapters_test DEPS trivet::testkit ${deps}
            SOURCES ${example}/adapters_test.cc ${example}/system_test.cc)

function(add_own_adapters_server program folder)
  add_executable(${program} ${folder}/main.cc)
  trivet_compile_options(${program})
  target_compile_options(${program} PRIVATE ${TRIVET_TEST_OPTIONS})
  target_link_libraries(${program} PRIVATE ${deps} absl::flags absl::flags_parse)
endfunction()

# add_own_adapters_test(NAME PROGRAM [CASE...])
function(add_own_adapters_test name program)
  add_test(NAME OwnAdapters.${name}
           COMMAND python3 -B ${example}/server_test.py $<TARGET_FILE:${program}> ${ARGN})
  set_tests_properties(OwnAdapters.${name} PROPERTIES LABELS examples TIMEOUT 600)
endfunction()

add_own_adapters_server(own_adapters_server ${example})
add_own_adapters_test(Server own_adapters_server)

# The files that the example's README says to keep fit any service.
add_test(NAME OwnAdapters.KeptFilesNameNoSeats
         COMMAND sh -c "! grep -iE 'seat|order[.]h|request[.]h' \"$@\" && ls \"$@\"" sh
                 network.h process.h queued_resource.h
         WORKING_DIRECTORY ${example})
set_tests_properties(OwnAdapters.KeptFilesNameNoSeats PROPERTIES LABELS examples)

include(planted_bugs.cmake)
