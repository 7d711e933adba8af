# SPDX-License-Identifier: Apache-2.0
# Each public header compiles alone, twice in a row, with no warning, and with
# nothing linked but its own component: one generated file per header. One
# program per component then links them all.
trivet_linkable_components(components)
foreach(component IN LISTS components)
  get_property(folders GLOBAL PROPERTY TRIVET_${component}_HEADERS)
  set(headers ${folders})
  list(FILTER headers INCLUDE REGEX "[.]h$")
  list(FILTER folders EXCLUDE REGEX "[.]h$")
  list(TRANSFORM headers PREPEND trivet/)
  foreach(folder IN LISTS folders)
    file(GLOB_RECURSE found CONFIGURE_DEPENDS
         RELATIVE ${PROJECT_SOURCE_DIR}/include
         ${PROJECT_SOURCE_DIR}/include/trivet/${folder}/*.h)
    list(APPEND headers ${found})
  endforeach()
  # Whoever includes this one links GoogleTest: see tests/testing/conformance.
  list(REMOVE_ITEM headers trivet/testing/conformance/gtest.h)
  set(sources "")
  foreach(header IN LISTS headers)
    set(source ${CMAKE_CURRENT_BINARY_DIR}/${header}.cc)
    set(use "")
    if(header STREQUAL trivet/service.h)  # Its classes take completion tokens.
      set(use "static_assert(sizeof(trivet::kFuture) > 0);\n")
      set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    endif()
    file(CONFIGURE OUTPUT ${source} CONTENT "#include \"${header}\"
#include \"${header}\"  // Its guard holds.
${use}")
    list(APPEND sources ${source})
  endforeach()
  set(target trivet_header_test_${component})
  add_executable(${target} main.cc ${sources})
  if(NOT TRIVET_BATCH_TESTS)  # CI parses a component's headers together.
    set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  endif()
  trivet_compile_options(${target})
  target_link_libraries(${target} PRIVATE trivet::${component})
  add_test(NAME header.${component} COMMAND ${target})
  set_tests_properties(header.${component} PROPERTIES LABELS header)
endforeach()

# The examples in the comments of all public headers compile. Errors point to the
# line in the header. The snippets are not linked, so they cover every component.
find_program(TRIVET_AWK NAMES awk mawk gawk REQUIRED)
file(GLOB_RECURSE headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/*.h)
if(NOT TARGET trivet_asio)  # Its headers include Boost's.
  list(FILTER headers EXCLUDE REGEX /asio[/_])
endif()
if(NOT "rocksdb" IN_LIST components)
  list(FILTER headers EXCLUDE REGEX /rocksdb/)
endif()
set(extract ${CMAKE_CURRENT_SOURCE_DIR}/extract_snippets.awk)
add_custom_command(
  OUTPUT snippets.cc
  COMMAND ${TRIVET_AWK} -v out=snippets.cc -f ${extract} ${headers}
  DEPENDS ${extract} ${headers}
  VERBATIM)
trivet_test_objects(header_snippets SOURCES snippets.cc snippet_context.h
                    DEPS trivet::host)
set_target_properties(header_snippets PROPERTIES EXCLUDE_FROM_ALL OFF)
target_compile_options(header_snippets PRIVATE -O0 -Wno-shadow -Wno-unused
                                               -Wno-unused-parameter)
if(TARGET trivet_asio)
  target_link_libraries(header_snippets PRIVATE trivet::asio)
endif()
if("rocksdb" IN_LIST components)
  target_link_libraries(header_snippets PRIVATE trivet::rocksdb)
endif()
