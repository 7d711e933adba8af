# SPDX-License-Identifier: Apache-2.0
# The `trivet` command-line tool.
if(NOT TARGET trivet_ring AND NOT TARGET trivet_lock)
  message(STATUS "trivet: skipping the tool, which needs the ring or lock module")
  return()
endif()
find_package(CLI11 CONFIG QUIET)
find_package(nlohmann_json CONFIG QUIET)
if(NOT CLI11_FOUND OR NOT nlohmann_json_FOUND)
  trivet_leave_out(TRIVET_BUILD_CLI "the tool"
                   "CLI11 and nlohmann-json (Debian: libcli11-dev nlohmann-json3-dev)")
  return()
endif()

# The code is in libraries so that tests can link it: one for shared helpers,
# and one per command.
function(trivet_cli_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS;PRIVATE_DEPS" ${ARGN})
  add_library(${name} STATIC ${arg_SOURCES})
  trivet_compile_options(${name})
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${arg_DEPS} PRIVATE ${arg_PRIVATE_DEPS})
endfunction()

trivet_cli_library(trivet_cli_text SOURCES input.cc text.cc DEPS trivet::host)
add_executable(trivet_cli main.cc)
trivet_compile_options(trivet_cli)
target_include_directories(trivet_cli PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(trivet_cli PRIVATE CLI11::CLI11 trivet::host)
set_target_properties(trivet_cli PROPERTIES OUTPUT_NAME trivet)
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")  # Each library that it loads delays every command.
  target_link_options(trivet_cli PRIVATE LINKER:--as-needed)
endif()
trivet_add_room(ring TARGETS trivet_ring)
trivet_add_room(lock TARGETS trivet_lock)
trivet_add_room(shards TARGETS trivet_shards)
trivet_add_room(txn TARGETS trivet_txn trivet_backends)
if(TRIVET_INSTALL)
  install(TARGETS trivet_cli COMPONENT cli)
endif()
if(TRIVET_INSTALL AND NOT CMAKE_CROSSCOMPILING)  # It runs the tool.
  set(pages ${CMAKE_CURRENT_BINARY_DIR}/man1)
  set(script ${PROJECT_SOURCE_DIR}/cmake/TrivetManPages.cmake)
  add_custom_command(OUTPUT ${pages}/trivet.1 VERBATIM
                     DEPENDS trivet_cli ${script} ${PROJECT_SOURCE_DIR}/cmake/man_page.awk
                     COMMAND ${CMAKE_COMMAND} -DTOOL=$<TARGET_FILE:trivet_cli>
                             -DTO=${pages} -DVERSION=${PROJECT_VERSION} -P ${script})
  add_custom_target(trivet_man_pages ALL DEPENDS ${pages}/trivet.1)
  install(DIRECTORY ${pages} TYPE MAN COMPONENT cli OPTIONAL)
endif()
